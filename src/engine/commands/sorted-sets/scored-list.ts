/**
 * Members with scores that a command collects and then sorts: the result of a union, of a search on the map or of SORT. It
 * has no object for a member. Most members are not copied, so their values must not change meanwhile.
 */
import { hashBytes, type HashSeed } from '../../../data/keyspace/store/key-hash.js';
import {
  allocateBytes,
  compareRanges,
  copyBytes,
  equalBytes,
  NO_BYTES,
} from '../../../base/resp/buffer-operations.js';
import { MAX_INTEGER_LENGTH } from '../../../base/resp/in-buffer-numbers.js';

/** Capacity for this many items is kept for the next command. */
const KEPT_ITEMS = 2048;
const CHUNK_BYTES = 32 * 1024;
/** After this many changes of the source buffer, short members are copied, because the list of buffers is on V8's heap. */
const MAX_SOURCES = 1024;
const MIN_SLOTS = 128;
/** The merge sort leaves runs of up to this length to insertion. */
const RUN_LENGTH = 10;
/** The system backs only the pages that are used, so large growth steps save copies and cost no memory. */
const GROWTH_FACTOR = 8;

interface Member {
  readonly bytes: Buffer;
  readonly start: number;
  readonly end: number;
  readonly isSet: boolean;
}

export class ScoredList {
  size = 0;
  maxElementBytes = 0;
  /** The current member, and its item: the number of members that were added before it. */
  bytes = NO_BYTES;
  start = 0;
  end = 0;
  score = NaN;
  item = 0;
  /** The scores by item, which the caller may change before it sorts. */
  scores = new Float64Array(KEPT_ITEMS);
  /** Three words for each item: the index of its buffer in {@link sources}, its start and its end. */
  private ranges = new Uint32Array(3 * KEPT_ITEMS);
  private sources: Buffer[] = [];
  /** The items by rank, and room for merging. */
  private order = new Int32Array(KEPT_ITEMS);
  private merged = new Int32Array(KEPT_ITEMS / 2);
  /** The copies of short members. */
  private chunk = allocateBytes(CHUNK_BYTES);
  private chunkUsed = 0;
  /** An open-addressing table of a hash and an item plus one. It is reused, which a HashIndex cannot be. */
  private slots = new Int32Array(4 * KEPT_ITEMS);
  private slotCount = 0;
  private direction: 1 | -1 = 1;
  private comparesMembers = true;
  private maxItems = 0;

  /** Empties the list, and releases all large buffers. */
  clear(): this {
    if (this.scores.length > KEPT_ITEMS) this.resize(KEPT_ITEMS, 0);
    this.size = this.slotCount = this.maxElementBytes = this.chunkUsed = this.maxItems = 0;
    if (this.sources.length > 0) this.sources = [];
    this.bytes = NO_BYTES;
    if (this.slots.length > 4 * KEPT_ITEMS) this.slots = new Int32Array(4 * KEPT_ITEMS);
    return this;
  }

  /** Announces the maximum size of the list, so that the list grows in few steps. */
  expect(maxItems: number): void {
    this.maxItems = maxItems;
  }

  /** @param mayBeDigits the member comes from a set, whose handle may format an integer in a buffer that it reuses */
  add(bytes: Buffer, start: number, end: number, score: number, mayBeDigits = false): void {
    const item = this.size++;
    const length = end - start;
    if (item === this.scores.length)
      this.resize(this.maxItems > item ? Math.min(GROWTH_FACTOR * item, this.maxItems) : 2 * item, item);
    if (length <= MAX_INTEGER_LENGTH && (mayBeDigits || this.sources.length > MAX_SOURCES)) {
      if (this.chunkUsed + length > CHUNK_BYTES) {
        this.chunk = allocateBytes(CHUNK_BYTES);
        this.chunkUsed = 0;
      }
      copyBytes(bytes, start, this.chunk, this.chunkUsed, length);
      bytes = this.chunk;
      start = this.chunkUsed;
      this.chunkUsed += length;
    }
    const { sources, ranges } = this;
    if (sources.length === 0 || sources[sources.length - 1] !== bytes) sources.push(bytes);
    ranges[3 * item] = sources.length - 1;
    ranges[3 * item + 1] = start;
    ranges[3 * item + 2] = start + length;
    this.scores[item] = score;
    this.order[item] = item;
    if (length > this.maxElementBytes) this.maxElementBytes = length;
  }

  /** Returns the item of a member that this method has added before. Otherwise it adds the member and returns -1. */
  findOrAdd({ bytes, start, end, isSet }: Member, score: number, seed: HashSeed): number {
    if (2 * this.size >= this.slotCount)
      this.reserveSlots(this.size < KEPT_ITEMS / 2 ? 4 * this.size : 2 * this.size);
    const item = this.findOrClaim(bytes, start, end, hashBytes(bytes, start, end, seed));
    if (item === -1) this.add(bytes, start, end, score, isSet);
    return item;
  }

  /** As {@link findOrAdd}, but the caller has reserved the slots, and must {@link add} the member after -1. */
  findOrClaim(bytes: Buffer, start: number, end: number, hash: number): number {
    const { ranges, slots } = this;
    const mask = this.slotCount - 1;
    let slot = hash & mask;
    for (; slots[2 * slot + 1] !== 0; slot = (slot + 1) & mask) {
      const item = slots[2 * slot + 1] - 1;
      if (slots[2 * slot] !== hash || ranges[3 * item + 2] - ranges[3 * item + 1] !== end - start) continue;
      if (equalBytes(this.sources[ranges[3 * item]], ranges[3 * item + 1], bytes, start, end - start))
        return item;
    }
    slots[2 * slot] = hash;
    slots[2 * slot + 1] = this.size + 1;
    return -1;
  }

  /**
   * Sorts by score and, if asked, then by member. Items that compare equal keep their order in both directions.
   * @param keptItems the list loses the ranks from this one on, which saves sorting them
   */
  sort(direction: 1 | -1 = 1, comparesMembers = true, keptItems = this.size): this {
    const { size } = this;
    this.direction = direction;
    this.comparesMembers = comparesMembers;
    this.size = Math.min(size, keptItems) | 0;
    if (this.size > 0) this.sortRange(0, size);
    return this;
  }

  /** Goes to the member at a rank. Until the list is sorted, that is the item with this number. */
  seek(rank: number): void {
    const { ranges } = this;
    const item = (this.item = this.order[rank]);
    this.bytes = this.sources[ranges[3 * item]];
    this.start = ranges[3 * item + 1];
    this.end = ranges[3 * item + 2];
    this.score = this.scores[item];
  }

  /** Prepares {@link findOrAdd} for a list of this many items. */
  reserveSlots(items: number): void {
    let count = MIN_SLOTS;
    while (count < 2 * items) count *= 2;
    if (count <= this.slotCount) return;
    const old = this.slotCount === 0 ? null : this.slots.slice(0, 2 * this.slotCount);
    this.slotCount = count;
    if (2 * count > this.slots.length) this.slots = new Int32Array(2 * count);
    else this.slots.fill(0, 0, 2 * count);
    const { slots } = this;
    for (let i = 0; old !== null && i < old.length; i += 2) {
      if (old[i + 1] === 0) continue;
      let slot = old[i] & (count - 1);
      while (slots[2 * slot + 1] !== 0) slot = (slot + 1) & (count - 1);
      slots[2 * slot] = old[i];
      slots[2 * slot + 1] = old[i + 1];
    }
  }

  /** Puts the first {@link size} items of a range at its start. Each half is finished while it is in the processor's cache. */
  private sortRange(from: number, to: number): void {
    if (to - from <= RUN_LENGTH) return this.sortRun(from, to);
    const middle = (from + to) >>> 1;
    this.sortRange(from, middle);
    this.sortRange(middle, to);
    this.merge(from, middle, to);
  }

  private sortRun(from: number, to: number): void {
    const { order } = this;
    for (let i = from + 1; i < to; i++) {
      const item = order[i];
      let at = i;
      for (; at > from && this.isAfter(order[at - 1], item); at--) order[at] = order[at - 1];
      order[at] = item;
    }
  }

  private merge(from: number, middle: number, to: number): void {
    const { order, merged, size } = this;
    const leftCount = Math.min(middle - from, size);
    const end = Math.min(to, from + size);
    if (!this.isAfter(order[from + leftCount - 1], order[middle])) return;
    for (let i = 0; i < leftCount; i++) merged[i] = order[from + i];
    for (let left = 0, right = middle, at = from; left < leftCount && at < end; at++)
      order[at] = right < to && this.isAfter(merged[left], order[right]) ? order[right++] : merged[left++];
  }

  private isAfter(first: number, second: number): boolean {
    const { scores, ranges, sources, direction } = this;
    if (scores[first] !== scores[second]) return scores[first] > scores[second] === (direction === 1);
    if (!this.comparesMembers) return false;
    const a = 3 * first;
    const b = 3 * second;
    const difference = compareRanges(
      sources[ranges[a]],
      ranges[a + 1],
      ranges[a + 2],
      sources[ranges[b]],
      ranges[b + 1],
      ranges[b + 2],
    );
    return direction === 1 ? difference > 0 : difference < 0;
  }

  private resize(capacity: number, keptItems: number): void {
    const { scores, ranges, order } = this;
    (this.scores = new Float64Array(capacity)).set(scores.subarray(0, keptItems));
    (this.ranges = new Uint32Array(3 * capacity)).set(ranges.subarray(0, 3 * keptItems));
    (this.order = new Int32Array(capacity)).set(order.subarray(0, keptItems));
    this.merged = new Int32Array(capacity >>> 1);
  }
}

/** The lists of the running command, which clears them before and after their use. */
export const collected = new ScoredList();
export const auxiliary = new ScoredList();
