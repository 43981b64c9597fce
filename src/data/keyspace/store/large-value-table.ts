/**
 * The large values of a table, to which records refer by number, and their memory. A value is opened when it may change.
 * Its size is read again only when the total is needed.
 */
import { blockCounts, freeValue } from './block-allocator.js';
import type { LargeValue } from './large-value.js';

/** The values are stored in chunks, because the growth of one array with millions of elements would stall the server. */
const PIECE_BITS = 12;
const PIECE_MASK = (1 << PIECE_BITS) - 1;
/** Freeing the blocks of this many bytes takes about as long as freeing one more value. */
const BYTES_FOR_VALUE = 16 * 1024;

export class LargeValueTable {
  private readonly pieces: (LargeValue | null)[][] = [];
  private length = 0;
  private readonly freeIds: number[] = [];
  private openValues: LargeValue[] = [];
  private countedBytes = 0;
  private relocated = 0;

  get sizeBytes(): number {
    if (this.openValues.length > 0) this.countOpenValues();
    return this.countedBytes;
  }

  get(id: number): LargeValue {
    return this.pieces[id >>> PIECE_BITS][id & PIECE_MASK] as LargeValue;
  }

  add(value: LargeValue): number {
    const id = this.freeIds.pop() ?? this.length++;
    if (id >>> PIECE_BITS === this.pieces.length) this.pieces.push([]);
    this.pieces[id >>> PIECE_BITS][id & PIECE_MASK] = value;
    this.open(value);
    return id;
  }

  remove(id: number): void {
    const value = this.get(id);
    this.countedBytes -= value.countedBytes;
    value.countedBytes = 0;
    value.openIn = null;
    this.pieces[id >>> PIECE_BITS][id & PIECE_MASK] = null;
    // An empty table's size is never queried, so its list of open values is cleared here.
    if (this.freeIds.push(id) === this.length) this.openValues = [];
  }

  /** Relocates the next values, up to a number of them. Returns true after the last one. */
  relocate(count: number): boolean {
    for (let left = count; this.relocated < this.length; this.relocated++) {
      if (left-- === 0) return false;
      this.pieces[this.relocated >>> PIECE_BITS][this.relocated & PIECE_MASK]?.relocate();
      if (blockCounts.movableBytes < 0) return false;
    }
    this.relocated = 0;
    return true;
  }

  /** Frees the last values of a table that is not used any more, up to a number. Returns true when none is left. */
  free(count: number): boolean {
    this.openValues = [];
    for (let left = count; left > 0 && this.length > 0; left--) {
      const value = this.pieces[--this.length >>> PIECE_BITS].pop() ?? null;
      if (value === null) continue;
      left -= Math.floor(value.sizeBytes / BYTES_FOR_VALUE);
      freeValue(value);
    }
    return this.length === 0;
  }

  open(value: LargeValue): void {
    if (value.openIn === this) return;
    value.openIn = this;
    this.openValues.push(value);
  }

  private countOpenValues(): void {
    const { openValues } = this;
    for (let value = openValues.pop(); value !== undefined; value = openValues.pop()) {
      if (value.openIn !== this) continue;
      const { sizeBytes } = value;
      this.countedBytes += sizeBytes - value.countedBytes;
      value.countedBytes = sizeBytes;
      value.openIn = null;
    }
  }
}
