/**
 * Keeps open slots (MIGRATING or IMPORTING) open across failovers at either end of a key-by-key move.
 *
 * A master records each change of its open slots (open-slot-records.ts) before the writes that depend on it. A replica only stores the
 * records, and opens the slots when it is promoted. When the master at the other end is replaced, the slot is pointed at its successor.
 */
import type { Epoch } from '../../failover/epoch.js';
import { toNodeId } from '../../failover/node-ids.js';
import type { SlotIndex } from '../../data/keyspace/slot-index.js';
import type { Server } from '../../engine/server/server.js';
import type { DatasetLineage } from '../elections/dataset-lineage.js';
import { describeNode } from '../events/failover-event-publisher.js';
import type { SlotMoveRecords } from '../slots/slot-move-records.js';
import type { NodeContext } from '../node-context.js';
import type { CompletedSlotImports } from '../rules/completed-slot-imports.js';
import { shardMasterOf } from '../rules/shard-master.js';
import type { KnownNode } from '../view/node.js';
import { formatRanges } from '../view/slot-ranges.js';
import { SlotSet, type Slot } from '../view/slots.js';
import { groupRecord, OpenSlotRecords, type OpenSlotGroup } from './open-slot-records.js';
import { DuplicateKeyTracker } from './duplicate-key-tracker.js';
import { ImportingStateRestorer } from './importing-state-restorer.js';
import type { CommittedSlots } from '../shard-elections/committed-slots.js';

export interface OpenSlotsDependencies {
  readonly server: Server;
  readonly context: NodeContext;
  readonly records: SlotMoveRecords;
  readonly committedSlots: CommittedSlots;
  readonly completedImports: CompletedSlotImports;
  readonly lineage: DatasetLineage;
  readonly slotIndex: SlotIndex;
}

export class OpenSlots {
  readonly targetCopies: DuplicateKeyTracker;
  private readonly importRestorer: ImportingStateRestorer;
  private readonly recorded = new OpenSlotRecords((slots, ownerId, epoch) =>
    this.onGiven(slots, ownerId, epoch),
  );

  constructor(private readonly dependencies: OpenSlotsDependencies) {
    const { server, context, records } = dependencies;
    this.targetCopies = new DuplicateKeyTracker(dependencies, this.recorded, () => this.record());
    this.importRestorer = new ImportingStateRestorer(server, context);
    records.add(this.recorded);
  }

  /** This node's shard is receiving keys, which it must keep even if it has no slots. */
  get isImporting(): boolean {
    const { myself, importingFrom } = this.dependencies.context.view;
    if (myself.isMaster) return importingFrom.size > 0;
    return this.recorded.groups.some(({ kind }) => kind !== 'migrating');
  }

  /** The nodes that may still claim slots which this node has imported from their shards. */
  get formerSources(): CompletedSlotImports['claimants'] {
    return this.dependencies.completedImports.claimants;
  }

  /** The target of a slot that this replica's master is migrating; null: there is no such slot. */
  targetOfMaster(slot: Slot): KnownNode | null {
    for (const { kind, peerId, slots } of this.recorded.groups) {
      if (kind === 'migrating' && slots.has(slot)) return this.masterOf(peerId);
    }
    return null;
  }

  /** Called at startup. A master resumes the open slots in its nodes.conf, which may be newer than its dataset. */
  start(): void {
    const { context, completedImports } = this.dependencies;
    const { view } = context;
    if (!view.myself.isMaster) return;
    this.acquireImported();
    for (const { kind, peerId, slots } of this.recorded.groups) {
      const source = kind === 'imported' ? this.masterOf(peerId) : null;
      if (source !== null) completedImports.add(slots.intersection(view.myself.slots), source);
    }
    if (context.values.appendonly) this.reopenFromAof();
    this.adoptRecords();
  }

  /** Opens the recorded slots when this replica is promoted. */
  takeOver(): void {
    this.acquireImported();
    for (const group of this.recorded.groups) {
      for (const [owner, slots] of this.dependencies.context.view.byOwner(group.slots))
        this.reopen({ ...group, slots }, owner);
    }
    this.adoptRecords();
    if (!this.recorded.isEmpty) this.recordAuthor();
    this.record();
  }

  /** Follows the failovers of other shards, and records what has changed. Called after every event of the bus. Returns the next deadline. */
  runDue(nowMs: number): number {
    const { view, store, log } = this.dependencies.context;
    if (!view.myself.isMaster) this.forgetUnmaintained();
    for (const peers of [view.migratingTo, view.importingFrom]) {
      if (peers.size === 0) continue;
      for (const peer of new Set(peers.values())) {
        const successor = shardMasterOf(view, peer);
        if (successor === peer || successor === view.myself || !successor.isMaster) continue;
        log.notice(`Node ${successor.id} replaces ${peer.id} in the open slots.`);
        for (const [slot, other] of peers) {
          if (other !== peer) continue;
          peers.set(slot, successor);
          if (peers === view.migratingTo) this.importRestorer.slots.add(slot);
        }
        store.save();
      }
    }
    this.record();
    return this.importRestorer.runDue(nowMs);
  }

  close(): void {
    this.importRestorer.close();
  }

  /**
   * Handles slots that another shard has taken from this master. Those that still have keys here stay open as imports, because nothing
   * shows that the new owner has the keys.
   */
  keepUnmovedKeys(slots: SlotSet, owner: KnownNode): void {
    const { context, slotIndex } = this.dependencies;
    const { view, log, store } = context;
    for (const slot of slots) view.migratingTo.delete(slot);
    const occupied = SlotSet.of([...slots].filter((slot) => slotIndex.countIn(slot) > 0));
    if (occupied.size === 0) return;
    for (const slot of occupied) view.importingFrom.set(slot, owner);
    store.save();
    log.warning(
      `Slots ${formatRanges(occupied)} were assigned to node ${describeNode(owner)}, but this node still has keys of them. ` +
        'Keeping the keys, in importing state. To move them, use --cluster fix.',
    );
  }

  /** Writes the records for all changes so far. */
  record(): void {
    const { context, records } = this.dependencies;
    const { view } = context;
    const { changedMoves } = view;
    // Record ownership first, because a successor that sees a slot closed must also see who owns it.
    this.dependencies.committedSlots.record();
    if (!view.myself.isMaster) this.targetCopies.forget();
    if (records.isStreamFrozen || (changedMoves.size === 0 && !this.targetCopies.hasChanges)) return;
    if (view.myself.isMaster) {
      this.recordAuthor();
      this.targetCopies.recordChanges();
      for (const record of this.recordsFor(changedMoves)) this.write(record);
      records.send();
    }
    changedMoves.clear();
  }

  /**
   * Acquires the slots recorded as imported. With shard elections that record alone ends an import, because it is all that the reply to
   * CLUSTER SETSLOT waited for.
   */
  private acquireImported(): void {
    const { view } = this.dependencies.context;
    if (!view.usesShardElections) return;
    for (const { slots } of this.recorded.groups.filter(({ kind }) => kind === 'imported')) {
      for (const slot of slots) view.importingFrom.delete(slot);
      view.setOwnerOfAll(slots, view.myself);
    }
    this.dependencies.committedSlots.record();
  }

  /**
   * Reopens slots that are open in the AOF but not in nodes.conf. The AOF can be newer, because clients are redirected to the target before
   * nodes.conf is written, and a source that forgot the move would report their keys there as missing. A snapshot may be too old to be
   * trusted for this.
   */
  private reopenFromAof(): void {
    const { view, store } = this.dependencies.context;
    for (const group of this.recorded.groups.filter(({ kind }) => kind !== 'imported')) {
      const unsaved = group.slots.difference(view.givenAway);
      for (const saved of this.groupsOf(group.slots)) unsaved.deleteAll(saved.slots);
      for (const [owner, slots] of view.byOwner(unsaved)) this.reopen({ ...group, slots }, owner);
      if (unsaved.size > 0) store.save();
    }
  }

  /** @param owner the owner of all slots of the group */
  private reopen({ kind, peerId, slots }: OpenSlotGroup, owner: KnownNode | null): void {
    const { context, completedImports } = this.dependencies;
    const { view, log } = context;
    const { myself } = view;
    const peer = this.masterOf(peerId) ?? (kind === 'importing' ? owner : null);
    if (peer === null || peer === myself) {
      if (kind === 'migrating' && owner === myself)
        log.warning(
          `Slots ${formatRanges(slots)} were migrating to the unknown node ${peerId}. Use --cluster fix.`,
        );
    } else if (kind === 'migrating') {
      if (owner !== myself) return;
      for (const slot of slots) view.migratingTo.set(slot, peer);
      this.importRestorer.slots.addAll(slots);
    } else if (kind === 'importing') {
      if (owner !== myself) for (const slot of slots) view.importingFrom.set(slot, peer);
    } else if (owner === myself || owner === null || owner.shardId === peer.shardId) {
      // The source's shard has outbid the former master for some slots. For the rest, the former master's claim has not reached this node
      // yet.
      const outbid = slots.intersection(view.givenAway);
      for (const slot of outbid) view.importingFrom.set(slot, peer);
      view.setOwnerOfAll(slots.difference(outbid), myself);
      completedImports.add(slots, peer);
    }
  }

  /**
   * Called when this master inherits a dataset that another process has written. Only the slots whose state differs from the records need
   * new ones.
   */
  private adoptRecords(): void {
    const { changedMoves } = this.dependencies.context.view;
    this.targetCopies.adopt();
    const [recorded, present] = [this.recorded.groups, this.groupsOf(SlotSet.all())];
    for (const { slots } of [...recorded, ...present]) changedMoves.addAll(slots);
    for (const { kind, peerId, slots } of present) {
      const same = recorded.find((other) => other.kind === kind && other.peerId === peerId);
      if (same !== undefined) changedMoves.deleteAll(slots.intersection(same.slots));
    }
  }

  /**
   * Records this master as the author of the records. That is repeated whenever no slot is open, because a snapshot without open slots
   * names no author.
   */
  private recordAuthor(): void {
    const { id } = this.dependencies.context.view.myself;
    if (this.recorded.authorId === id && !this.recorded.isEmpty) return;
    for (const record of [`author ${id}`, ...this.recorded.copyRecords]) this.write(record);
  }

  /**
   * Drops the records if the new master does not maintain them: a Redis successor would never record that the slots have closed. A Vedette
   * successor names itself as the author before its first message as a master.
   */
  private forgetUnmaintained(): void {
    const { context, lineage } = this.dependencies;
    const { master } = context.view.myself;
    const { recorded } = this;
    if (recorded.isEmpty || master === null || recorded.authorId === master.id) return;
    const hasSpokenAsMaster =
      master.isMaster && master.lastReplicaReport === null && master.replicationOffset > 0;
    if (hasSpokenAsMaster && lineage.isSynchronized && lineage.offset >= master.replicationOffset)
      recorded.clear();
  }

  /** Applies the master's record that it has given slots away. The bus reports the same, but this replica may be promoted before that. */
  private onGiven(slots: SlotSet, ownerId: string, epoch: Epoch): void {
    const { view, store } = this.dependencies.context;
    const { master } = view.myself;
    const owner = view.find(toNodeId(ownerId));
    if (master === null || owner === undefined || owner.shardId === master.shardId) return;
    if (owner.isMaster && epoch > owner.configEpoch) owner.configEpoch = epoch;
    view.ledger.observe(epoch);
    view.setOwnerOfAll(slots.intersection(master.slots), shardMasterOf(view, owner));
    store.save('later');
  }

  private groupsOf(slots: SlotSet): OpenSlotGroup[] {
    const { context, completedImports } = this.dependencies;
    const { migratingTo, importingFrom } = context.view;
    const rest = slots.copy();
    const groups: OpenSlotGroup[] = [];
    const collect = (kind: OpenSlotGroup['kind'], byPeer: ReadonlyMap<KnownNode, SlotSet>): void => {
      for (const [peer, candidates] of byPeer) {
        const share = candidates.intersection(rest);
        rest.deleteAll(share);
        if (share.size > 0) groups.push({ kind, peerId: peer.id, slots: share });
      }
    };
    collect('migrating', migratingTo.byPeer(rest));
    collect('imported', completedImports.claimants);
    collect('importing', importingFrom.byPeer(rest));
    return groups;
  }

  private recordsFor(slots: SlotSet): string[] {
    const { view } = this.dependencies.context;
    const groups = this.groupsOf(slots);
    const records = groups.map(groupRecord);
    const closed = slots.copy();
    for (const group of groups) closed.deleteAll(group.slots);
    for (const [owner, given] of view.byOwner(closed.intersection(view.givenAway))) {
      if (owner === null) continue;
      records.push(`given ${owner.id} ${owner.configEpoch} ${formatRanges(given)}`);
      closed.deleteAll(given);
    }
    return closed.size === 0 ? records : [...records, `closed ${formatRanges(closed)}`];
  }

  private write(record: string): void {
    this.recorded.apply(record, false);
    this.dependencies.records.write(record);
  }

  private masterOf(id: string): KnownNode | null {
    const { view } = this.dependencies.context;
    const node = view.find(toNodeId(id));
    return node === undefined ? null : shardMasterOf(view, node);
  }
}
