/**
 * A hash index: finds references (integers other than 0) by hash. It holds neither keys nor entries. The caller compares
 * the keys, because several references can have the same hash.
 *
 * It is an extendible hash table: a directory of segments, each a small open-addressing table of (hash, reference) pairs
 * in one typed array. The hashes are stored, so growing does not read any key. A full segment is split into two on its
 * own, so an insertion costs at most the work for one segment (about 30 microseconds) at any size. A JavaScript Map
 * blocks for seconds when it grows at millions of entries, throws at 2^24, and takes more than twice the memory.
 *
 * The upper bits of a hash choose the segment, the next ones the slot inside it, which is the home of the hash. So the
 * homes are in the order of the hashes, at any size. {@link HashIndex.scan} relies on this: its cursor is a hash.
 */

import type { Randomness } from '../../../base/platform/platform.js';
import { NO_BYTES } from '../../../base/resp/buffer-operations.js';
import { allocateBlock, freeBlock, relocateBlock, wordsOf } from './block-allocator.js';
import { keepRead } from './cpu-cache-prefetch.js';

/** The number of slots in a new index. It doubles up to {@link SEGMENT_SLOTS}; then the segment splits. */
const FIRST_SLOT_BITS = 4;
const SEGMENT_SLOT_BITS = 13;
/** The maximum number of hash bits for the directory. A segment of 8192 slots uses the other 13. */
const DIRECTORY_BITS = 19;
const HASH_BITS = 32;
const HASHES = 2 ** HASH_BITS;
/** Smaller segments are left to the garbage collector, because a block would cost more than they do. */
const MIN_SLOT_BITS_IN_BLOCK = 8;
/** Below this load factor, counting through the segments picks a random reference faster than sampling slots. */
const MIN_LOAD_FOR_SAMPLING = 1 / 16;

/**
 * An announced size may be untrue, so one step towards it doubles a full segment at most this many times, and a small one twice as often.
 */
const MAX_DOUBLINGS = 3;

class Segment {
  /** Pairs of a hash and a reference; the reference 0 marks a free slot. */
  cells: Int32Array;
  slotBits: number;
  slotMask: number;
  used = 0;
  block = NO_BYTES;

  constructor(
    slotBits: number,
    /** The number of upper hash bits that all hashes of this segment share. */
    readonly depth: number,
  ) {
    this.slotBits = slotBits;
    this.slotMask = (1 << slotBits) - 1;
    this.cells = this.newCells();
  }

  /** The load factor is at most three quarters, because longer probe runs would cost more time than they save memory. */
  get isFull(): boolean {
    return (this.used + 1) * 4 > (this.slotMask + 1) * 3;
  }

  home(hash: number): number {
    return (hash << this.depth) >>> (HASH_BITS - this.slotBits);
  }

  /** Inserts a pair into the first free slot of its run. The caller ensures that the segment has one. */
  insert(hash: number, reference: number): void {
    const cells = this.cells;
    let slot = this.home(hash);
    while (cells[2 * slot + 1] !== 0) slot = (slot + 1) & this.slotMask;
    cells[2 * slot] = hash;
    cells[2 * slot + 1] = reference;
    this.used++;
  }

  /** The slot of this pair, which must exist. */
  slotOf(hash: number, reference: number): number {
    const cells = this.cells;
    let slot = this.home(hash);
    while (cells[2 * slot + 1] !== reference) {
      if (cells[2 * slot + 1] === 0) throw new Error('hash index: the reference does not exist');
      slot = (slot + 1) & this.slotMask;
    }
    return slot;
  }

  /** Frees a slot and moves later pairs of the run back, so that no tombstone is left. */
  free(slot: number): void {
    const cells = this.cells;
    const mask = this.slotMask;
    let hole = slot;
    let next = slot;
    for (;;) {
      next = (next + 1) & mask;
      if (cells[2 * next + 1] === 0) break;
      const home = this.home(cells[2 * next]);
      // The pair may move back only if its home is not after the hole (cyclically).
      if (((next - home) & mask) < ((next - hole) & mask)) continue;
      cells[2 * hole] = cells[2 * next];
      cells[2 * hole + 1] = cells[2 * next + 1];
      hole = next;
    }
    cells[2 * hole + 1] = 0;
    this.used--;
  }

  resize(slotBits: number): void {
    const { cells: old, block } = this;
    this.slotBits = slotBits;
    this.slotMask = (1 << slotBits) - 1;
    this.cells = this.newCells();
    this.used = 0;
    for (let i = 0; i < old.length; i += 2) if (old[i + 1] !== 0) this.insert(old[i], old[i + 1]);
    freeBlock(block);
  }

  /** Gives the pairs to 2, 4 or more segments, which the next bits of the hash distinguish. */
  divide(parts: readonly Segment[]): void {
    const { cells, depth } = this;
    const shift = HASH_BITS - (parts[0].depth - depth);
    for (let i = 0; i < cells.length; i += 2)
      if (cells[i + 1] !== 0) parts[(cells[i] << depth) >>> shift].insert(cells[i], cells[i + 1]);
  }

  relocate(): void {
    const block = relocateBlock(this.block);
    if (block !== this.block) this.cells = wordsOf((this.block = block));
  }

  private newCells(): Int32Array {
    const { slotBits } = this;
    this.block = slotBits < MIN_SLOT_BITS_IN_BLOCK ? NO_BYTES : allocateBlock(8 << slotBits);
    return this.block === NO_BYTES ? new Int32Array(2 << slotBits) : wordsOf(this.block).fill(0);
  }

  /** Adds the references whose homes lie from one slot up to but not including another one. The last run may end later. */
  collect(from: number, to: number, found: number[]): void {
    const { cells, slotMask } = this;
    for (let at = from; ; at++) {
      const reference = cells[2 * (at & slotMask) + 1];
      if (reference !== 0) {
        // A run can wrap around the end, so the home is counted back from here.
        const home = at - ((at - this.home(cells[2 * (at & slotMask)])) & slotMask);
        if (home >= from && home < to) found.push(reference);
      } else if (at + 1 >= to) return;
    }
  }
}

const NO_SEGMENTS = new Array<Segment>(2).fill(new Segment(FIRST_SLOT_BITS, 0));

export class HashIndex {
  /** Segments by the upper bits of the hash. The length is a power of two and at least 2. */
  private directory: Segment[];
  /** Each segment once. */
  private segments: Segment[];
  private size = 0;
  private directoryShift = HASH_BITS - 1;
  private segmentSlots = 1 << FIRST_SLOT_BITS;
  /** The base-2 logarithm of the slots for the announced size; 0 without one. */
  private expectedSlotBits = 0;

  constructor() {
    const first = new Segment(FIRST_SLOT_BITS, 0);
    this.directory = [first, first];
    this.segments = [first];
  }

  relocate(): void {
    for (const segment of this.segments) segment.relocate();
  }

  /** Announces the size after a load, so that the index gets there in few steps. The first removal ends the effect. */
  expect(size: number): void {
    this.expectedSlotBits =
      size === 0 ? 0 : HASH_BITS - Math.clz32(Math.floor((Math.min(size, 2 ** 30) * 4 - 1) / 3) | 1);
  }

  /** Prefetches the slots of some hashes, so that their cache misses overlap. */
  touchAll(hashes: Int32Array, count: number): void {
    let sum = 0;
    for (let i = 0; i < count; i++) {
      const segment = this.directory[hashes[i] >>> this.directoryShift];
      sum ^= segment.cells[2 * segment.home(hashes[i])];
    }
    keepRead(sum);
  }

  /** The index finds nothing afterwards, and must not be changed. */
  free(): void {
    for (const { block } of this.segments) freeBlock(block);
    this.segments = [];
    this.directory = NO_SEGMENTS;
    this.directoryShift = HASH_BITS - 1;
    this.size = 0;
  }

  get sizeBytes(): number {
    return this.segmentSlots * 8 + this.directory.length * 8 + 200;
  }

  /**
   * Finds a slot with this hash. Several slots can have it; further calls with `from` find the others.
   * @param from -1 to begin, or the last returned slot + 1
   * @returns a slot for {@link referenceAt}, or -1
   */
  find(hash: number, from: number): number {
    const segment = this.directory[hash >>> this.directoryShift];
    const cells = segment.cells;
    const mask = segment.slotMask;
    let slot = from === -1 ? segment.home(hash) : from & mask;
    while (cells[2 * slot + 1] !== 0) {
      if (cells[2 * slot] === hash) return slot;
      slot = (slot + 1) & mask;
    }
    return -1;
  }

  /** Replaces each hash with its first reference, or with 0. The cache misses of all lookups overlap. */
  findAll(hashes: Int32Array, count: number): void {
    this.touchAll(hashes, count);
    for (let i = 0; i < count; i++) {
      const slot = this.find(hashes[i], -1);
      hashes[i] = slot === -1 ? 0 : this.referenceAt(hashes[i], slot);
    }
  }

  /** Visits the references whose hashes another index has too. It reads both indexes nearly in the order of their memory. */
  forEachAlsoIn(other: HashIndex, visit: (hash: number, reference: number) => void): void {
    for (const { cells, slotMask } of this.segments) {
      for (let i = 0; i <= 2 * slotMask; i += 2)
        if (cells[i + 1] !== 0 && other.find(cells[i], -1) !== -1) visit(cells[i], cells[i + 1]);
    }
  }

  referenceAt(hash: number, slot: number): number {
    return this.directory[hash >>> this.directoryShift].cells[2 * slot + 1];
  }

  insert(hash: number, reference: number): void {
    let segment = this.directory[hash >>> this.directoryShift];
    while (segment.isFull) {
      this.makeRoom(segment, hash);
      segment = this.directory[hash >>> this.directoryShift];
    }
    segment.insert(hash, reference);
    this.size++;
  }

  /** Inserts a pair with one search. Returns false, without a change, if the index has the hash or needs more room. */
  tryInsert(hash: number, reference: number): boolean {
    const segment = this.directory[hash >>> this.directoryShift];
    const { cells, slotMask } = segment;
    if (segment.isFull) return false;
    let slot = segment.home(hash);
    for (; cells[2 * slot + 1] !== 0; slot = (slot + 1) & slotMask)
      if (cells[2 * slot] === hash) return false;
    cells[2 * slot] = hash;
    cells[2 * slot + 1] = reference;
    segment.used++;
    this.size++;
    return true;
  }

  remove(hash: number, reference: number): void {
    const segment = this.directory[hash >>> this.directoryShift];
    segment.free(segment.slotOf(hash, reference));
    this.size--;
    this.expectedSlotBits = 0;
    const { slotBits } = segment;
    if (slotBits > FIRST_SLOT_BITS && segment.used * 8 < 1 << slotBits) this.resize(segment, slotBits - 1);
  }

  replace(hash: number, from: number, to: number): void {
    const segment = this.directory[hash >>> this.directoryShift];
    segment.cells[2 * segment.slotOf(hash, from) + 1] = to;
  }

  /**
   * Finds the references with the next hashes.
   * @param cursor 0 to begin, otherwise the result of the last call. A reference that is in the index all the time is
   * found at least once, however the index changes between the calls.
   * @param found is empty, and receives at least `count` references unless there are no more
   * @returns the next cursor; 0 when there are no more
   */
  scan(cursor: number, count: number, found: number[]): number {
    let from = cursor;
    while (from < HASHES) {
      const segment = this.directory[from >>> this.directoryShift];
      const segmentHashes = HASHES / (1 << segment.depth);
      const firstHash = from - (from % segmentHashes);
      const slots = segment.slotMask + 1;
      for (let home = segment.home(from); home < slots;) {
        // A home slot has less than one reference on average, so this many home slots seldom yield more than are still needed.
        const end = Math.min(slots, home + Math.ceil((count - found.length) / 2)) | 0;
        segment.collect(home, end, found);
        home = end;
        if (found.length < count) continue;
        const next = Math.ceil(firstHash + (home * segmentHashes) / slots);
        return next < HASHES ? next : 0;
      }
      from = firstHash + segmentHashes;
    }
    return 0;
  }

  /** A random reference; 0 when the index is empty. Each has the same chance, however the segments are filled. */
  random(random: Randomness): number {
    const { segments, size } = this;
    if (size === 0) return 0;
    const slots = segments.length === 1 ? segments[0].slotMask + 1 : 1 << SEGMENT_SLOT_BITS;
    const chosen =
      size < segments.length * slots * MIN_LOAD_FOR_SAMPLING ? this.segmentOf(random.integer(size)) : null;
    for (;;) {
      const { cells, slotMask } = chosen ?? segments[random.integer(segments.length)];
      const slot = random.integer(chosen === null ? Math.max(slots, slotMask + 1) : slotMask + 1);
      if (slot <= slotMask && cells[2 * slot + 1] !== 0) return cells[2 * slot + 1];
    }
  }

  /** The segment of a reference, if all references are counted segment by segment. */
  private segmentOf(position: number): Segment {
    let i = 0;
    for (let left = position; left >= this.segments[i].used; i++) left -= this.segments[i].used;
    return this.segments[i];
  }

  private makeRoom(segment: Segment, hash: number): void {
    const { slotBits, depth } = segment;
    const missing = Math.max(1, this.expectedSlotBits - slotBits - depth);
    if (slotBits < SEGMENT_SLOT_BITS) {
      const wanted = Math.min(missing, SEGMENT_SLOT_BITS - slotBits);
      this.resize(segment, slotBits + Math.min(wanted, 2 * MAX_DOUBLINGS));
    } else if (depth >= DIRECTORY_BITS) this.resize(segment, slotBits + 1);
    // The shorter step comes first, because it has fewer pairs to move.
    else this.split(segment, hash, Math.min(((missing - 1) % MAX_DOUBLINGS) + 1, DIRECTORY_BITS - depth));
  }

  private resize(segment: Segment, slotBits: number): void {
    this.segmentSlots += (1 << slotBits) - (1 << segment.slotBits);
    segment.resize(slotBits);
  }

  /** Replaces a full segment with several, which the next `bits` bits of the hash distinguish. */
  private split(segment: Segment, hash: number, bits: number): void {
    const { depth, slotBits } = segment;
    while (depth + bits > HASH_BITS - this.directoryShift) {
      this.directory = this.directory.flatMap((each) => [each, each]);
      this.directoryShift--;
    }
    const parts = Array.from({ length: 1 << bits }, () => new Segment(slotBits, depth + bits));
    this.segmentSlots += (parts.length - 1) << slotBits;
    segment.divide(parts);
    freeBlock(segment.block);
    this.segments[this.segments.indexOf(segment)] = parts[0];
    const share = 1 << (HASH_BITS - this.directoryShift - depth - bits);
    const first = (hash >>> this.directoryShift) & ~(parts.length * share - 1);
    for (let i = 0; i < parts.length; i++) {
      if (i > 0) this.segments.push(parts[i]);
      this.directory.fill(parts[i], first + i * share, first + (i + 1) * share);
    }
  }
}
