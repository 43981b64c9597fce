/**
 * A time for each item of a dense list, and the item with the earliest one. It is a tree: each level has the earliest time of
 * every sixteen items of the level below. Unlike a heap it moves no items, and a time that is not the earliest of its sixteen
 * changes no other level.
 */
import { NEVER } from './expiry-queue.js';

const CHILD_BITS = 4;
const CHILDREN = 1 << CHILD_BITS;
const PIECE_BITS = 8;
const PIECE_LENGTH = 1 << PIECE_BITS;
const PIECE_MASK = PIECE_LENGTH - 1;

export class EarliestExpiryTree {
  /** The times are stored in chunks, so that growth never copies a large array. */
  private readonly pieces: Float64Array[] = [new Float64Array(PIECE_LENGTH).fill(NEVER)];
  /** The next level of the tree; null while there are at most sixteen items. */
  private above: EarliestExpiryTree | null = null;

  get sizeBytes(): number {
    return this.pieces.length * PIECE_LENGTH * 8 + (this.above?.sizeBytes ?? 0);
  }

  get earliest(): number {
    return this.earliestOf(this.above?.earliest ?? 0);
  }

  timeOf(item: number): number {
    return this.pieces[item >>> PIECE_BITS][item & PIECE_MASK];
  }

  /** Makes room for an item. A new item has the time {@link NEVER}. */
  extendTo(item: number): void {
    while (item >>> PIECE_BITS >= this.pieces.length)
      this.pieces.push(new Float64Array(PIECE_LENGTH).fill(NEVER));
    if (item < CHILDREN) return;
    if (this.above === null) {
      this.above = new EarliestExpiryTree();
      this.above.lower(0, this.timeOf(this.earliestOf(0)));
    }
    this.above.extendTo(item >>> CHILD_BITS);
  }

  /** Releases the space after an item. All later items must have the time {@link NEVER}. */
  shrinkTo(item: number): void {
    this.pieces.length = Math.min(this.pieces.length, (item >>> PIECE_BITS) + 1);
    this.above?.shrinkTo(item >>> CHILD_BITS);
  }

  /** Sets the time of an item unless it has an earlier one. */
  lower(item: number, atMs: number): void {
    const piece = this.pieces[item >>> PIECE_BITS];
    if (atMs < piece[item & PIECE_MASK]) {
      piece[item & PIECE_MASK] = atMs;
      this.above?.lower(item >>> CHILD_BITS, atMs);
    }
  }

  set(item: number, atMs: number): void {
    const piece = this.pieces[item >>> PIECE_BITS];
    if (piece[item & PIECE_MASK] === atMs) return;
    piece[item & PIECE_MASK] = atMs;
    const parent = item >>> CHILD_BITS;
    this.above?.set(parent, this.timeOf(this.earliestOf(parent)));
  }

  private earliestOf(parent: number): number {
    const first = parent << CHILD_BITS;
    const piece = this.pieces[first >>> PIECE_BITS];
    const start = first & PIECE_MASK;
    let earliest = start;
    for (let at = start + 1; at < start + CHILDREN; at++) if (piece[at] < piece[earliest]) earliest = at;
    return first + earliest - start;
  }
}
