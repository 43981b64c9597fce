/**
 * A command as ranges of bytes. Frequent commands read their arguments where these lie, and make strings only of those
 * that they need as text. The ranges are valid until the command has been executed.
 */
import { allocateBytes, viewOf } from './byte-ranges.js';
import { parseDouble, SAFE_DIGITS } from './numbers.js';
import { writeLatin1 } from './output-buffer.js';
import { sliceBytes } from './short-bytes.js';

/** The most arguments of a command that {@link Request.locate} finds. */
const MOST_RANGES = 64;
/** Longer arguments are not located, because they are stored as strings anyway. */
const LONGEST_LOCATED_BYTES = 8 * 1024;
const SHORTEST_COMMAND_BYTES = '*1\r\n$0\r\n\r\n'.length;
/** A line end as a little-endian word. */
const CRLF = 0x0a0d;

/** A larger buffer for arguments that came as strings is not kept for the next command. */
const MOST_KEPT_BYTES = 4 * 1024 * 1024;
const NO_BYTES = allocateBytes(0);

export class Request {
  buffer = NO_BYTES;
  count = 0;
  /** Argument `i` lies from `starts[i]` up to but not including `ends[i]`. */
  starts = new Int32Array(MOST_RANGES);
  ends = new Int32Array(MOST_RANGES);
  /** The range of the whole command in RESP; empty if it was made of strings. */
  start = 0;
  end = 0;
  /** The arguments as strings, if they exist. */
  private strings: string[] | null = null;

  /** The bytes of the command in RESP, exactly as an encoder writes it. */
  get encoded(): Buffer {
    return this.buffer.subarray(this.start, this.end);
  }

  /**
   * Finds the arguments of the command that begins at `start`. Returns false if it is incomplete or has an unusual form.
   * Every line end is checked, because the bytes of the command go unchanged to the log and the replicas.
   */
  locate(buffer: Buffer, start: number): boolean {
    const view = viewOf(buffer);
    const end = view.byteLength;
    if (end - start < SHORTEST_COMMAND_BYTES) return false;
    const { starts, ends } = this;
    let count = view.getUint8(start + 1) - 48;
    let at = start + 2;
    if (view.getUint8(start) !== 42 || count < 1 || count > 9) return false;
    if (view.getUint16(at, true) !== CRLF) {
      const digit = view.getUint8(at++) - 48;
      count = count * 10 + digit;
      if (digit < 0 || digit > 9 || count > MOST_RANGES || view.getUint16(at, true) !== CRLF) return false;
    }
    at += 2;
    for (let i = 0; i < count; i++) {
      if (at + 4 > end || view.getUint8(at) !== 36) return false;
      let length = view.getUint8(at + 1) - 48;
      if (length < 0 || length > 9) return false;
      at += 2;
      for (let pair = view.getUint16(at, true); pair !== CRLF; pair = view.getUint16(at, true)) {
        const digit = (pair & 0xff) - 48;
        if (digit < 0 || digit > 9 || length === 0) return false;
        length = length * 10 + digit;
        if (length > LONGEST_LOCATED_BYTES || ++at + 2 > end) return false;
      }
      starts[i] = at + 2;
      ends[i] = at += 2 + length;
      if (at + 2 > end || view.getUint16(at, true) !== CRLF) return false;
      at += 2;
    }
    if (buffer !== this.buffer) this.buffer = buffer;
    this.count = count;
    this.start = start;
    this.end = at;
    this.strings = null;
    return true;
  }

  /** Takes arguments that exist as strings, for a command that reads ranges. */
  take(args: string[]): this {
    const count = args.length;
    if (count > this.starts.length) {
      this.starts = new Int32Array(count * 2);
      this.ends = new Int32Array(count * 2);
    }
    let bytes = 0;
    for (let i = 0; i < count; i++) bytes += args[i].length;
    if (bytes > this.buffer.length)
      this.buffer = allocateBytes(Math.max(bytes, Math.min(bytes * 2, MOST_KEPT_BYTES)));
    let at = 0;
    for (let i = 0; i < count; i++) {
      this.starts[i] = at;
      this.ends[i] = at = writeLatin1(this.buffer, at, args[i]);
    }
    this.count = count;
    this.strings = args;
    return this;
  }

  /** Ends the use of the arguments of {@link take}, so that large ones do not stay in memory. */
  release(): void {
    this.strings = null;
    if (this.buffer.length > MOST_KEPT_BYTES) this.buffer = NO_BYTES;
  }

  text(index: number): string {
    if (this.strings !== null) return this.strings[index];
    const start = this.starts[index];
    return sliceBytes(this.buffer, start, this.ends[index] - start);
  }

  /** An argument as {@link parseDouble} reads it. A few digits need no string. */
  double(index: number): number {
    const value = this.digits(index);
    return value >= 0 ? value : parseDouble(this.text(index));
  }

  /** The value of an argument that consists of up to 15 digits, with or without leading zeros; otherwise -1. */
  digits(index: number): number {
    const start = this.starts[index];
    const end = this.ends[index];
    let value = end > start && end - start <= SAFE_DIGITS ? 0 : -1;
    for (let at = start; at < end && value >= 0; at++) {
      const digit = this.buffer[at] - 48;
      value = digit < 0 || digit > 9 ? -1 : value * 10 + digit;
    }
    return value;
  }

  /** All arguments as strings. */
  texts(): string[] {
    if (this.strings === null) {
      const texts: string[] = [];
      for (let i = 0; i < this.count; i++) texts.push(this.text(i));
      this.strings = texts;
    }
    return this.strings;
  }

  /** Whether an argument has exactly these characters. */
  is(index: number, text: string): boolean {
    const start = this.starts[index];
    const { length } = text;
    if (this.ends[index] - start !== length) return false;
    for (let i = 0; i < length; i++) if (this.buffer[start + i] !== text.charCodeAt(i)) return false;
    return true;
  }
}
