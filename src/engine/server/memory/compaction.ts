/**
 * Keeps the memory of the process close to that of its data. It works in slices of about a millisecond, on three levels:
 * it frees flushed databases and very large values, moves records out of sparse chunks, and moves blocks out of sparse regions,
 * which then go back to the system.
 *
 * The work of a slice is a number of records or bytes instead of a duration, because in the simulator the time is constant
 * within a step.
 */
import { MIB } from '../../../base/platform/units.js';
import type { Keyspace } from '../../../data/keyspace/keyspace.js';
import {
  blockCounts,
  dropCachedBlocks,
  freePostponedBlocks,
  useRegions,
} from '../../../data/keyspace/store/block-allocator.js';
import type { KeyTable } from '../../../data/keyspace/store/key-table.js';
import { RegionAllocator } from '../../../data/keyspace/store/region-allocator.js';
import type { Timer } from '../../../base/platform/platform.js';
import type { Server } from '../server.js';

type ServerParts = Pick<
  Server,
  'dispatcher' | 'keyspace' | 'memory' | 'persistenceStatus' | 'platform' | 'statistics'
>;

const RECORDS_PER_SLICE = 2000;
const VALUES_PER_SLICE = 2000;
/** A copy to memory that the system has yet to page in takes several times as long as one into a hole. */
const RETIRED_BYTES_PER_SLICE = MIB;
const DRAINED_BYTES_PER_SLICE = 4 * MIB;
const PAUSE_MS = 1;
/** Regions may have this many bytes in holes, plus this fraction of their used bytes. */
const ALLOWED_HOLE_BYTES = 8 * MIB;
const ALLOWED_HOLE_SHARE = 1 / 8;
/** A full cache may have more holes, because it soon fills them, and moving blocks would raise its peak memory. */
const FULL_CACHE_FACTOR = 3;
/** Holes that last for this many checks are not about to be filled again. */
const CHECKS_BEFORE_RETIRING = 10;
/** The fraction of the data that may exist at both its old and its new location at the same time. */
const MOVED_SHARE = 1 / 16;
const MAX_GARBAGE_BYTES = 32 * MIB;

export class Compaction {
  /** The records that were moved, for INFO. */
  movedRecords = 0;
  private regions: RegionAllocator | null = null;
  /** The tables whose blocks may still lie in memory that is being vacated; null if there are none. */
  private unmoved: KeyTable[] | null = null;
  private checksWithHoles = 0;
  private evictedKeys = 0;
  /** An unsuccessful drain is not repeated before the next check. */
  private mayDrain = true;
  private isPurging = false;
  private hasRetired = false;
  private timer: Timer | null = null;
  private readonly keyspace: Keyspace;

  constructor(private readonly server: ServerParts) {
    this.keyspace = server.keyspace;
  }

  get isRunning(): boolean {
    return this.timer !== null;
  }

  /** The bytes that the allocators hold and no data use. */
  get unusedBytes(): number {
    let bytes = this.regions === null ? 0 : this.regions.touchedBytes - this.regions.usedBytes;
    for (const { table } of this.keyspace.databases) bytes += table.records.memory.unusedBytes;
    return bytes;
  }

  /** For the only server of a process: takes over the memory of all blocks. */
  manageProcessMemory(): void {
    useRegions((this.regions = new RegionAllocator()));
  }

  /** MEMORY PURGE: compacts without waiting to see whether the free memory is needed again, and leaves less of it. */
  purge(): void {
    this.isPurging = true;
    this.schedule();
  }

  check(): void {
    const { regions } = this;
    const { evictedKeys } = this.server.statistics;
    const factor = evictedKeys === this.evictedKeys ? 1 : FULL_CACHE_FACTOR;
    const hasHoles =
      regions !== null && regions.touchedBytes - regions.usedBytes > factor * this.allowedBytes(regions);
    this.checksWithHoles = hasHoles ? this.checksWithHoles + 1 : 0;
    this.evictedKeys = evictedKeys;
    this.mayDrain = true;
    // Skipped during a load, where another thread already touches the new memory.
    if (!this.server.memory.process.isFull && this.server.persistenceStatus.loading === null)
      regions?.preparePages();
    this.work();
  }

  /** Does a slice if there is work. A turn that has evicted keys calls it too, so that it keeps pace with the writes. */
  work(): void {
    // A suspended command may hold entries, whose records must not move.
    if (this.server.dispatcher.isExecuting) return;
    if (
      freePostponedBlocks(VALUES_PER_SLICE) ||
      this.keyspace.freeDiscarded(VALUES_PER_SLICE) ||
      this.moveRecords() ||
      this.moveBlocks()
    )
      this.schedule();
    if (blockCounts.garbageBytes < MAX_GARBAGE_BYTES || this.regions === null) return;
    blockCounts.garbageBytes = 0;
    this.server.platform.memory.requestCollection();
  }

  close(): void {
    this.timer?.cancel();
  }

  private schedule(): void {
    this.timer ??= this.server.platform.timers.after(PAUSE_MS, () => {
      this.timer = null;
      this.work();
    });
  }

  private moveRecords(): boolean {
    for (const { table } of this.keyspace.databases) {
      if (!table.records.memory.needsCompaction) continue;
      this.movedRecords += table.compact(RECORDS_PER_SLICE);
      return true;
    }
    return false;
  }

  private moveBlocks(): boolean {
    const { regions, keyspace } = this;
    if (regions === null) return false;
    if (this.unmoved === null && !this.beginMoving(regions)) return false;
    const unmoved = (this.unmoved ??= keyspace.databases.map(({ table }) => table));
    blockCounts.movableBytes = this.hasRetired ? RETIRED_BYTES_PER_SLICE : DRAINED_BYTES_PER_SLICE;
    keyspace.observed.relocate();
    while (unmoved.at(-1)?.relocate(VALUES_PER_SLICE) === true) unmoved.pop();
    if (unmoved.length > 0) return true;
    this.unmoved = null;
    this.mayDrain = regions.endDraining();
    if (!this.hasRetired) return false;
    keyspace.clearEntries();
    blockCounts.garbageBytes = Infinity;
    return false;
  }

  /** Drains windows if the process grows in spite of holes, and retires regions if the holes last. */
  private beginMoving(regions: RegionAllocator): boolean {
    const { unfittingBytes, touchedBytes, usedBytes } = regions;
    regions.unfittingBytes = 0;
    // The blocks of a table that is being loaded, or that only a snapshot reads, would stay where they are.
    if (this.server.persistenceStatus.loading !== null || this.keyspace.hasDiscarded) return false;
    const drains =
      this.mayDrain &&
      !this.isPurging &&
      unfittingBytes > 0 &&
      touchedBytes - usedBytes > this.allowedBytes(regions) / 2;
    if (!drains && this.checksWithHoles < CHECKS_BEFORE_RETIRING && !this.isPurging) return false;
    dropCachedBlocks();
    blockCounts.round++;
    if (drains) regions.beginDraining(unfittingBytes);
    this.hasRetired = !drains && regions.retire(this.allowedBytes(regions), usedBytes * MOVED_SHARE + MIB);
    this.checksWithHoles = drains ? 0 : CHECKS_BEFORE_RETIRING - 1;
    this.isPurging = false;
    return drains || this.hasRetired;
  }

  private allowedBytes({ usedBytes }: RegionAllocator): number {
    return this.isPurging
      ? MIB + (usedBytes * ALLOWED_HOLE_SHARE) / 4
      : ALLOWED_HOLE_BYTES + usedBytes * ALLOWED_HOLE_SHARE;
  }
}
