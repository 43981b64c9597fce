/** The large form of a value: an object outside of the key's record, with its bytes in blocks (block-allocator.ts). */
import type { Prefetchable } from './cpu-cache-prefetch.js';

export abstract class LargeValue {
  /** Bookkeeping for large-value-table.ts: the size that a table's total currently includes, and the table that must recount the value. */
  countedBytes = 0;
  openIn: object | null = null;

  /** The number of elements, fields, members or entries. */
  abstract get size(): number;

  /** The memory of the value. It must take constant time. */
  abstract get sizeBytes(): number;

  /** The table in which the argument after the key is looked up, for prefetching. */
  get members(): Prefetchable | null {
    return null;
  }

  abstract copy(): LargeValue;

  /**
   * A read-only view of the current content, for the type's `encode`. Later changes do not affect it. It shares the blocks, so it costs a
   * small fraction of a copy. It is never freed.
   */
  abstract freeze(): LargeValue;

  /** Replaces each block by the result of `relocateBlock`. */
  abstract relocate(): void;

  /** Frees the blocks, using `freeSharedBlock` for those that were frozen. The value is not used afterwards. */
  abstract free(): void;

  /** Announces the number of members that a load will add. The number may be untrue. */
  expect(_size: number): void {
    // No effect by default, because only a dictionary can reserve space in advance.
  }

  /** Completes a load. Returns false if a member is repeated. */
  endLoad(): boolean {
    return true;
  }
}
