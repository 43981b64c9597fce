/**
 * Keys that are on both ends of a move key by key. That happens when the target has stored a key and the source has not deleted
 * it: MIGRATE got no reply, the key has changed on its way, or the source was replaced or restarted in between.
 * The slot is *unsettled* from then on.
 *
 * Clients use the source's key, so MIGRATE replaces the copy. If a client deleted the key, ASK would lead to the old copy. So a
 * key that changes in an unsettled slot is *pinned*: it counts as a key of this node, whether or not it exists, until MIGRATE has
 * sent its value or its deletion.
 */
import { keySlot } from '../../resp/key-slot.js';
import type { Database } from '../../keyspace/database.js';
import type { TargetCopies } from '../../server/keys/target-copies.js';
import type { MoveRecords } from '../move-records.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { Slot } from '../view/slots.js';
import { pinRecord, type RecordedSlots } from './recorded-slots.js';
import { senderNameOf } from './replaced-sender.js';

export class SlotTargetCopies implements TargetCopies {
  private readonly unsettled = new Set<Slot>();
  /** The key that MIGRATE is about to delete, which must not pin it. */
  private movedKey: string | null = null;

  constructor(
    private readonly view: ClusterView,
    private readonly database: Database,
    private readonly recorded: RecordedSlots,
    private readonly records: MoveRecords,
  ) {}

  get senderName(): string {
    return senderNameOf(this.view.myself);
  }

  get arePossible(): boolean {
    return this.unsettled.size > 0;
  }

  mayExist(key: string): boolean {
    return this.arePossible && this.unsettled.has(keySlot(key) as Slot);
  }

  isPinned(key: string): boolean {
    const { pinned } = this.recorded;
    return pinned.size > 0 && pinned.get(keySlot(key) as Slot)?.has(key) === true;
  }

  /** The pinned keys of a slot that do not exist. A cluster manager must pass them to MIGRATE like the others. */
  deletedKeysIn(slot: Slot): string[] {
    return [...(this.recorded.pinned.get(slot) ?? [])].filter((key) => this.database.get(key) === undefined);
  }

  noteUnsettled(key: string): void {
    this.unsettle(keySlot(key) as Slot);
  }

  unsettle(slot: Slot): void {
    if (this.view.migratingTo.has(slot)) this.unsettled.add(slot);
  }

  /** Forgets the slots that are not migrating any more. */
  settleClosed(): void {
    for (const slot of this.unsettled) if (!this.view.migratingTo.has(slot)) this.unsettled.delete(slot);
  }

  noteChange(key: string, isHeld: boolean): void {
    if (key === this.movedKey) {
      this.movedKey = null;
      return;
    }
    if (isHeld) this.noteUnsettled(key);
    if (this.mayExist(key) && !this.isPinned(key)) this.record('pinned', key);
  }

  /** The record precedes the DEL. A successor that had only the DEL would delete the key at the target, too. */
  noteMoved(key: string): void {
    if (this.isPinned(key)) this.record('unpinned', key);
    this.movedKey = this.database.get(key) === undefined ? null : key;
  }

  private record(kind: 'pinned' | 'unpinned', key: string): void {
    const record = pinRecord(kind, key);
    this.recorded.apply(record, false);
    this.records.write(record);
  }
}
