/** The elements of a listpack or of another compact encoding: integers, and ranges of its bytes. */
import type { ByteRange } from '../../base/resp/byte-range.js';
import { sliceBytes } from '../../base/resp/bytes-to-string.js';
import { ExpansionOutOfMemory } from './errors.js';

/** Called before a part of a payload allocates this many bytes. Returns whether the memory allows it. */
export type ExpansionCheck = (bytes: number) => boolean;

/** The memory that a two-byte element needs here and in its collection. Free memory is checked whenever the count has doubled. */
const ELEMENT_BYTES = 128;
const SHARED_COUNT = 8192;
/** Stored instead of an end position to mark an integer. No range ends at 0, because each encoding begins with a header. */
const INTEGER = 0;

const sharedBounds = new Uint32Array(2 * SHARED_COUNT);
const sharedIntegers = new Float64Array(SHARED_COUNT);

/** An element: bytes, or an integer (a bigint beyond the safe range). */
export type PackedElement = string | number | bigint;

/** All instances share their memory, so only the newest one can be read. */
export class CompactElements {
  length = 0;
  /** Two for each element: its start and its end. An integer beyond the safe range has the start of its eight bytes. */
  private bounds = sharedBounds;
  private integers = sharedIntegers;

  /** @param sizeBytes the size of the encoding, which lies somewhere in `bytes` */
  constructor(
    readonly bytes: Buffer,
    readonly sizeBytes: number,
    private readonly mayExpand: ExpansionCheck | null = null,
  ) {}

  addRange(start: number, end: number): void {
    const index = this.length++;
    if (index === this.integers.length) this.grow();
    this.bounds[2 * index] = start;
    this.bounds[2 * index + 1] = end;
  }

  addInteger(integer: number): void {
    this.addRange(0, INTEGER);
    this.integers[this.length - 1] = integer;
  }

  /** Adds the little-endian integer of 1 to 8 bytes at a position. */
  addIntegerAt(at: number, width: number): void {
    const { bytes } = this;
    let integer = (bytes[at + width - 1] << 24) >> 24;
    if (width <= 4) {
      for (let i = width - 2; i >= 0; i--) integer = (integer << 8) | bytes[at + i];
      return this.addInteger(integer);
    }
    const wide = bytes.readInt32LE(at + 4) * 0x1_0000_0000 + bytes.readUInt32LE(at);
    this.addRange(at, INTEGER);
    this.integers[this.length - 1] = Number.isSafeInteger(wide) ? wide : NaN;
  }

  isRange(index: number): boolean {
    return this.bounds[2 * index + 1] !== INTEGER;
  }

  /** The start of a range in {@link bytes}. */
  startOf(index: number): number {
    return this.bounds[2 * index];
  }

  endOf(index: number): number {
    return this.bounds[2 * index + 1];
  }

  /** NaN for a range, and beyond the safe range. */
  safeIntegerAt(index: number): number {
    return this.isRange(index) ? NaN : this.integers[index];
  }

  at(index: number): PackedElement {
    const start = this.startOf(index);
    if (this.isRange(index)) return sliceBytes(this.bytes, start, this.endOf(index) - start);
    const integer = this.integers[index];
    return Number.isNaN(integer) ? this.bytes.readBigInt64LE(start) : integer;
  }

  /** An element as bytes; an integer gives its digits. */
  range(index: number, into: ByteRange): ByteRange {
    if (!this.isRange(index)) return into.setElement(this.at(index));
    return into.set(this.bytes, this.startOf(index), this.endOf(index));
  }

  private grow(): void {
    const { bounds, integers } = this;
    if (this.mayExpand?.(integers.length * ELEMENT_BYTES) === false) throw new ExpansionOutOfMemory();
    (this.bounds = new Uint32Array(2 * bounds.length)).set(bounds);
    (this.integers = new Float64Array(2 * integers.length)).set(integers);
  }
}
