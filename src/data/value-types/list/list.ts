/**
 * The handle of a list. The packed form is one run (element-sequences.ts), and the large form has many. A list that has become short is
 * packed again. The encoding follows the rules of Redis 7.2, independent of the form.
 *
 * {@link List.seek}, {@link List.next} and {@link List.previous} choose the current element. It is valid until the next change.
 */
import { TypeCode, type Value } from '../../keyspace/value.js';
import { LISTPACK_OVERHEAD_BYTES } from '../../rdb/listpack-size.js';
import {
  allocateBytes,
  copyBytes,
  equalBytes,
  NO_BYTES,
  viewOf,
} from '../../../base/resp/buffer-operations.js';
import { writeHeader } from '../../../base/resp/in-buffer-numbers.js';
import type { OutputBuffer } from '../../../base/resp/output-buffer.js';
import { elementEnd, elementStart } from '../packed-elements.js';
import { LargeList } from './large-list.js';
import {
  after,
  before,
  framedBytes,
  listpackBytesIn,
  positionOf,
  putElement,
  removeFromRun,
  trimRun,
  type Run,
} from './element-sequences.js';

/** The variant of a list that is a quicklist in Redis. */
export const IS_QUICKLIST = 1;

/** The size limit of a listpack when `list-max-listpack-size` limits the number of elements. */
export const SAFETY_LIMIT_BYTES = 8192;

/** A run of this size fits into Redis's smallest listpack of 4 KiB, so its exact size there need not be computed. */
export const MAX_PACKED_LIST_BYTES = 3840;
/** A few long elements stay packed as long as they fit into a record. */
const MAX_PACKED_LONG_ELEMENTS = 32;
const MAX_PACKED_LONG_BYTES = 8000;
const REPACKED_BYTES = 1024;

const MIN_ENCODE_BATCH_SIZE = 16;
const MAX_SHORT_ELEMENT_BYTES = 99;
const ENCODED_BYTES = 8 * 1024;
const DOLLAR = 36;
/** A line end as a little-endian word. */
const CRLF = 0x0a0d;

const repacked = allocateBytes(REPACKED_BYTES);
/** A buffer for encoded elements, with room for one more short element and its header. */
const encoded = allocateBytes(ENCODED_BYTES + 2 * MAX_SHORT_ELEMENT_BYTES);

export function listpackLimitBytes(setting: number): number {
  return setting < 0 ? 4096 << (Math.min(-setting, 5) - 1) : SAFETY_LIMIT_BYTES;
}

export function listpackLimitCount(setting: number): number {
  return setting < 0 ? Infinity : Math.max(1, setting);
}

export class List {
  /** The current element and its index. */
  bytes = NO_BYTES;
  start = 0;
  end = 0;
  index = -1;
  /** The position of the current element with its frame, the range of its run, and the position of its node. */
  private at = 0;
  private runStart = 0;
  private runEnd = 0;
  private nodePosition = 0;

  constructor(readonly value: Value) {}

  get size(): number {
    return this.large?.size ?? this.value.count;
  }

  rewind(): this {
    this.index = -1;
    return this;
  }

  /** Goes to the element with an index below `size`. */
  seek(index: number): void {
    const { large } = this;
    this.index = index;
    if (large === null) return this.select(positionOf(this.enter(this.value), index));
    const node = large.nodes.at((this.nodePosition = large.find(index)));
    this.select(positionOf(this.enter(node), index - large.indexOf(node)));
  }

  next(): boolean {
    if (this.index !== -1) {
      const at = after(this.bytes, this.at);
      if (at < this.runEnd) {
        this.index++;
        this.select(at);
        return true;
      }
    }
    if (this.index + 1 >= this.size) return false;
    this.seek(this.index + 1);
    return true;
  }

  previous(): boolean {
    if (this.index <= 0) return false;
    if (this.at === this.runStart) this.seek(this.index - 1);
    else {
      this.index--;
      this.select(before(this.bytes, this.at));
    }
    return true;
  }

  /** Writes the current element and the next ones, `count` in all. Short ones are encoded many at a time. */
  writeTo(reply: OutputBuffer, count: number): void {
    for (let left = count; ; this.next()) {
      if (left >= MIN_ENCODE_BATCH_SIZE) left -= this.writeShortElements(reply, left - 1);
      reply.bulkBuffer(this.bytes, this.start, this.end);
      if (--left === 0) return;
    }
  }

  equals(other: Buffer, start: number, end: number): boolean {
    return (
      this.end - this.start === end - start && equalBytes(this.bytes, this.start, other, start, end - start)
    );
  }

  /** The source must lie outside of this list, here and in the next two methods. */
  push(toHead: boolean, source: Buffer, start: number, end: number): void {
    const { value } = this;
    const large = this.prepareGrowth(end - start);
    if (large === null) putElement(value, toHead ? 0 : value.length, 0, source, start, end);
    else large.push(toHead, source, start, end);
  }

  /** For a load; see {@link LargeList.appendRun}. {@link settleEncoding} must follow. */
  appendRun(source: Buffer, start: number, length: number, count: number, listpackBytes: number): void {
    const { value } = this;
    const maxBytes =
      value.count + count <= MAX_PACKED_LONG_ELEMENTS ? MAX_PACKED_LONG_BYTES : MAX_PACKED_LIST_BYTES;
    if (value.large !== null || value.length + length > maxBytes)
      return this.convertToLarge().appendRun(source, start, length, count, listpackBytes);
    const at = value.splice(value.length, 0, length, count);
    copyBytes(source, start, value.bytes, at, length);
  }

  /** Inserts before the element with an index, or at the tail if the index is `size`. */
  insert(index: number, source: Buffer, start: number, end: number): void {
    if (index === 0 || index === this.size) this.push(index === 0, source, start, end);
    else this.put(index, false, source, start, end);
  }

  replace(index: number, source: Buffer, start: number, end: number): void {
    this.put(index, true, source, start, end);
    this.afterRemoval();
  }

  trim(headCount: number, tailCount: number): void {
    if (headCount > 0) this.trimEnd(true, headCount);
    if (tailCount > 0) this.trimEnd(false, tailCount);
    this.afterRemoval();
  }

  /** Removes up to `limit` elements with these bytes, from one end on. Returns their number. */
  removeEqual(fromHead: boolean, limit: number, source: Buffer, start: number, end: number): number {
    const removed =
      this.large?.removeEqual(fromHead, limit, source, start, end) ??
      removeFromRun(this.value, fromHead, limit, source, start, end);
    if (removed > 0) this.afterRemoval();
    return removed;
  }

  /** Chooses the encoding from the current size alone, as Redis does after loading. */
  settleEncoding(): void {
    this.value.setVariant(this.fitsListpack(0, 0, 1) ? 0 : IS_QUICKLIST);
  }

  private get large(): LargeList | null {
    return this.value.large as LargeList | null;
  }

  private enter(run: Run): Run {
    this.bytes = run.bytes;
    this.runStart = run.start;
    this.runEnd = run.start + run.length;
    return run;
  }

  private select(at: number): void {
    this.at = at;
    this.start = elementStart(this.bytes, at);
    this.end = elementEnd(this.bytes, at);
  }

  /** Writes and passes up to `limit` short elements of the current run, but never its last one. Returns their number. */
  private writeShortElements(reply: OutputBuffer, limit: number): number {
    const source = viewOf(this.bytes);
    const target = viewOf(encoded);
    let { at } = this;
    let used = 0;
    let count = 0;
    for (; count < limit && used < ENCODED_BYTES; count++) {
      const length = source.getUint8(at);
      const next = at + length + 2;
      if (length > MAX_SHORT_ELEMENT_BYTES || next === this.runEnd) break;
      used = writeHeader(encoded, used, DOLLAR, length);
      // The last word may reach into the next element, which has at least two bytes.
      for (let i = 0; i < length; i += 4) target.setInt32(used + i, source.getInt32(at + 1 + i, true), true);
      target.setUint16(used + length, CRLF, true);
      used += length + 2;
      at = next;
    }
    if (count === 0) return 0;
    reply.encodedBulks(encoded, 0, used);
    this.index += count;
    this.select(at);
    return count;
  }

  private put(index: number, replaces: boolean, source: Buffer, start: number, end: number): void {
    const large = this.prepareGrowth(end - start);
    this.seek(index);
    const at = this.at - this.runStart;
    const removedBytes = replaces ? framedBytes(this.end - this.start) : 0;
    if (large === null) putElement(this.value, at, removedBytes, source, start, end);
    else large.put(this.nodePosition, at, removedBytes, source, start, end);
  }

  private trimEnd(atHead: boolean, count: number): void {
    const { large } = this;
    if (large === null) trimRun(this.value, atHead, count);
    else large.trim(atHead, count);
  }

  /**
   * Applies Redis's limits to the reported encoding, and Vedette's limits to the storage form, for one more element. As in Redis, the
   * element counts with the length of its text. Returns the large form.
   */
  private prepareGrowth(length: number): LargeList | null {
    const { value } = this;
    if (value.variant !== IS_QUICKLIST && !this.fitsListpack(length, 1, 1)) value.setVariant(IS_QUICKLIST);
    const maxBytes = value.count < MAX_PACKED_LONG_ELEMENTS ? MAX_PACKED_LONG_BYTES : MAX_PACKED_LIST_BYTES;
    if (value.large !== null || value.length + framedBytes(length) <= maxBytes) return this.large;
    return this.convertToLarge();
  }

  /** Returns the large form, and creates it if necessary. */
  private convertToLarge(): LargeList {
    if (this.large !== null) return this.large;
    const large = new LargeList();
    for (this.rewind(); this.next();) large.push(false, this.bytes, this.start, this.end);
    this.value.setLarge(large);
    return large;
  }

  /** A quicklist becomes a listpack at half the limit, so that a size near the limit causes no repeated conversions. */
  private afterRemoval(): void {
    const { value, large } = this;
    if (value.variant === IS_QUICKLIST && this.fitsListpack(0, 0, 2)) value.setVariant(0);
    if (large === null || large.length > REPACKED_BYTES || large.size === 0) return;
    let length = 0;
    for (const node of large.nodes.toArray()) {
      copyBytes(node.bytes, node.start, repacked, length, node.length);
      length += node.length;
    }
    value.reset(TypeCode.List, value.variant, length, large.size);
    copyBytes(repacked, 0, value.bytes, value.start, length);
  }

  /** Whether the list, with the added bytes and elements, is within Redis's limit for a listpack, divided by `divisor`. */
  private fitsListpack(addedBytes: number, addedElements: number, divisor: number): boolean {
    const { value, large } = this;
    const setting = value.limits.listMaxListpackSize;
    if (setting >= 0 && (value.size + addedElements) * divisor > listpackLimitCount(setting)) return false;
    if (large === null && (value.length + addedBytes) * divisor <= MAX_PACKED_LIST_BYTES) return true;
    const sizeBytes = large?.listpackBytes ?? listpackBytesIn(value.bytes, value.start, value.end);
    return (
      (LISTPACK_OVERHEAD_BYTES + sizeBytes + addedBytes) * (setting < 0 ? divisor : 1) <=
      listpackLimitBytes(setting)
    );
  }
}
