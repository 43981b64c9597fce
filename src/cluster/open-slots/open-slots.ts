/**
 * Keeps the slots that move key by key open over failovers of both ends.
 *
 * A master records each change of its open slots (recorded-slots.ts) before the keys that follow from it. A replica only
 * remembers the records, and opens the slots when it replaces its master. When the master at the other end is replaced, the
 * slot is opened towards the successor.
 */
import type { Epoch } from '../../failover/epoch.js';
import { toNodeId } from '../../failover/identity.js';
import type { SlotIndex } from '../../data/keyspace/slot-index.js';
import type { Server } from '../../engine/server/server.js';
import type { Lineage } from '../lineage.js';
import type { MoveRecords } from '../move-records.js';
import type { NodeContext } from '../node-context.js';
import type { EndedImports } from '../rules/ended-imports.js';
import { shardMasterOf } from '../rules/shard-master.js';
import type { KnownNode } from '../view/node.js';
import { formatRanges } from '../view/slot-ranges.js';
import { SlotSet, type Slot } from '../view/slots.js';
import { groupRecord, RecordedSlots, type OpenSlotGroup } from './recorded-slots.js';
import { SlotTargetCopies } from './target-copies.js';
import { TargetReminders } from './target-reminders.js';
import type { CommittedSlots } from '../shard-elections/committed-slots.js';

export interface OpenSlotsParts {
  readonly server: Server;
  readonly context: NodeContext;
  readonly records: MoveRecords;
  readonly committedSlots: CommittedSlots;
  readonly endedImports: EndedImports;
  readonly lineage: Lineage;
  readonly slotIndex: SlotIndex;
}

export class OpenSlots {
  readonly targetCopies: SlotTargetCopies;
  private readonly reminders: TargetReminders;
  private readonly recorded = new RecordedSlots((slots, ownerId, epoch) =>
    this.onGiven(slots, ownerId, epoch),
  );

  constructor(private readonly parts: OpenSlotsParts) {
    const { server, context, records } = parts;
    this.targetCopies = new SlotTargetCopies(parts, this.recorded, () => this.record());
    server.targetCopies = this.targetCopies;
    this.reminders = new TargetReminders(server, context);
    records.add(this.recorded);
  }

  /** This node's shard is receiving keys, which it must keep even if it has no slots. */
  get isImporting(): boolean {
    const { myself, importingFrom } = this.parts.context.view;
    if (myself.isMaster) return importingFrom.size > 0;
    return this.recorded.groups.some(({ kind }) => kind !== 'migrating');
  }

  /** The nodes that may still claim slots which this one has taken from their shards. */
  get formerSources(): EndedImports['claimants'] {
    return this.parts.endedImports.claimants;
  }

  /** The target of a slot that this replica's master is migrating; null: there is no such slot. */
  targetOfMaster(slot: Slot): KnownNode | null {
    for (const { kind, peerId, slots } of this.recorded.groups) {
      if (kind === 'migrating' && slots.has(slot)) return this.masterOf(peerId);
    }
    return null;
  }

  /** This node has started. A master goes on with the open slots of its nodes.conf, which may be newer than its dataset. */
  start(): void {
    const { context, endedImports } = this.parts;
    const { view } = context;
    if (!view.myself.isMaster) return;
    this.takeImported();
    for (const { kind, peerId, slots } of this.recorded.groups) {
      const source = kind === 'imported' ? this.masterOf(peerId) : null;
      if (source !== null) endedImports.add(slots.intersection(view.myself.slots), source);
    }
    if (context.values.appendonly) this.reopenLogged();
    this.adoptRecords();
  }

  /** This replica replaces its master. */
  takeOver(): void {
    this.takeImported();
    for (const group of this.recorded.groups) {
      for (const [owner, slots] of this.parts.context.view.byOwner(group.slots))
        this.reopen({ ...group, slots }, owner);
    }
    this.adoptRecords();
    if (!this.recorded.isEmpty) this.claimRecords();
    this.record();
  }

  /** Follows the failovers of other shards, and records what has changed. Called after every event of the bus. Returns the next deadline. */
  runDue(nowMs: number): number {
    const { view, store, log } = this.parts.context;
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
          if (peers === view.migratingTo) this.reminders.slots.add(slot);
        }
        store.save();
      }
    }
    this.record();
    return this.reminders.runDue(nowMs);
  }

  close(): void {
    this.reminders.close();
  }

  /** Writes the records for all changes so far. */
  record(): void {
    const { context, records } = this.parts;
    const { view } = context;
    const { changedMoves } = view;
    // A successor that sees a slot closed must also see who has it.
    this.parts.committedSlots.record();
    if (!view.myself.isMaster) this.targetCopies.forget();
    if (records.isStreamFrozen || (changedMoves.size === 0 && !this.targetCopies.hasChanges)) return;
    if (view.myself.isMaster) {
      this.claimRecords();
      this.targetCopies.recordChanges();
      for (const record of this.recordsFor(changedMoves)) this.write(record);
      records.send();
    }
    changedMoves.clear();
  }

  /** With shard elections the record alone ends an import, because the reply to CLUSTER SETSLOT has waited only for that. */
  private takeImported(): void {
    const { view } = this.parts.context;
    if (!view.electsInShard) return;
    for (const { slots } of this.recorded.groups.filter(({ kind }) => kind === 'imported')) {
      for (const slot of slots) view.importingFrom.delete(slot);
      view.setOwnerOfAll(slots, view.myself);
    }
    this.parts.committedSlots.record();
  }

  /**
   * The log can also be newer than nodes.conf, because clients are sent to the target before that file is written. A source that
   * forgot the move would deny the keys that they have written there. A snapshot may be far too old to be trusted so.
   */
  private reopenLogged(): void {
    const { view, store } = this.parts.context;
    for (const group of this.recorded.groups.filter(({ kind }) => kind !== 'imported')) {
      const unsaved = group.slots.difference(view.givenAway);
      for (const saved of this.groupsOf(group.slots)) unsaved.deleteAll(saved.slots);
      for (const [owner, slots] of view.byOwner(unsaved)) this.reopen({ ...group, slots }, owner);
      if (unsaved.size > 0) store.save();
    }
  }

  /** @param owner the owner of all slots of the group */
  private reopen({ kind, peerId, slots }: OpenSlotGroup, owner: KnownNode | null): void {
    const { context, endedImports } = this.parts;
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
      this.reminders.slots.addAll(slots);
    } else if (kind === 'importing') {
      if (owner !== myself) for (const slot of slots) view.importingFrom.set(slot, peer);
    } else if (owner === myself || owner === null || owner.shardId === peer.shardId) {
      // The source's shard has outbid the former master for some slots. For the others its claim has not reached this node.
      const outbid = slots.intersection(view.givenAway);
      for (const slot of outbid) view.importingFrom.set(slot, peer);
      view.setOwnerOfAll(slots.difference(outbid), myself);
      endedImports.add(slots, peer);
    }
  }

  /** This master goes on with a dataset that another process has written. Only the differences need records. */
  private adoptRecords(): void {
    const { changedMoves } = this.parts.context.view;
    this.targetCopies.adopt();
    const [recorded, present] = [this.recorded.groups, this.groupsOf(SlotSet.all())];
    for (const { slots } of [...recorded, ...present]) changedMoves.addAll(slots);
    for (const { kind, peerId, slots } of present) {
      const same = recorded.find((other) => other.kind === kind && other.peerId === peerId);
      if (same !== undefined) changedMoves.deleteAll(slots.intersection(same.slots));
    }
  }

  /** A snapshot without open slots names no author, so a replica that has loaded one must be told again. */
  private claimRecords(): void {
    const { id } = this.parts.context.view.myself;
    if (this.recorded.authorId === id && !this.recorded.isEmpty) return;
    for (const record of [`author ${id}`, ...this.recorded.copyRecords]) this.write(record);
  }

  /**
   * A successor that runs Redis does not know of the open slots, and would never record their end. A successor that knows of
   * them has named itself as the author before its first message as a master.
   */
  private forgetUnmaintained(): void {
    const { context, lineage } = this.parts;
    const { master } = context.view.myself;
    const { recorded } = this;
    if (recorded.isEmpty || master === null || recorded.authorId === master.id) return;
    const hasSpokenAsMaster =
      master.isMaster && master.lastReplicaReport === null && master.replicationOffset > 0;
    if (hasSpokenAsMaster && lineage.isSynchronised && lineage.offset >= master.replicationOffset)
      recorded.clear();
  }

  /** The bus brings the same news. But this replica may have to replace its master before that. */
  private onGiven(slots: SlotSet, ownerId: string, epoch: Epoch): void {
    const { view, store } = this.parts.context;
    const { master } = view.myself;
    const owner = view.find(toNodeId(ownerId));
    if (master === null || owner === undefined || owner.shardId === master.shardId) return;
    if (owner.isMaster && epoch > owner.configEpoch) owner.configEpoch = epoch;
    view.ledger.observe(epoch);
    view.setOwnerOfAll(slots.intersection(master.slots), shardMasterOf(view, owner));
    store.save('later');
  }

  /** The present states of those of the slots that are open. */
  private groupsOf(slots: SlotSet): OpenSlotGroup[] {
    const { context, endedImports } = this.parts;
    const { migratingTo, importingFrom } = context.view;
    const rest = slots.copy();
    const groups: OpenSlotGroup[] = [];
    const take = (kind: OpenSlotGroup['kind'], byPeer: ReadonlyMap<KnownNode, SlotSet>): void => {
      for (const [peer, candidates] of byPeer) {
        const share = candidates.intersection(rest);
        rest.deleteAll(share);
        if (share.size > 0) groups.push({ kind, peerId: peer.id, slots: share });
      }
    };
    take('migrating', migratingTo.byPeer(rest));
    take('imported', endedImports.claimants);
    take('importing', importingFrom.byPeer(rest));
    return groups;
  }

  private recordsFor(slots: SlotSet): string[] {
    const { view } = this.parts.context;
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
    this.parts.records.write(record);
  }

  private masterOf(id: string): KnownNode | null {
    const { view } = this.parts.context;
    const node = view.find(toNodeId(id));
    return node === undefined ? null : shardMasterOf(view, node);
  }
}
