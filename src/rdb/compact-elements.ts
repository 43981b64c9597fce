/** The elements of a listpack or of another compact encoding: integers, and ranges of its bytes. */
import type { ByteRange } from '../resp/byte-range.js';
import { sliceBytes } from '../resp/short-bytes.js';
import { NoRoomToExpand } from './errors.js';

/** Asked before a part of a payload takes so many bytes. */
export type ExpansionCheck = (bytes: number) => boolean;

/** An element of two bytes takes this much here and in its collection. Room is asked for whenever the count has doubled. */
const ELEMENT_BYTES = 128;
const FIRST_CHECKED_COUNT = 8192;

/** An element: bytes, or an integer (a bigint beyond the safe range). */
export type PackedElement = string | number | bigint;

export class CompactElements {
  /** Two for each element: its start and its end, or -1 and the position of its integer. */
  private readonly bounds: number[] = [];
  private readonly integers: (number | bigint)[] = [];
  private nextCheckedCount = FIRST_CHECKED_COUNT;

  constructor(
    private readonly blob: Buffer,
    private readonly mayExpand: ExpansionCheck | null = null,
  ) {}

  get length(): number {
    return this.bounds.length >>> 1;
  }

  addRange(start: number, end: number): void {
    this.add(start, end);
  }

  addInteger(integer: number | bigint): void {
    this.add(-1, this.integers.push(integer) - 1);
  }

  private add(start: number, end: number): void {
    if (this.bounds.push(start, end) < 2 * this.nextCheckedCount) return;
    if (this.mayExpand?.(this.nextCheckedCount * ELEMENT_BYTES) === false) throw new NoRoomToExpand();
    this.nextCheckedCount *= 2;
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
