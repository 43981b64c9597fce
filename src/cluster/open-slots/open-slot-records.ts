/**
 * The open slots of a shard as its master has recorded them. Pure. The records:
 *
 * - `author id`: this master writes the following records.
 * - `migrating target ranges`, `importing source ranges`: the slots are open.
 * - `imported source ranges`: the master takes the slots, and the source's shard may still claim them.
 * - `closed ranges`: the slots are not open.
 * - `given owner epoch ranges`: the same, and the slots belong to another shard.
 * - `unsettled slot targets`: these nodes may have copies, also when the slot is closed. Without targets the slot is settled.
 * - `pinned key`, `unpinned key`: see duplicate-key-tracker.ts. The key is in hexadecimal.
 */
import { parseEpoch, type Epoch } from '../../failover/epoch.js';
import { BytesSet } from '../../base/resp/bytes-map.js';
import { keySlot } from '../../base/resp/key-slot.js';
import type { RecordedState } from '../slots/slot-move-records.js';
import { formatRanges, parseRanges } from '../view/slot-ranges.js';
import { isSlot, SlotSet, type Slot } from '../view/slots.js';

/** Slots in the same state with the same peer. */
export interface OpenSlotGroup {
  readonly kind: 'migrating' | 'importing' | 'imported';
  readonly peerId: string;
  readonly slots: SlotSet;
}

export class OpenSlotRecords implements RecordedState {
  /** No slot is in two groups, and no group is empty. */
  groups: readonly OpenSlotGroup[] = [];
  /** The keys that stay pinned to this node in migrating or unsettled slots (duplicate-key-tracker.ts). */
  readonly pinned = new Map<Slot, BytesSet>();
  /** For each unsettled slot, the ids of the targets that may hold stale copies of its keys. */
  readonly unsettled = new Map<Slot, readonly string[]>();
  authorId = '';

  /** @param onGiven the master of this replica has given slots away */
  constructor(private readonly onGiven: (slots: SlotSet, ownerId: string, epoch: Epoch) => void) {}

  apply(record: string, isLive: boolean): void {
    const [kind, ...fields] = record.split(' ');
    const [first = '', second = ''] = fields;
    const slotsFrom = (index: number): SlotSet => parseRanges(fields.slice(index).join(' ')) ?? new SlotSet();
    switch (kind) {
      case 'author':
        if (first !== this.authorId) this.forgetUnsettled();
        this.authorId = first;
        return;
      case 'unsettled':
        this.setUnsettled(Number(first), fields.slice(1));
        return;
      case 'migrating':
      case 'importing':
      case 'imported':
        this.open({ kind, peerId: first, slots: slotsFrom(1) });
        return;
      case 'closed':
        this.close(slotsFrom(0));
        return;
      case 'given': {
        const [slots, epoch] = [slotsFrom(2), parseEpoch(second)];
        this.close(slots);
        if (isLive && epoch !== null) this.onGiven(slots, first, epoch);
        return;
      }
      case 'pinned':
      case 'unpinned':
        this.setPinned(Buffer.from(first, 'hex').toString('latin1'), kind === 'pinned');
    }
  }

  get isEmpty(): boolean {
    return this.groups.length === 0 && this.unsettled.size === 0;
  }

  get records(): readonly string[] {
    return this.isEmpty
      ? []
      : [`author ${this.authorId}`, ...this.groups.map(groupRecord), ...this.copyRecords];
  }

  /** The records of the unsettled slots and the pinned keys. */
  get copyRecords(): readonly string[] {
    const pins = [...this.pinned.values()].flatMap((keys) =>
      [...keys].map((key) => pinRecord('pinned', key)),
    );
    return [...[...this.unsettled].map(([slot, ids]) => unsettledRecord(slot, ids)), ...pins];
  }

  clear(): void {
    this.groups = [];
    this.pinned.clear();
    this.unsettled.clear();
    this.authorId = '';
  }

  /** A new author that maintains these records writes them again. An outdated pin would delete a key that has moved. */
  private forgetUnsettled(): void {
    for (const slot of this.unsettled.keys())
      if (!this.groups.some(({ slots }) => slots.has(slot))) this.pinned.delete(slot);
    this.unsettled.clear();
  }

  private open(group: OpenSlotGroup): void {
    const { kind, peerId, slots } = group;
    // A slot that only gets another target keeps its pinned keys.
    if (kind === 'migrating') this.remove(slots);
    else this.close(slots);
    const same = this.groups.find((other) => other.kind === kind && other.peerId === peerId);
    if (same !== undefined) same.slots.addAll(slots);
    else if (slots.size > 0) this.groups = [...this.groups, group];
  }

  private close(slots: SlotSet): void {
    this.remove(slots);
    for (const slot of this.pinned.keys())
      if (slots.has(slot) && !this.unsettled.has(slot)) this.pinned.delete(slot);
  }

  private remove(slots: SlotSet): void {
    for (const group of this.groups) group.slots.deleteAll(slots);
    this.groups = this.groups.filter((group) => group.slots.size > 0);
  }

  private setUnsettled(slot: number, targetIds: readonly string[]): void {
    if (!isSlot(slot)) return;
    if (targetIds.length > 0) this.unsettled.set(slot, targetIds);
    else this.unsettled.delete(slot);
  }

  private setPinned(key: string, isPinned: boolean): void {
    const slot = keySlot(key) as Slot;
    const keys = this.pinned.get(slot) ?? new BytesSet();
    if (isPinned) keys.add(key);
    else keys.delete(key);
    if (keys.size > 0) this.pinned.set(slot, keys);
    else this.pinned.delete(slot);
  }
}

export function groupRecord({ kind, peerId, slots }: OpenSlotGroup): string {
  return `${kind} ${peerId} ${formatRanges(slots)}`;
}

export function unsettledRecord(slot: Slot, targetIds: readonly string[]): string {
  return ['unsettled', slot, ...targetIds].join(' ');
}

export function pinRecord(kind: 'pinned' | 'unpinned', key: string): string {
  return `${kind} ${Buffer.from(key, 'latin1').toString('hex')}`;
}
