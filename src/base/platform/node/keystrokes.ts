/**
 * Splits a terminal's input into keys. Pasted text, and keys on a slow line, arrive in one piece, and readline puts
 * every character of such a piece at the end of the line, wherever the cursor is.
 */
import { EventEmitter } from 'node:events';

export type KeyboardInput = NodeJS.ReadableStream & { setRawMode?(isRaw: boolean): void };

/** An escape sequence of a key, or one byte. readline joins a sequence that arrives in two pieces. */
const KEY = /\x1b(?:\[[0-9;]*[A-Za-z~]|O[A-Za-z])|[^]/g;

/** The parts of a stream that readline uses, see {@link Keystrokes.asInput}. */
export class Keystrokes extends EventEmitter {
  constructor(private readonly keyboard: KeyboardInput) {
    super();
    keyboard.on('data', this.split);
    keyboard.on('end', this.end);
  }

  /** The input for `createInterface`. */
  get asInput(): NodeJS.ReadableStream {
    return this as unknown as NodeJS.ReadableStream;
  }

  pause(): this {
    this.keyboard.pause();
    return this;
  }

  resume(): this {
    this.keyboard.resume();
    return this;
  }

  setRawMode(isRaw: boolean): this {
    this.keyboard.setRawMode?.(isRaw);
    return this;
  }

  close(): void {
    this.keyboard.off('data', this.split);
    this.keyboard.off('end', this.end);
  }

  private readonly split = (chunk: Buffer): void => {
    for (const key of chunk.latin1Slice().match(KEY) ?? []) this.emit('data', Buffer.from(key, 'latin1'));
  };

  private readonly end = (): void => {
    this.emit('end');
  };
}
