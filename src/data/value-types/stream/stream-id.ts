/**
 * Stream ids: a time in milliseconds and a sequence number, both unsigned with 64 bits. An id is four 32-bit words in an
 * object that is reused, so it needs neither strings nor bigints. As bytes it has 16, the most significant first.
 */
import type { ByteRange } from '../../../base/resp/byte-range.js';
import { allocateBytes, viewOf, writeLatin1 } from '../../../base/resp/buffer-operations.js';
import { integerLength, MAX_INTEGER_LENGTH, writeInteger } from '../../../base/resp/in-buffer-numbers.js';
import { SAFE_DIGITS } from '../../../base/resp/numbers.js';

/** An unsigned 64-bit integer: a number while it is a safe integer. */
export type Uint64 = number | bigint;

export const ID_BYTES = 16;
export const UINT64_MAX = 0xffff_ffff_ffff_ffffn;
export const WORD = 0x1_0000_0000;
/** The bits of the high word of a safe integer. */
const SAFE_HIGH_BITS = 21;
/** The maximum length of a text that Redis parses as a stream id. */
const MAX_ID_LENGTH = 127;
const DASH = 45;
const ZERO = 48;

const text = allocateBytes(2 * MAX_INTEGER_LENGTH + 1);
/** The time with which `text` begins, and the position after its dash. Neighboring ids often have the same time. */
const formatted = { msHigh: 0, msLow: 0, sequenceStart: 0 };

export class StreamId {
  /** The words are stored as signed integers, which V8 does not box. */
  msHigh = 0;
  msLow = 0;
  sequenceHigh = 0;
  sequenceLow = 0;

  get ms(): Uint64 {
    return joined(this.msHigh, this.msLow);
  }

  get sequence(): Uint64 {
    return joined(this.sequenceHigh, this.sequenceLow);
  }

  get isMin(): boolean {
    return (this.msHigh | this.msLow | this.sequenceHigh | this.sequenceLow) === 0;
  }

  get isMax(): boolean {
    return (this.msHigh & this.msLow & this.sequenceHigh & this.sequenceLow) === -1;
  }

  setWords(msHigh: number, msLow: number, sequenceHigh: number, sequenceLow: number): this {
    this.msHigh = msHigh | 0;
    this.msLow = msLow | 0;
    this.sequenceHigh = sequenceHigh | 0;
    this.sequenceLow = sequenceLow | 0;
    return this;
  }

  set(other: StreamId): this {
    return this.setWords(other.msHigh, other.msLow, other.sequenceHigh, other.sequenceLow);
  }

  setParts(ms: Uint64, sequence: Uint64): this {
    return this.setWords(highOf(ms), lowOf(ms), highOf(sequence), lowOf(sequence));
  }

  /** Negative if this id is the lower one, 0 if both are equal. */
  compare(other: StreamId): number {
    if (this.msHigh !== other.msHigh) return compareWords(this.msHigh, other.msHigh);
    if (this.msLow !== other.msLow) return compareWords(this.msLow, other.msLow);
    if (this.sequenceHigh !== other.sequenceHigh) return compareWords(this.sequenceHigh, other.sequenceHigh);
    return this.sequenceLow === other.sequenceLow ? 0 : compareWords(this.sequenceLow, other.sequenceLow);
  }

  hasMsOf(other: StreamId): boolean {
    return this.msHigh === other.msHigh && this.msLow === other.msLow;
  }

  /** Goes to the next greater or smaller id. Returns false if there is none. */
  step(by: 1 | -1): boolean {
    if (by === 1 ? this.isMax : this.isMin) return false;
    const wrapped = by === 1 ? 0 : -1;
    if ((this.sequenceLow = (this.sequenceLow + by) | 0) !== wrapped) return true;
    if ((this.sequenceHigh = (this.sequenceHigh + by) | 0) !== wrapped) return true;
    if ((this.msLow = (this.msLow + by) | 0) === wrapped) this.msHigh = (this.msHigh + by) | 0;
    return true;
  }

  read(bytes: Buffer, at: number): this {
    const view = viewOf(bytes);
    return this.setWords(
      view.getInt32(at),
      view.getInt32(at + 4),
      view.getInt32(at + 8),
      view.getInt32(at + 12),
    );
  }

  write(bytes: Buffer, at: number): void {
    const view = viewOf(bytes);
    view.setInt32(at, this.msHigh);
    view.setInt32(at + 4, this.msLow);
    view.setInt32(at + 8, this.sequenceHigh);
    view.setInt32(at + 12, this.sequenceLow);
  }

  /**
   * Reads `ms-sequence`, or `ms` alone. Returns false when the bytes have neither form.
   * @param isUpperBound `ms` alone stands for the last id of that millisecond
   */
  parse(bytes: Buffer, start: number, end: number, isUpperBound = false): boolean {
    if (end - start > MAX_ID_LENGTH) return false;
    let dash = start;
    while (dash < end && bytes[dash] !== DASH) dash++;
    const ms = unsignedIn(bytes, start, dash);
    const sequence = dash === end ? 0 : unsignedIn(bytes, dash + 1, end);
    if (ms === -1 || sequence === -1) return false;
    this.setParts(ms, sequence);
    if (dash === end && isUpperBound) this.sequenceHigh = this.sequenceLow = -1;
    return true;
  }

  /** Sets a range to `ms-sequence`. The range is valid until another id is formatted. */
  format(into: ByteRange): ByteRange {
    const { msHigh, msLow, sequenceHigh, sequenceLow } = this;
    if (formatted.sequenceStart === 0 || msHigh !== formatted.msHigh || msLow !== formatted.msLow) {
      const dash = writeUnsigned(0, msHigh, msLow);
      text[dash] = DASH;
      formatted.msHigh = msHigh;
      formatted.msLow = msLow;
      formatted.sequenceStart = dash + 1;
    }
    return into.set(text, 0, writeUnsigned(formatted.sequenceStart, sequenceHigh, sequenceLow));
  }

  toString(): string {
    return `${this.ms}-${this.sequence}`;
  }
}

/** The minimum and maximum ids. They must never be changed. */
export const MIN_ID = new StreamId();
export const MAX_ID = new StreamId().setParts(UINT64_MAX, UINT64_MAX);

/** Orders two words that differ, as unsigned integers. */
export function compareWords(first: number, second: number): number {
  return first >>> 0 < second >>> 0 ? -1 : 1;
}

function joined(high: number, low: number): Uint64 {
  if (high >>> SAFE_HIGH_BITS === 0) return high * WORD + (low >>> 0);
  return (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
}

/** Writes the digits of two words into `text`, and returns the position after them. */
function writeUnsigned(at: number, high: number, low: number): number {
  if (high >>> SAFE_HIGH_BITS !== 0) return writeLatin1(text, at, String(joined(high, low)));
  const value = high * WORD + (low >>> 0);
  return writeInteger(text, at, value, integerLength(value));
}

function highOf(value: Uint64): number {
  return typeof value === 'number' ? (value / WORD) | 0 : Number(value >> 32n);
}

function lowOf(value: Uint64): number {
  return typeof value === 'number' ? value | 0 : Number(BigInt.asIntN(32, value));
}

/** -1 if the bytes are not the digits of a number with 64 bits. */
function unsignedIn(bytes: Buffer, start: number, end: number): Uint64 {
  let value = 0;
  for (let at = start; at < end; at++) {
    const digit = bytes[at] - ZERO;
    if (digit < 0 || digit > 9) return -1;
    value = value * 10 + digit;
  }
  if (end - start <= SAFE_DIGITS) return start === end ? -1 : value;
  const wide = BigInt(bytes.latin1Slice(start, end));
  return wide > UINT64_MAX ? -1 : wide;
}
