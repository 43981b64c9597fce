/**
 * Lua tables. The elements 1..n are in a dense array, all others in a hash. A removed entry of the hash leaves an empty slot, so that a
 * traversal can continue. Empty slots are removed when the hash grows.
 */
import { safeKeyOf } from '../../../base/resp/bytes-map.js';
import type { Heap } from './heap.js';
import { noValues, type LuaValue } from './value.js';

/** The estimated memory of an empty table, including its entry in the lists of a measurement. */
const TABLE_BYTES = 180;
/** V8 gives an array 16 spare elements when it first grows. */
const SPARE_BYTES = 144;
const ARRAY_ELEMENT_BYTES = 8;
const HASH_ENTRY_BYTES = 64;
/** V8 aborts the process when an array grows to about twice this length. */
const MAX_ELEMENTS = 2 ** 26;
/** A hash with fewer empty slots is not compacted. */
const COMPACT_MINIMUM = 16;
/** Up to this number of keys are searched one by one, which costs less than making a Map. */
const MAX_UNINDEXED_KEYS = 16;
/** The entries of all tables without a hash. It is never changed. */
const NOTHING = noValues();

export class LuaTable {
  readonly typeName = 'table';
  /** The elements 1..n. The last one is never nil. */
  readonly array: LuaValue[];
  metatable: LuaTable | null = null;
  /** Scripts cannot change the table. The machine and the library functions check this, {@link set} does not. */
  isReadOnly = false;

  private slots: Map<LuaValue, number> | null = null;
  /** The key and the value of each slot, followed by spare capacity. */
  private entries = NOTHING;
  private slotCount = 0;
  private emptySlots = 0;

  /** @param array the elements 1..n, none of them nil. The table keeps the array. */
  constructor(
    private readonly heap: Heap,
    array: LuaValue[] = [],
  ) {
    this.array = array;
    heap.allocatedBytes += TABLE_BYTES + array.length * ARRAY_ELEMENT_BYTES;
  }

  get(key: LuaValue): LuaValue {
    if (typeof key === 'number' && key >= 1 && key <= this.array.length && (key | 0) === key) {
      const element = this.array[key - 1];
      if (element !== undefined) return element;
    }
    return this.valueIn(this.slotOf(key));
  }

  /**
   * Like {@link getString}, for an interned name in a table whose keys are interned, so that V8 compares only addresses. It
   * tries the slot `hints[index]` first, and stores there the slot that it has found.
   */
  getWithHint(key: string, hints: Int32Array, index: number): LuaValue {
    const hint = hints[index];
    if (hint < this.slotCount && this.entries[2 * hint] === key) return this.entries[2 * hint + 1];
    const slot = this.slotOfString(key);
    hints[index] = Math.max(0, slot);
    return this.valueIn(slot);
  }

  /** Whether all entries are in {@link array}. */
  get isList(): boolean {
    return this.slotCount === this.emptySlots;
  }

  getString(key: string): LuaValue {
    return this.valueIn(this.slotOfString(key));
  }

  /** Sets an element and ignores metatables and {@link isReadOnly}. `key` must not be nil or NaN. */
  set(key: LuaValue, value: LuaValue): void {
    if (typeof key === 'number') {
      const { array } = this;
      const index = key - 1;
      if (index >= 0 && index < array.length && Number.isInteger(index)) {
        array[index] = value;
        if (value === undefined && index === array.length - 1) this.dropTail();
        return;
      }
      if (index === array.length) {
        if (value === undefined) {
          this.setHashed(key, undefined);
          return;
        }
        this.append(value);
        return;
      }
    }
    this.setHashed(key, value);
  }

  append(value: LuaValue): void {
    const { array } = this;
    this.accountElements(1);
    array.push(value);
    if (this.slotCount === 0) return;
    this.setHashed(array.length, undefined);
    // Elements in the hash that now follow the array move into it.
    for (;;) {
      const moved = this.valueIn(this.slotOf(array.length + 1));
      if (moved === undefined) break;
      this.setHashed(array.length + 1, undefined);
      array.push(moved);
    }
  }

  /** Puts an element, which is not nil, before the one at a position of the array. */
  insert(position: number, value: LuaValue): void {
    this.accountElements(1);
    this.array.splice(position - 1, 0, value);
  }

  /** Sets the elements of a constructor from index `from` on to `values[start]` up to `values[end - 1]`. Some may be nil. */
  setList(from: number, values: readonly LuaValue[], start: number, end: number): void {
    if (from !== this.array.length + 1) {
      for (let i = start; i < end; i++) this.set(from + i - start, values[i]);
      return;
    }
    this.accountElements(end - start);
    for (let i = start; i < end; i++) this.array.push(values[i]);
    this.dropTail();
  }

  /** The result of the operator `#`. */
  get length(): number {
    return this.array.length;
  }

  /** The number of entries that are not nil. */
  get entryCount(): number {
    let count = this.slotCount - this.emptySlots;
    for (const element of this.array) if (element !== undefined) count++;
    return count;
  }

  /**
   * The position after a key in a traversal, or -1 for an unknown key. The elements of the array have the positions
   * 0..n-1; the slots of the hash follow.
   */
  positionAfter(key: LuaValue): number {
    if (key === undefined) return 0;
    if (typeof key === 'number' && Number.isInteger(key) && key >= 1 && key <= this.array.length) return key;
    const slot = this.slotOf(key);
    if (slot >= 0) return this.array.length + slot + 1;
    // The array may have become shorter during the traversal.
    return typeof key === 'number' && key > this.array.length ? this.array.length : -1;
  }

  /** The first position from `position` on with an entry, or -1 at the end. */
  nextOccupied(position: number): number {
    const { array, entries, slotCount } = this;
    let at = position;
    for (; at < array.length; at++) if (array[at] !== undefined) return at;
    for (let slot = at - array.length; slot < slotCount; slot++) {
      if (entries[2 * slot + 1] !== undefined) return array.length + slot;
    }
    return -1;
  }

  keyAt(position: number): LuaValue {
    return position < this.array.length ? position + 1 : this.entries[2 * (position - this.array.length)];
  }

  valueAt(position: number): LuaValue {
    return position < this.array.length ? this.array[position] : this.valueIn(position - this.array.length);
  }

  /** Visits every entry in the order of `next`. */
  forEach(visit: (key: LuaValue, value: LuaValue) => void): void {
    for (let at = this.nextOccupied(0); at !== -1; at = this.nextOccupied(at + 1)) {
      visit(this.keyAt(at), this.valueAt(at));
    }
  }

  /** The estimated memory of the table without its keys and values. */
  get overheadBytes(): number {
    const { array, slotCount } = this;
    const grownArrays = (array.length > 0 ? 1 : 0) + (slotCount > 1 ? 2 : 0);
    return (
      TABLE_BYTES +
      grownArrays * SPARE_BYTES +
      array.length * ARRAY_ELEMENT_BYTES +
      slotCount * HASH_ENTRY_BYTES
    );
  }

  private accountElements(count: number): void {
    if (this.array.length + count > MAX_ELEMENTS) throw new RangeError('table overflow');
    this.heap.allocatedBytes += count * ARRAY_ELEMENT_BYTES + (this.array.length === 0 ? SPARE_BYTES : 0);
  }

  private valueIn(slot: number): LuaValue {
    return slot < 0 ? undefined : this.entries[2 * slot + 1];
  }

  /** -1 for a key without a slot. */
  private slotOf(key: LuaValue): number {
    if (typeof key === 'string') return this.slotOfString(key);
    const { slots, entries, slotCount } = this;
    if (slots !== null) return slots.get(key) ?? -1;
    for (let slot = 0; slot < slotCount; slot++) if (entries[2 * slot] === key) return slot;
    return -1;
  }

  private slotOfString(key: string): number {
    const { slots, entries, slotCount } = this;
    if (slots !== null) return slots.get(safeKeyOf(key)) ?? -1;
    const { length } = key;
    for (let slot = 0; slot < slotCount; slot++) {
      const other = entries[2 * slot];
      // A comparison of two strings is a call in V8, even if their lengths differ.
      if (typeof other === 'string' && other.length === length && other === key) return slot;
    }
    return -1;
  }

  private setHashed(key: LuaValue, value: LuaValue): void {
    const slot = this.slotOf(key);
    if (slot >= 0) {
      const wasEmpty = this.entries[2 * slot + 1] === undefined;
      this.emptySlots += (value === undefined ? 1 : 0) - (wasEmpty ? 1 : 0);
      this.entries[2 * slot + 1] = value;
    } else if (value !== undefined) this.addSlot(key, value);
  }

  private addSlot(key: LuaValue, value: LuaValue): void {
    this.heap.allocatedBytes += HASH_ENTRY_BYTES + (this.slotCount === 1 ? 2 * SPARE_BYTES : 0);
    if (this.entries === NOTHING) {
      this.entries = [key, value, undefined, undefined, undefined, undefined, undefined, undefined];
      this.slotCount = 1;
      return;
    }
    if (this.emptySlots > COMPACT_MINIMUM && this.emptySlots > this.slotCount / 2) this.compact();
    const { entries, slotCount: slot } = this;
    this.slots?.set(slotKeyOf(key), slot);
    if (2 * slot === entries.length) entries.push(key, value);
    else {
      entries[2 * slot] = key;
      entries[2 * slot + 1] = value;
    }
    if (++this.slotCount > MAX_UNINDEXED_KEYS && this.slots === null) this.indexSlots();
  }

  private indexSlots(): void {
    this.slots = new Map();
    for (let slot = 0; slot < this.slotCount; slot++) this.slots.set(slotKeyOf(this.entries[2 * slot]), slot);
  }

  private compact(): void {
    const { entries } = this;
    this.entries = entries.filter((_, at) => entries[at | 1] !== undefined);
    this.slotCount -= this.emptySlots;
    this.emptySlots = 0;
    this.slots = null;
  }

  private dropTail(): void {
    const { array } = this;
    while (array.length > 0 && array[array.length - 1] === undefined) array.pop();
  }
}

function slotKeyOf(key: LuaValue): LuaValue {
  return typeof key === 'string' ? safeKeyOf(key) : key;
}
