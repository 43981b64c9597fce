/**
 * Finds the records that a snapshot has not saved, in the order of their memory, which the processor reads much faster than
 * any other. The table may change between the calls. A round misses a record that compaction moves to a place behind it, so
 * the owner counts the records, and goes on until it has all.
 */
import { Word, wordAt } from './records.js';
import { CHUNK_BITS, type PageBlocks, type SlabMemory } from './slab-memory.js';

export class UnsavedRecords {
  private page = 0;
  private position = 0;
  private readonly blocks: PageBlocks = { first: 0, step: 0, count: 0 };

  constructor(
    private readonly memory: SlabMemory,
    private readonly snapshotNumber: number,
  ) {}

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
    this.position = 0;
    this.resume();
    return 0;
  }
}
