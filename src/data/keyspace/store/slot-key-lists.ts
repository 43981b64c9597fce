/**
 * The keys of each hash slot in cluster mode, the newest first, which is the order of stock Redis. The records of a slot
 * form a doubly linked list. The slot of a key is not stored but computed again, because that costs less than the memory.
 */
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { Word, type KeyRecords } from './key-records.js';

const NONE = 0;

export class SlotKeyLists {
  private readonly newest = new Int32Array(SLOT_COUNT);
  private readonly counts = new Uint32Array(SLOT_COUNT);
  readonly sizeBytes = SLOT_COUNT * 8;
  /** The next record of the walk. */
  private walkAt = NONE;

  constructor(private readonly records: KeyRecords) {}

  countIn(slot: number): number {
    return this.counts[slot];
  }

  keysIn(slot: number, limit = Infinity): string[] {
    const { records } = this;
    const keys: string[] = [];
    for (
      let address = this.newest[slot];
      address !== NONE && keys.length < limit;
      address = records.word(address, Word.OlderInSlot)
    ) {
      keys.push(records.key(address));
    }
    return keys;
  }

  /** Visits the records of a slot. The table must not change meanwhile. */
  forEachIn(slot: number, visit: (address: number) => void): void {
    for (
      let address = this.newest[slot];
      address !== NONE;
      address = this.records.word(address, Word.OlderInSlot)
    )
      visit(address);
  }

  /**
   * Begins a walk through the keys of a slot, in place of any earlier walk. The table may change between its steps. The walk
   * returns a key once if the key exists the whole time. It does not return keys that are added later.
   */
  beginWalk(slot: number): void {
    this.walkAt = this.newest[slot];
  }

  /** The next key of the walk; null at its end. */
  nextOfWalk(): string | null {
    const { records, walkAt } = this;
    if (walkAt === NONE) return null;
    this.walkAt = records.word(walkAt, Word.OlderInSlot);
    return records.key(walkAt);
  }

  /** The slots that have keys, in ascending order. */
  occupiedSlots(): number[] {
    const slots: number[] = [];
    for (let slot = 0; slot < SLOT_COUNT; slot++) if (this.counts[slot] > 0) slots.push(slot);
    return slots;
  }

  added(address: number): void {
    const { records } = this;
    const slot = records.slot(address);
    const older = this.newest[slot];
    records.setWord(address, Word.OlderInSlot, older);
    records.setWord(address, Word.NewerInSlot, NONE);
    if (older !== NONE) records.setWord(older, Word.NewerInSlot, address);
    this.newest[slot] = address;
    this.counts[slot]++;
  }

  removed(address: number): void {
    const { records } = this;
    const slot = records.slot(address);
    const older = records.word(address, Word.OlderInSlot);
    const newer = records.word(address, Word.NewerInSlot);
    if (newer === NONE) this.newest[slot] = older;
    else records.setWord(newer, Word.OlderInSlot, older);
    if (older !== NONE) records.setWord(older, Word.NewerInSlot, newer);
    if (this.walkAt === address) this.walkAt = older;
    this.counts[slot]--;
  }

  /** A record has moved to another address; `to` has no links yet. */
  moved(from: number, to: number): void {
    const { records } = this;
    const older = records.word(from, Word.OlderInSlot);
    const newer = records.word(from, Word.NewerInSlot);
    records.setWord(to, Word.OlderInSlot, older);
    records.setWord(to, Word.NewerInSlot, newer);
    if (newer === NONE) this.newest[records.slot(to)] = to;
    else records.setWord(newer, Word.OlderInSlot, to);
    if (older !== NONE) records.setWord(older, Word.NewerInSlot, to);
    if (this.walkAt === from) this.walkAt = to;
  }
}
