/** Builds a string of a script from single bytes and short pieces, without a string for each piece. */
import { allocateBytes, viewOf, writeLatin1 } from '../../../base/resp/buffer-operations.js';
import { sliceBytes } from '../../../base/resp/bytes-to-string.js';
import { MAX_STRING_BYTES } from '../../../base/resp/string-limits.js';
import type { Machine } from './machine.js';

const BUFFER_BYTES = 16 * 1024;
/** All outputs share the buffer, so no function of a script may run before an output is finished. */
export const outputBytes = allocateBytes(BUFFER_BYTES);
export const outputView = viewOf(outputBytes);

export class ByteStringBuilder {
  /** The end of the bytes in {@link outputBytes}. */
  end = 0;
  private flushed = '';

  constructor(private readonly machine: Machine) {}

  get length(): number {
    return this.flushed.length + this.end;
  }

  /** Returns a position with room for up to 16 KiB. The caller writes there, and sets {@link end}. */
  reserve(sizeBytes: number): number {
    if (this.end + sizeBytes > BUFFER_BYTES) this.flush('');
    return this.end;
  }

  addByte(byte: number): void {
    outputBytes[this.reserve(1)] = byte;
    this.end++;
  }

  add(text: string): void {
    if (this.end + text.length > BUFFER_BYTES) this.flush(text);
    else this.end = writeLatin1(outputBytes, this.end, text);
  }

  /** Returns the string, and counts it as memory of the script. */
  finish(): string {
    this.flush('');
    this.machine.account(this.flushed.length);
    return this.flushed;
  }

  /** @throws RangeError if the string exceeds the script's memory */
  private flush(tail: string): void {
    const maxBytes = Math.min(this.machine.heap.limitBytes, MAX_STRING_BYTES);
    if (this.length + tail.length > maxBytes) throw new RangeError('Invalid string length');
    this.flushed += sliceBytes(outputBytes, 0, this.end) + tail;
    this.end = 0;
  }
}
