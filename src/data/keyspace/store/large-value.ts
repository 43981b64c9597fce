/** The large form of a value: an object outside of the key's record, with its bytes in blocks (blocks.ts). */
import type { Prefetchable } from './prefetchable.js';

export abstract class LargeValue {
  /** For large-values.ts: the size that the total of a table includes, and the table that has to look at it again. */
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

  /** An independent value with the same content. */
  abstract copy(): LargeValue;

  /**
   * The present content for the type's `encode`. Later changes do not affect it. It shares the blocks, so it costs a small
   * part of a copy. It is never freed.
   */
  abstract freeze(): LargeValue;

  /** Replaces each block by the result of `relocateBlock`. */
  abstract relocate(): void;

  /** Gives back the blocks, with `freeSharedBlock` those that were frozen. The value is not used afterwards. */
  abstract free(): void;

  /** Announces the number of members after a load. It may be untrue. */
  expect(_size: number): void {
    // Only a dictionary can prepare for it.
  }

  /** Completes a load. Returns false if a member is repeated. */
  endLoad(): boolean {
    return true;
  }
}
