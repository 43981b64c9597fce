/**
 * Hash slots: their numbers, and sets of them in the bitmap format of the bus.
 *
 * Reference: the bus of Redis Cluster 7.2.
 */
import { countBits } from '../../data/keyspace/count-bits.js';
import { SLOT_COUNT } from '../../base/resp/key-slot.js';

declare const slotBrand: unique symbol;

/** A hash slot: 0 to 16383. */
export type Slot = number & { readonly [slotBrand]: true };

export const SLOT_BITMAP_BYTES = SLOT_COUNT / 8;

export function isSlot(value: number): value is Slot {
  return Number.isInteger(value) && value >= 0 && value < SLOT_COUNT;
}

export function hasSlot(bitmap: Uint8Array, slot: number): boolean {
  return (bitmap[slot >> 3] & (1 << (slot & 7))) !== 0;
}

const WORD_BITS = 32;
const WORDS = SLOT_COUNT / WORD_BITS;
/** A word with all bits set. */
const FULL = -1;

/** A run of consecutive slots, both ends included. */
export interface SlotRange {
  readonly first: Slot;
  readonly last: Slot;
}

/**
 * A set of slots in the format of the bus: slot s is bit (s & 7), lowest first, of byte s >> 3.
 *
 * Operations on whole sets take 32 slots at a time. A failover gives thousands of slots another owner on every node, in code
 * that runs too seldom to be compiled. Slot by slot that takes longer than the election.
 */
export class SlotSet {
  private readonly words = new Int32Array(WORDS);
  readonly bitmap = new Uint8Array(this.words.buffer);
  private count = 0;

  /** @param bitmap 2048 bytes, which are copied; without it the set is empty */
  constructor(bitmap?: Uint8Array) {
    if (bitmap === undefined) return;
    this.bitmap.set(bitmap.subarray(0, SLOT_BITMAP_BYTES));
    // A no-op operation that recounts the slots.
    this.combine(this, 'and');
  }

  static of(slots: Iterable<number>): SlotSet {
    const set = new SlotSet();
    for (const slot of slots) set.add(slot);
    return set;
  }

  /** Ignores the numbers above the last slot. */
  static ofRanges(ranges: readonly { readonly first: number; readonly last: number }[]): SlotSet {
    const set = new SlotSet();
    for (const { first, last } of ranges)
      for (let slot = first; slot <= last && slot < SLOT_COUNT; slot++) set.add(slot);
    return set;
  }

  static where(isMember: (slot: number) => boolean): SlotSet {
    const set = new SlotSet();
    for (let slot = 0; slot < SLOT_COUNT; slot++) if (isMember(slot)) set.add(slot);
    return set;
  }

  static all(): SlotSet {
    return new SlotSet(new Uint8Array(SLOT_BITMAP_BYTES).fill(0xff));
  }

  get size(): number {
    return this.count;
  }

  has(slot: number): boolean {
    return hasSlot(this.bitmap, slot);
  }

  /** Returns false if the set had the slot already, or if the number is not a slot, as a server of an unknown version might report. */
  add(slot: number): boolean {
    if (!isSlot(slot) || this.has(slot)) return false;
    this.bitmap[slot >> 3] |= 1 << (slot & 7);
    this.count++;
    return true;
  }

  /** Returns false if the set did not have the slot. */
  delete(slot: number): boolean {
    if (!this.has(slot)) return false;
    this.bitmap[slot >> 3] &= ~(1 << (slot & 7));
    this.count--;
    return true;
  }

  addAll(other: SlotSet): void {
    if (other.count > 0) this.combine(other, 'or');
  }

  deleteAll(other: SlotSet): void {
    if (this.count > 0 && other.count > 0) this.combine(other, 'and-not');
  }

  clear(): void {
    this.words.fill(0);
    this.count = 0;
  }

  copy(): SlotSet {
    const copy = new SlotSet();
    copy.words.set(this.words);
    copy.count = this.count;
    return copy;
  }

  intersection(other: SlotSet): SlotSet {
    const result = this.copy();
    result.combine(other, 'and');
    return result;
  }

  difference(other: SlotSet): SlotSet {
    const result = this.copy();
    result.deleteAll(other);
    return result;
  }

  isSubsetOf({ words: others }: SlotSet): boolean {
    const { words } = this;
    for (let at = 0; at < WORDS; at++) if ((words[at] & ~others[at]) !== 0) return false;
    return true;
  }

  private combine({ words: others }: SlotSet, operation: 'and' | 'and-not' | 'or'): void {
    const { words } = this;
    const inversion = operation === 'and-not' ? FULL : 0;
    let count = 0;
    for (let at = 0; at < WORDS; at++) {
      const word = operation === 'or' ? words[at] | others[at] : words[at] & (others[at] ^ inversion);
      words[at] = word;
      if (word !== 0) count += word === FULL ? WORD_BITS : countBits(word);
    }
    this.count = count;
  }

  equals(bitmap: Uint8Array): boolean {
    return Buffer.compare(this.bitmap, bitmap) === 0;
  }

  /** The lowest slot; null: the set is empty. */
  get first(): Slot | null {
    return this.count === 0 ? null : (this.seek(0, true) as Slot);
  }

  /** Ascending. The iteration sees changes to slots that it has not reached. */
  *[Symbol.iterator](): Generator<Slot> {
    if (this.count === 0) return;
    for (let slot = this.seek(0, true); slot < SLOT_COUNT; slot = this.seek(slot + 1, true))
      yield slot as Slot;
  }

  /** Ascending runs of consecutive slots. */
  ranges(): SlotRange[] {
    const ranges: SlotRange[] = [];
    for (let end = 0, left = this.count; left > 0;) {
      const first = this.seek(end, true);
      end = this.seek(first, false);
      left -= end - first;
      ranges.push({ first: first as Slot, last: (end - 1) as Slot });
    }
    return ranges;
  }

  /** The first slot from `start` on whose membership in the set equals `isMember`; SLOT_COUNT if there is none. */
  private seek(start: number, isMember: boolean): number {
    const { words } = this;
    const skipped = isMember ? 0 : FULL;
    let slot = start;
    while (slot < SLOT_COUNT) {
      if (words[slot >> 5] === skipped) slot = (slot | (WORD_BITS - 1)) + 1;
      else if (this.has(slot) === isMember) break;
      else slot++;
    }
    return slot;
  }
}
