/**
 * Keys on this node whose slots belong to another one: parts of imports, and what is left of slots that were moved away. It
 * marks them for this node's replicas and log, and deletes them unless the slots become this node's.
 */
import type { KnownNode } from '../view/node.js';
import type { SlotSet } from '../view/slots.js';
import { ImportMarks, type ImportMark, type MarkKind, type RecordKind } from './import-marks.js';
import type { MigrationParts } from './migration-parts.js';
import { formatRanges } from './slot-ranges.js';

export class ForeignKeys {
  readonly marks: ImportMarks;
  /** Names of marks whose keys are being deleted. */
  private readonly dropping = new Set<string>();

  constructor(private readonly parts: MigrationParts) {
    const { server, replication, persistence, context } = parts;
    const { view, store } = context;
    this.marks = new ImportMarks(server.keyspace, (mark, epoch) => {
      const { master } = view.myself;
      if (master === null) return;
      // The bus brings the same claim. But this replica may have to replace its master before that.
      if (epoch > master.configEpoch) master.configEpoch = epoch;
      view.ledger.observe(epoch);
      this.transfer(mark, master);
      store.save();
    });
    replication.onImportRecord = (text) => this.marks.apply(text);
    replication.datasetListeners.push((event) => {
      if (event === 'given-up') this.marks.clear();
    });
    persistence.snapshots.openImports = () => this.marks.records.join('\n');
    persistence.snapshots.beginListeners.push(() => this.repeatRecords());
  }

  /** Deletes the keys of migrations that ended with the former process, when this node has started. */
  settleLoaded(): void {
    const { server } = this.parts;
    this.marks.takeLoaded();
    if (this.marks.all.length === 0) return;
    server.platform.timers.after(0, () => {
      if (server.role !== 'master') return;
      server.beginTurn();
      this.dropAll();
      server.scheduleTurnEnd();
    });
  }

  /**
   * This replica replaces its master. Slots that the master was taking are claimed, too. The keys of other imports are
   * deleted.
   */
  takeOver(): void {
    const { view } = this.parts.context;
    for (const mark of this.marks.all) if (mark.epoch !== null) this.transfer(mark, view.myself);
    this.dropAll();
  }

  /** Gives the target those slots of an import that still belong to its source. */
  private transfer({ slots, owner }: ImportMark, target: KnownNode): void {
    const { view } = this.parts.context;
    for (const [source, share] of view.byOwner(slots))
      if (source?.id === owner) view.setOwnerOfAll(share, target);
  }

  /** Keys of these slots are about to arrive, or the slots were moved away. */
  mark(kind: MarkKind, name: string, ownerId: string, slots: SlotSet): ImportMark {
    const mark = this.marks.begin(name, ownerId, slots, kind);
    this.record(kind, name, `${ownerId} ${formatRanges(slots)}`);
    return mark;
  }

  /** The marked slots are this node's, and that is on its disk. */
  unmark({ name }: ImportMark): void {
    this.marks.remove(name);
    this.record('taken', name);
    this.parts.server.dispatcher.endUnit(true);
  }

  /** Writes a record for the replicas and for the log. */
  record(kind: RecordKind, name: string, rest = ''): void {
    const text = rest === '' ? `${kind} ${name}` : `${kind} ${name} ${rest}`;
    this.parts.server.propagation.add(0, ['REPLCONF', 'SLOT-IMPORT', text]);
  }

  /** Deletes the keys of a mark, except for slots that are this node's. They stay hidden until then. */
  drop(mark: ImportMark): void {
    const { context, server } = this.parts;
    const { view } = context;
    mark.epoch = null;
    this.dropping.add(mark.name);
    const isForeign = [...mark.slots].filter(
      (slot) => view.ownerOf(slot) !== view.myself && !view.importingFrom.has(slot),
    );
    server.slotDeletion.begin(isForeign);
    this.finishDropped();
  }

  /** Removes the marks whose keys are gone. */
  finishDropped(): void {
    const { server } = this.parts;
    if (this.dropping.size === 0) return;
    for (const name of [...this.dropping]) {
      if (this.hasKeysToDelete(name)) continue;
      this.dropping.delete(name);
      this.marks.remove(name);
      if (server.role === 'master') this.record('dropped', name);
    }
    server.dispatcher.endUnit(true);
  }

  private hasKeysToDelete(name: string): boolean {
    const { slotDeletion } = this.parts.server;
    for (const slot of this.marks.find(name)?.slots ?? []) if (slotDeletion.isPending(slot)) return true;
    return false;
  }

  private dropAll(): void {
    for (const mark of this.marks.all) this.drop(mark);
  }

  /** A snapshot for replicas or for a log has begun. The stream and the log after it must contain the marks. */
  private repeatRecords(): void {
    const { server } = this.parts;
    if (this.marks.all.length === 0 || server.role !== 'master') return;
    server.platform.timers.endOfTurn(() => {
      if (server.role !== 'master') return;
      server.beginTurn();
      for (const record of this.marks.records) server.propagation.add(0, ['REPLCONF', 'SLOT-IMPORT', record]);
      server.dispatcher.endUnit(true);
      server.scheduleTurnEnd();
    });
  }
}
