/** The elements of a listpack or of another compact encoding: integers, and ranges of its bytes. */
import type { ByteRange } from '../resp/byte-range.js';
import { sliceBytes } from '../resp/short-bytes.js';

/** An element: bytes, or an integer (a bigint beyond the safe range). */
export type PackedElement = string | number | bigint;

export class CompactElements {
  /** Two for each element: its start and its end, or -1 and the position of its integer. */
  private readonly bounds: number[] = [];
  private readonly integers: (number | bigint)[] = [];

  constructor(private readonly blob: Buffer) {}

  get length(): number {
    return this.bounds.length >>> 1;
  }

  addRange(start: number, end: number): void {
    this.bounds.push(start, end);
  }

  addInteger(integer: number | bigint): void {
    this.bounds.push(-1, this.integers.push(integer) - 1);
  }

  at(index: number): PackedElement {
    const start = this.bounds[2 * index];
    const end = this.bounds[2 * index + 1];
    return start === -1 ? this.integers[end] : sliceBytes(this.blob, start, end - start);
  }

  /** An element as bytes; an integer gives its digits. */
  range(index: number, into: ByteRange): ByteRange {
    const start = this.bounds[2 * index];
    const end = this.bounds[2 * index + 1];
    return start === -1 ? into.setElement(this.integers[end]) : into.set(this.blob, start, end);
  }
}
