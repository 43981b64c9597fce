/**
 * The open slots of a shard as its master has recorded them. Pure. The records:
 *
 * - `author id`: this master writes the following records.
 * - `migrating target ranges`, `importing source ranges`: the slots are open.
 * - `imported source ranges`: the master takes the slots, and the source's shard may still claim them.
 * - `closed ranges`: the slots are not open.
 * - `given owner epoch ranges`: the same, and the slots belong to another shard.
 * - `pinned key`, `unpinned key`: see target-copies.ts. The key is in hexadecimal.
 */
import { parseEpoch, type Epoch } from '../../failover/epoch.js';
import { keySlot } from '../../keyspace/key-slot.js';
import type { RecordedState } from '../move-records.js';
import { formatRanges, parseRanges } from '../view/slot-ranges.js';
import { SlotSet, type Slot } from '../view/slots.js';

export interface OpenSlot {
  readonly kind: 'migrating' | 'importing' | 'imported';
  readonly peerId: string;
}

export class RecordedSlots implements RecordedState {
  readonly open = new Map<Slot, OpenSlot>();
  /** The pinned keys of migrating slots. */
  readonly pinned = new Map<Slot, Set<string>>();
  authorId = '';

  /** @param onGiven the master of this replica has given slots away */
  constructor(private readonly onGiven: (slots: SlotSet, ownerId: string, epoch: Epoch) => void) {}

  apply(record: string, isLive: boolean): void {
    const [kind, ...words] = record.split(' ');
    const [first = '', second = ''] = words;
    const slotsFrom = (index: number): SlotSet => parseRanges(words.slice(index).join(' ')) ?? new SlotSet();
    switch (kind) {
      case 'author':
        this.authorId = first;
        return;
      case 'migrating':
      case 'importing':
      case 'imported':
        this.set(slotsFrom(1), { kind, peerId: first });
        return;
      case 'closed':
        this.set(slotsFrom(0), null);
        return;
      case 'given': {
        const [slots, epoch] = [slotsFrom(2), parseEpoch(second)];
        this.set(slots, null);
        if (isLive && epoch !== null) this.onGiven(slots, first, epoch);
        return;
      }
      case 'pinned':
      case 'unpinned':
        this.setPinned(Buffer.from(first, 'hex').toString('latin1'), kind === 'pinned');
    }
  }

  get records(): readonly string[] {
    if (this.open.size === 0) return [];
    const states = slotRecords(this.open.keys(), (slot) => headOf(this.open.get(slot)));
    const pins = [...this.pinned.values()].flatMap((keys) =>
      [...keys].map((key) => pinRecord('pinned', key)),
    );
    return [`author ${this.authorId}`, ...states, ...pins];
  }

  clear(): void {
    this.open.clear();
    this.pinned.clear();
    this.authorId = '';
  }

  private set(slots: SlotSet, state: OpenSlot | null): void {
    for (const slot of slots) {
      if (state === null) this.open.delete(slot);
      else this.open.set(slot, state);
      if (state?.kind !== 'migrating') this.pinned.delete(slot);
    }
  }

  private setPinned(key: string, isPinned: boolean): void {
    const slot = keySlot(key) as Slot;
    const keys = this.pinned.get(slot) ?? new Set();
    if (isPinned) keys.add(key);
    else keys.delete(key);
    if (keys.size > 0) this.pinned.set(slot, keys);
    else this.pinned.delete(slot);
  }
}

/** The words of a record before its ranges. */
export function headOf(state: OpenSlot | undefined): string {
  return state === undefined ? 'closed' : `${state.kind} ${state.peerId}`;
}

/** One record for all slots with the same head. */
export function slotRecords(slots: Iterable<Slot>, head: (slot: Slot) => string): string[] {
  const byHead = new Map<string, SlotSet>();
  for (const slot of slots) {
    const text = head(slot);
    const same = byHead.get(text) ?? new SlotSet();
    same.add(slot);
    byHead.set(text, same);
  }
  return [...byHead].map(([text, same]) => `${text} ${formatRanges(same)}`);
}

export function pinRecord(kind: 'pinned' | 'unpinned', key: string): string {
  return `${kind} ${Buffer.from(key, 'latin1').toString('hex')}`;
}
