/**
 * The records that have an expire time, in no particular order. Each record knows its position here, so a removal moves only the
 * last record. The eviction of volatile keys chooses among them.
 *
 * Sixteen neighbors form a group, which has a time that may be too early but is never later than any of their expire times.
 * Active expiry reads only the groups whose time has come. That costs half a byte for each key, and one comparison for each write.
 */
import { EarliestExpiryTree } from './earliest-expiry-tree.js';
import type { KeyRecords } from './key-records.js';
import { NEVER } from './expiry-queue.js';

const BLOCK_BITS = 12;
const BLOCK_RECORDS = 1 << BLOCK_BITS;
const BLOCK_MASK = BLOCK_RECORDS - 1;
const GROUP_BITS = 4;
const GROUP_RECORDS = 1 << GROUP_BITS;

export class ExpiringRecords {
  size = 0;
  /** The addresses are stored in blocks, so that growth never copies a large array. */
  private readonly blocks: Int32Array[] = [];
  /** The times of the groups; null until the first block is created. */
  private groups: EarliestExpiryTree | null = null;
  private groupBytes = 0;

  constructor(private readonly records: KeyRecords) {}

  get sizeBytes(): number {
    return this.blocks.length * BLOCK_RECORDS * 4 + this.groupBytes;
  }

  at(position: number): number {
    return this.blocks[position >>> BLOCK_BITS][position & BLOCK_MASK];
  }

  /** Adds a record. The caller then sets its expire time. */
  add(address: number): void {
    const position = this.size++;
    if (position >>> BLOCK_BITS === this.blocks.length) {
      this.blocks.push(new Int32Array(BLOCK_RECORDS));
      this.groups ??= new EarliestExpiryTree();
      this.groups.extendTo(this.lastGroup);
      this.groupBytes = this.groups.sizeBytes;
    }
    this.put(position, address);
  }

  setTime(address: number, atMs: number): void {
    this.records.setExpiresAtMs(address, atMs);
    this.reschedule(address, atMs);
  }

  /** Makes {@link takeDue} read a record again by this time at the latest. */
  reschedule(address: number, atMs: number): void {
    this.groups?.lower(this.records.expiryPosition(address) >>> GROUP_BITS, atMs);
  }

  /** Gives the position and the time of a record to its copy. */
  moved(from: number, to: number): void {
    const { records } = this;
    this.put(records.expiryPosition(from), to);
    records.setExpiresAtMs(to, records.expiresAtMs(from));
  }

  remove(address: number): void {
    const { records } = this;
    const groups = this.groups as EarliestExpiryTree;
    const position = records.expiryPosition(address);
    const last = --this.size;
    if (position !== last) {
      const moved = this.at(last);
      this.put(position, moved);
      groups.lower(position >>> GROUP_BITS, records.expiresAtMs(moved));
    }
    if (last % GROUP_RECORDS !== 0) return;
    groups.set(last >>> GROUP_BITS, NEVER);
    // One empty block is kept, so that a size that varies around a limit causes no allocations.
    if (this.blocks.length <= (last >>> BLOCK_BITS) + 2) return;
    this.blocks.pop();
    groups.shrinkTo(this.lastGroup);
    this.groupBytes = groups.sizeBytes;
  }

  /** The expired records of the earliest group; null if no group is due. The caller removes each of them, or calls {@link reschedule}. */
  takeDue(nowMs: number): number[] | null {
    const { groups, records } = this;
    if (groups === null || this.size === 0) return null;
    const group = groups.earliest;
    if (groups.timeOf(group) > nowMs) return null;
    const first = group << GROUP_BITS;
    const end = Math.min(this.size, first + GROUP_RECORDS);
    // Prefetches all records, so that their cache misses overlap.
    for (let position = first; position < end; position++) records.touch(this.at(position));
    const due: number[] = [];
    let nextMs = NEVER;
    for (let position = end - 1; position >= first; position--) {
      const address = this.at(position);
      const atMs = records.expiresAtMs(address);
      if (atMs <= nowMs) due.push(address);
      else if (atMs < nextMs) nextMs = atMs;
    }
    groups.set(group, nextMs);
    return due;
  }

  /** The last group for which the blocks have room. */
  private get lastGroup(): number {
    return (this.blocks.length * BLOCK_RECORDS - 1) >>> GROUP_BITS;
  }

  private put(position: number, address: number): void {
    this.blocks[position >>> BLOCK_BITS][position & BLOCK_MASK] = address;
    this.records.setExpiryPosition(address, position);
  }
}
