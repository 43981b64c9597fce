/**
 * Finds the records that a snapshot has not saved, in the order of their memory, which the processor reads much faster than
 * any other. The table may change between the calls. A round misses a record that compaction moves to a place behind it, so
 * rounds follow each other until one has seen no move. An owner that counts the records may stop earlier.
 */
import type { KeyTable } from './key-table.js';
import { Word, wordAt } from './key-records.js';
import { CHUNK_BITS, type PageBlocks, type SlabMemory } from './slab-memory.js';

export class SnapshotRecordScan {
  /** Whether a round has ended without any record moving. */
  isComplete = false;
  private readonly memory: SlabMemory;
  private movesBefore: number;
  private page = 0;
  private position = 0;
  private readonly blocks: PageBlocks = { first: 0, step: 0, count: 0 };

  constructor(
    private readonly table: KeyTable,
    private readonly snapshotNumber: number,
  ) {
    this.memory = table.records.memory;
    this.movesBefore = table.moves;
  }

  /** Must be called before {@link next} whenever the table may have changed. */
  resume(): void {
    this.memory.blocksOf(this.page, this.blocks);
  }

  /** The address of the next record; 0 at the end of each page. After the last page the next round begins. */
  next(): number {
    const { first, step, count } = this.blocks;
    const words = this.memory.words[first >>> CHUNK_BITS];
    while (this.position < count) {
      const address = (first + step * this.position++) | 0;
      const saved = words[wordAt(address) + Word.Snapshot];
      if (saved >= 0 && saved !== this.snapshotNumber) return address;
    }
    this.page = (this.page + 1) % this.memory.pageCount;
    if (this.page === 0) {
      this.isComplete = this.table.moves === this.movesBefore;
      this.movesBefore = this.table.moves;
    }
    this.position = 0;
    this.resume();
    return 0;
  }
}
