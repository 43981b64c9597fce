/**
 * Marks the slots of which this node has keys without owning them: partial imports, and the remains of slots that were moved away. Their
 * keys are hidden from clients, and deleted unless this node acquires the slots.
 *
 * A master records each change (slot-move-records.ts), so that a promoted replica, or the node itself after a restart, knows which keys to
 * delete.
 */
import { parseEpoch, type Epoch } from '../../failover/epoch.js';
import type { Keyspace } from '../../data/keyspace/keyspace.js';
import { HiddenImportingSlots } from '../../data/keyspace/hidden-importing-slots.js';
import type { RecordedState } from '../slots/slot-move-records.js';
import type { SlotSet } from '../view/slots.js';
import { formatRanges, parseRanges } from '../view/slot-ranges.js';

export interface ImportMark {
  /** The name of the migration. */
  readonly name: string;
  /** The id of the node that has the authoritative keys. */
  readonly owner: string;
  readonly slots: SlotSet;
  /** `left`: the slots were this node's, and their keys are being deleted. */
  readonly kind: MarkKind;
  /** The master is about to take the slots with this configuration epoch; null: it is not. */
  epoch: Epoch | null;
  isHidden: boolean;
}

export type MarkKind = 'begin' | 'left';

/**
 * - `begin name owner ranges`: keys of these slots are about to arrive.
 * - `left name owner ranges`: the slots were moved away.
 * - `taking name epoch`: the master takes the slots now. With `none` for the epoch it does not take them after all.
 * - `taken name`: it has the slots.
 * - `dropped name`: the keys are deleted.
 */
export type RecordKind = MarkKind | 'taking' | 'taken' | 'dropped';

export class UnownedSlotMarks implements RecordedState {
  private readonly marks = new Map<string, ImportMark>();

  constructor(
    private readonly keyspace: Keyspace,
    /** Called when this replica's master has acquired slots. */
    private readonly onAcquired: (mark: ImportMark, epoch: Epoch) => void,
  ) {}

  get all(): readonly ImportMark[] {
    return [...this.marks.values()];
  }

  find(name: string): ImportMark | undefined {
    return this.marks.get(name);
  }

  begin(name: string, owner: string, slots: SlotSet, kind: MarkKind): ImportMark {
    const mark: ImportMark = { name, owner, slots, kind, epoch: null, isHidden: true };
    this.marks.set(name, mark);
    this.hide();
    return mark;
  }

  remove(name: string): void {
    if (this.marks.delete(name)) this.hide();
  }

  /** Called when this node owns the mark's slots. */
  reveal(mark: ImportMark): void {
    mark.isHidden = false;
    this.hide();
  }

  clear(): void {
    this.marks.clear();
    this.hide();
  }

  /** Records in an unknown form are ignored. */
  apply(record: string, isLive: boolean): void {
    const [kind, name = '', ...rest] = record.split(' ');
    const mark = this.marks.get(name);
    if (kind === 'begin' || kind === 'left') {
      const slots = parseRanges(rest.slice(1).join(' '));
      if (slots !== null && mark === undefined) this.begin(name, rest[0], slots, kind);
    } else if (kind === 'taking' && mark !== undefined) {
      mark.epoch = parseEpoch(rest[0] ?? '');
    } else if (kind === 'taken' && mark !== undefined) {
      // Only live records count, because the AOF can date from a time when this node was in another shard.
      if (isLive && mark.epoch !== null) this.onAcquired(mark, mark.epoch);
      this.remove(name);
    } else if (kind === 'dropped') {
      this.remove(name);
    }
  }

  get records(): readonly string[] {
    return this.all.flatMap(({ name, owner, slots, epoch, kind }) => [
      `${kind} ${name} ${owner} ${formatRanges(slots)}`,
      ...(epoch === null ? [] : [`taking ${name} ${epoch}`]),
    ]);
  }

  private hide(): void {
    const slots = this.all.flatMap((mark) => (mark.isHidden ? [...mark.slots] : []));
    this.keyspace.hiddenSlots = slots.length === 0 ? null : new HiddenImportingSlots([...new Set(slots)]);
  }
}
