/** Reads lines of standard input: with editing and history on a terminal, as plain bytes from a pipe. */
import { createInterface, type Interface } from 'node:readline';
import type { LineOptions, LineSource } from '../terminal.js';
import { Keystrokes, type KeyboardInput } from './keystrokes.js';

export function openLines(options: LineOptions, isTerminal: boolean): LineSource {
  return isTerminal ? new TerminalLines(options, process) : new PipedLines();
}

/** The streams of a terminal. Tests use others than those of the process. */
export interface TerminalStreams {
  readonly stdin: KeyboardInput;
  readonly stdout: NodeJS.WritableStream & { readonly columns: number };
}

type LineCallback = (line: string | null) => void;

/** readline uses text, all other code uses byte strings. */
function bytesOf(text: string): string {
  return Buffer.from(text, 'utf8').latin1Slice();
}

function textOf(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString('utf8');
}

/** Hands out lines one at a time, independent of whether the line or the request for it comes first. */
class LineQueue {
  private readonly lines: string[] = [];
  private waiting: LineCallback | null = null;
  private listener: (() => void) | null = null;
  private ended = false;

  put(line: string): void {
    const { waiting } = this;
    this.waiting = null;
    if (waiting === null) this.lines.push(line);
    else waiting(line);
    this.notifyListener();
  }

  end(): void {
    this.ended = true;
    const { waiting } = this;
    this.waiting = null;
    waiting?.(null);
    this.notifyListener();
  }

  private notifyListener(): void {
    const { listener } = this;
    this.listener = null;
    listener?.();
  }

  /** Calls back once when a line or the end is available. Returns a function that cancels this. */
  onAvailable(callback: () => void): () => void {
    if (this.ended || this.lines.length > 0) {
      callback();
      return () => undefined;
    }
    this.listener = callback;
    return () => {
      if (this.listener === callback) this.listener = null;
    };
  }

  take(callback: LineCallback): void {
    const line = this.lines.shift();
    if (line !== undefined) callback(line);
    else if (this.ended) callback(null);
    else this.waiting = callback;
  }
}

class PipedLines implements LineSource {
  private readonly queue = new LineQueue();
  private rest = '';

  constructor() {
    process.stdin.on('data', (chunk: Buffer) => this.receive(chunk.latin1Slice()));
    process.stdin.once('end', () => {
      if (this.rest !== '') this.queue.put(this.rest);
      this.queue.end();
    });
  }

  next(_prompt: string, callback: LineCallback): void {
    this.queue.take(callback);
  }

  onInput(callback: () => void): () => void {
    return this.queue.onAvailable(callback);
  }

  /** Without a terminal Ctrl-C is a signal that ends the process. */
  onInterrupt(): () => void {
    return () => undefined;
  }

  close(): void {
    process.stdin.pause();
  }

  private receive(bytes: string): void {
    const lines = (this.rest + bytes).split('\n');
    this.rest = lines.pop()!;
    for (const line of lines) this.queue.put(line);
  }
}

const GRAY = '\x1b[90m';
const PLAIN = '\x1b[0m';
const ERASE_TO_END = '\x1b[K';
const SAVE_CURSOR = '\x1b7';
const RESTORE_CURSOR = '\x1b8';

/** Reads lines from a terminal, with editing, history, completion with Tab, and a hint behind the line. */
export class TerminalLines implements LineSource {
  private readonly queue = new LineQueue();
  private readonly keys: Keystrokes;
  private readonly editor: Interface;
  private isHintShown = false;
  private isAwaitingLine = false;
  private readonly interruptListeners = new Set<() => void>();
  private readonly onSignal = (): void => this.interrupted();

  constructor(
    private readonly options: LineOptions,
    private readonly streams: TerminalStreams,
  ) {
    this.keys = new Keystrokes(streams.stdin);
    // The hint is erased before the editor handles a key, because the editor expects the line as it left it.
    this.keys.on('keypress', () => this.eraseHint());
    this.editor = createInterface({
      input: this.keys.asInput,
      output: streams.stdout,
      terminal: true,
      history: options.history.map(textOf).reverse(),
      historySize: Math.max(1000, options.history.length),
      completer: (line: string) => [options.complete(bytesOf(line)).map(textOf), line],
    });
    // The newest line is the first. A listener may remove it.
    this.editor.on('history', (history: string[]) => {
      const [newest] = history;
      if (newest !== undefined && !options.isRemembered(bytesOf(newest))) history.shift();
    });
    this.editor.on('line', (line) => {
      this.captureKeys(false);
      this.queue.put(bytesOf(line));
    });
    this.editor.on('SIGINT', () => this.interrupted());
    this.keys.on('keypress', () => this.showHint());
    this.editor.on('close', () => this.queue.end());
  }

  next(prompt: string, callback: LineCallback): void {
    this.editor.setPrompt(textOf(prompt));
    this.captureKeys(true);
    // The key that triggered this prompt is the beginning of the line.
    this.editor.prompt(true);
    this.isAwaitingLine = true;
    this.queue.take((line) => {
      this.isAwaitingLine = false;
      callback(line);
    });
  }

  onInput(callback: () => void): () => void {
    const onKeypress = (): void => {
      stop();
      callback();
    };
    const stop = (): void => {
      this.keys.off('keypress', onKeypress);
      this.captureKeys(false);
    };
    this.keys.on('keypress', onKeypress);
    this.captureKeys(true);
    return stop;
  }

  onInterrupt(callback: () => void): () => void {
    // The process ends at SIGINT unless there is a listener.
    if (this.interruptListeners.size === 0) process.on('SIGINT', this.onSignal);
    this.interruptListeners.add(callback);
    return () => {
      this.interruptListeners.delete(callback);
      if (this.interruptListeners.size === 0) process.off('SIGINT', this.onSignal);
    };
  }

  close(): void {
    process.off('SIGINT', this.onSignal);
    this.editor.close();
    this.keys.close();
  }

  /** While keys are not captured, the terminal echoes them and turns Ctrl-C into a signal. */
  private captureKeys(isCapturing: boolean): void {
    this.keys.setRawMode(isCapturing);
    if (isCapturing) this.editor.resume();
    else this.editor.pause();
  }

  private interrupted(): void {
    if (this.isAwaitingLine) this.editor.close();
    else for (const listener of [...this.interruptListeners]) listener();
  }

  /** Shows the hint behind the line, in the rest of the terminal's row. The cursor stays where it was. */
  private showHint(): void {
    const { editor } = this;
    if (!this.isAwaitingLine || editor.line === '' || editor.cursor !== editor.line.length) return;
    const hint = textOf(this.options.hint?.(bytesOf(editor.line)) ?? '');
    const room = this.streams.stdout.columns - editor.getCursorPos().cols - 1;
    const shown = `${editor.line.endsWith(' ') ? '' : ' '}${hint}`.slice(0, Math.max(0, room));
    if (hint === '' || shown === '') return;
    this.streams.stdout.write(SAVE_CURSOR + GRAY + shown + PLAIN + RESTORE_CURSOR);
    this.isHintShown = true;
  }

  private eraseHint(): void {
    if (!this.isHintShown) return;
    this.isHintShown = false;
    this.streams.stdout.write(ERASE_TO_END);
  }
}
