/**
 * A block of list elements as bytes. They are encoded as in a reply, `$3\r\nabc\r\n`, so that LRANGE copies many at once.
 *
 * There can be free bytes on both sides of the elements, so adding and removing at the ends moves nothing. Everywhere else
 * it moves the elements behind.
 */
import { allocateBytes, writeLatin1 } from '../../resp/byte-ranges.js';
import { writeHeader } from '../../resp/number-bytes.js';
import type { OutputBuffer } from '../../resp/output-buffer.js';
import { sliceBytes } from '../../resp/short-bytes.js';

const DOLLAR = 36;
const CARRIAGE_RETURN = 13;
const LINE_FEED = 10;
const SMALLEST_BYTES = 128;
/** More than a block of the same list needed, for elements that are a little longer. */
const SPARE_BYTES = 128;
const FEWEST_STARTS = 8;

export class ElementBlock {
  length = 0;
  private bytes: Buffer;
  /** The elements are from here up to but not including `to`. */
  private from: number;
  private to: number;
  /** Where each element begins. The first one is at `first`. */
  private starts: Int32Array;
  private first: number;

  /**
   * @param growsAtHead whether elements will come to the head first
   * @param neighbour a block of the same list, which will probably get as large
   */
  constructor(growsAtHead: boolean, neighbour: ElementBlock | null = null) {
    const sizeBytes = Math.max(SMALLEST_BYTES, neighbour === null ? 0 : neighbour.usedBytes + SPARE_BYTES);
    const elements = Math.max(FEWEST_STARTS, neighbour === null ? 0 : neighbour.length + 1);
    this.bytes = allocateBytes(sizeBytes);
    this.starts = new Int32Array(elements);
    this.from = this.to = growsAtHead ? sizeBytes : 0;
    this.first = growsAtHead ? elements : 0;
  }

  /** The bytes of all elements. */
  get usedBytes(): number {
    return this.to - this.from;
  }

  /** Where the bytes of an element begin, without its length, and where they end. */
  dataStart(index: number): number {
    let at = this.starts[this.first + index] + 2;
    while (this.bytes[at] !== LINE_FEED) at++;
    return at + 1;
  }

  dataEnd(index: number): number {
    return this.end(index) - 2;
  }

  get buffer(): Buffer {
    return this.bytes;
  }

  at(index: number): string {
    const start = this.dataStart(index);
    return sliceBytes(this.bytes, start, this.dataEnd(index) - start);
  }

  /** Writes the elements from one index up to but not including another one to a client. */
  writeTo(reply: OutputBuffer, from: number, to: number): void {
    reply.encodedBulks(this.bytes, this.starts[this.first + from], this.end(to - 1));
  }

  insert(index: number, element: string): void {
    const at = this.insertSpace(index, element.length);
    writeLatin1(this.bytes, at, element);
  }

  /** Makes an element of this length, and returns where the caller must write its bytes in {@link buffer}. */
  insertSpace(index: number, length: number): number {
    const sizeBytes = encodedBytes(length);
    const atHead = index === 0 && (this.length > 0 || this.from > 0);
    if (atHead) this.makeRoomAtHead(sizeBytes);
    else this.makeRoomAtTail(sizeBytes);
    const { bytes, starts } = this;
    const slot = this.first + index;
    let start: number;
    if (atHead) {
      this.from = start = this.from - sizeBytes;
      starts[--this.first] = start;
    } else {
      start = index === this.length ? this.to : starts[this.first + index];
      if (index < this.length) {
        bytes.copyWithin(start + sizeBytes, start, this.to);
        for (let i = this.first + this.length; i > slot; i--) starts[i] = starts[i - 1] + sizeBytes;
      }
      starts[slot] = start;
      this.to += sizeBytes;
    }
    this.length++;
    const end = start + sizeBytes;
    const at = writeHeader(bytes, start, DOLLAR, length);
    bytes[end - 2] = CARRIAGE_RETURN;
    bytes[end - 1] = LINE_FEED;
    return at;
  }

  remove(index: number): void {
    this.removeSome(index, 1);
  }

  /** Keeps `count` elements from an index on, and removes the others. */
  keep(from: number, count: number): void {
    this.removeSome(from + count, this.length - from - count);
    this.removeSome(0, from);
  }

  copy(): ElementBlock {
    const copy = new ElementBlock(false, this);
    this.bytes.copy(copy.bytes, 0, this.from, this.to);
    copy.to = this.usedBytes;
    copy.length = this.length;
    for (let i = 0; i < this.length; i++) copy.starts[i] = this.starts[this.first + i] - this.from;
    return copy;
  }

  toArray(): string[] {
    return Array.from({ length: this.length }, (_, index) => this.at(index));
  }

  private end(index: number): number {
    return index === this.length - 1 ? this.to : this.starts[this.first + index + 1];
  }

  private removeSome(index: number, count: number): void {
    if (count === 0) return;
    const { starts, first } = this;
    const start = starts[first + index];
    const end = this.end(index + count - 1);
    if (index === 0) {
      this.from = end;
      this.first += count;
    } else {
      const removedBytes = end - start;
      if (end < this.to) this.bytes.copyWithin(start, end, this.to);
      for (let i = first + index + count; i < first + this.length; i++)
        starts[i - count] = starts[i] - removedBytes;
      this.to -= removedBytes;
    }
    this.length -= count;
  }

  private makeRoomAtHead(sizeBytes: number): void {
    if (this.from < sizeBytes) this.moveBytes(sizeBytes, true);
    if (this.first === 0) this.moveStarts(true);
  }

  private makeRoomAtTail(sizeBytes: number): void {
    if (this.bytes.length - this.to < sizeBytes) this.moveBytes(sizeBytes, false);
    if (this.first + this.length === this.starts.length) this.moveStarts(false);
  }

  /** Moves the elements to one side of a buffer that is large enough for twice as many. */
  private moveBytes(neededBytes: number, toEnd: boolean): void {
    const { usedBytes } = this;
    const isRoomy = this.bytes.length >= 2 * (usedBytes + neededBytes);
    const target = isRoomy
      ? this.bytes
      : allocateBytes(Math.max(2 * usedBytes, usedBytes + neededBytes, SMALLEST_BYTES));
    const from = toEnd ? target.length - usedBytes : 0;
    this.bytes.copy(target, from, this.from, this.to);
    const movedBytes = from - this.from;
    for (let i = this.first; i < this.first + this.length; i++) this.starts[i] += movedBytes;
    this.bytes = target;
    this.from = from;
    this.to = from + usedBytes;
  }

  private moveStarts(toEnd: boolean): void {
    const { starts, first, length } = this;
    const target = length * 2 <= starts.length ? starts : new Int32Array(starts.length * 2);
    const to = toEnd ? target.length - length : 0;
    const moved = starts.subarray(first, first + length);
    target.set(moved, to);
    this.starts = target;
    this.first = to;
  }
}

/** The size of an element of this length with its encoding. */
export function encodedBytes(length: number): number {
  let digits = 1;
  for (let bound = 10; bound <= length; bound *= 10) digits++;
  return length + digits + 5;
}
