/**
 * The keys of each hash slot in cluster mode (`Keyspace.slotIndex` is null otherwise). It always reads the current table of database 0, the
 * only database in cluster mode.
 */
import type { Database } from './database.js';
import type { SlotKeyLists } from './store/slot-key-lists.js';

export class SlotIndex {
  constructor(private readonly databases: readonly Database[]) {}

  /** The number of keys in a slot (0 to 16383), including expired ones that have not been deleted yet. */
  countIn(slot: number): number {
    return this.lists.countIn(slot);
  }

  /** Up to `limit` keys of a slot, the newest first. */
  keysIn(slot: number, limit = Infinity): string[] {
    return this.lists.keysIn(slot, limit);
  }

  /** See {@link SlotKeyLists.beginWalk}. The walk ends early if the table is replaced. */
  beginWalk(slot: number): void {
    this.lists.beginWalk(slot);
  }

  nextOfWalk(): string | null {
    return this.lists.nextOfWalk();
  }

  occupiedSlots(): number[] {
    return this.lists.occupiedSlots();
  }

  private get lists(): SlotKeyLists {
    const { slots } = this.databases[0].table;
    if (slots === null) throw new Error('slot index: the table has no lists of slots');
    return slots;
  }
}
