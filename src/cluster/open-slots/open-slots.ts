/**
 * Keeps the slots that move key by key open over failovers of both ends.
 *
 * A master records each change of its open slots (recorded-slots.ts) before the keys that follow from it. A replica only
 * remembers the records, and opens the slots when it replaces its master. When the master at the other end is replaced, the
 * slot is opened towards the successor.
 */
import type { Epoch } from '../../failover/epoch.js';
import { toNodeId } from '../../failover/identity.js';
import type { Server } from '../../server/server.js';
import type { Lineage } from '../lineage.js';
import type { MoveRecords } from '../move-records.js';
import type { NodeContext } from '../node-context.js';
import type { EndedImports } from '../rules/ended-imports.js';
import { shardMasterOf } from '../rules/shard-master.js';
import type { KnownNode } from '../view/node.js';
import type { Slot, SlotSet } from '../view/slots.js';
import { headOf, RecordedSlots, slotRecords, type OpenSlot } from './recorded-slots.js';
import { SlotTargetCopies } from './target-copies.js';

export interface OpenSlotsParts {
  readonly server: Server;
  readonly context: NodeContext;
  readonly records: MoveRecords;
  readonly endedImports: EndedImports;
  readonly lineage: Lineage;
}

export class OpenSlots {
  readonly targetCopies: SlotTargetCopies;
  private readonly recorded = new RecordedSlots((slots, ownerId, epoch) =>
    this.onGiven(slots, ownerId, epoch),
  );
  /** Slots whose state has not been recorded. */
  private readonly changed = new Set<Slot>();

  constructor(private readonly parts: OpenSlotsParts) {
    const { server, context, records } = parts;
    const { view } = context;
    this.targetCopies = new SlotTargetCopies(view, server.keyspace.databases[0], this.recorded, records);
    server.targetCopies = this.targetCopies;
    records.add(this.recorded);
    view.onMoveChange = (slot) => {
      this.changed.add(slot);
      if (!view.migratingTo.has(slot)) this.targetCopies.settle(slot);
    };
  }

  /** This node's shard is receiving keys, which it must keep even if it has no slots. */
  get isImporting(): boolean {
    const { myself, importingFrom } = this.parts.context.view;
    if (myself.isMaster) return importingFrom.size > 0;
    for (const { kind } of this.recorded.open.values()) if (kind !== 'migrating') return true;
    return false;
  }

  /** The target of a slot that this replica's master is migrating; null: there is no such slot. */
  targetOfMaster(slot: Slot): KnownNode | null {
    const state = this.recorded.open.get(slot);
    return state?.kind === 'migrating' ? this.masterOf(state.peerId) : null;
  }

  /** This node has started. A master goes on with the open slots of its nodes.conf, which may be newer than its dataset. */
  start(): void {
    const { context, endedImports } = this.parts;
    const { view } = context;
    if (!view.myself.isMaster) return;
    for (const [slot, { kind, peerId }] of this.recorded.open) {
      const source = kind === 'imported' ? this.masterOf(peerId) : null;
      if (source !== null && view.ownerOf(slot) === view.myself) endedImports.add(slot, source);
    }
    this.adoptRecords();
  }

  /** This replica replaces its master. */
  takeOver(): void {
    for (const [slot, state] of this.recorded.open) this.reopen(slot, state);
    this.adoptRecords();
    if (this.recorded.open.size > 0) this.claimRecords();
    this.record();
  }

  /** Follows the failovers of other shards, and records what has changed. Called after every event of the bus. */
  runDue(): void {
    const { view, store, log } = this.parts.context;
    if (!view.myself.isMaster) this.forgetUnmaintained();
    for (const peers of [view.migratingTo, view.importingFrom]) {
      if (peers.size === 0) continue;
      for (const peer of new Set(peers.values())) {
        const successor = shardMasterOf(view, peer);
        if (successor === peer || successor === view.myself || !successor.isMaster) continue;
        log.notice(`Node ${successor.id} takes the place of ${peer.id} in the open slots.`);
        for (const [slot, other] of peers) if (other === peer) peers.set(slot, successor);
        store.save();
      }
    }
    this.record();
  }

  /** Writes the records for all changes so far. */
  record(): void {
    const { context, records } = this.parts;
    const { changed } = this;
    if (changed.size === 0 || records.isStreamFrozen) return;
    if (context.view.myself.isMaster) {
      this.claimRecords();
      for (const record of slotRecords(changed, (slot) => this.headFor(slot))) this.write(record);
      records.send();
    }
    changed.clear();
  }

  private reopen(slot: Slot, { kind, peerId }: OpenSlot): void {
    const { context, endedImports } = this.parts;
    const { view, log } = context;
    const { myself } = view;
    const owner = view.ownerOf(slot);
    const peer = this.masterOf(peerId) ?? (kind === 'importing' ? owner : null);
    if (peer === null || peer === myself) {
      if (kind === 'migrating' && owner === myself)
        log.warning(`Slot ${slot} was migrating to the unknown node ${peerId}. Use --cluster fix.`);
    } else if (kind === 'migrating') {
      if (owner === myself) view.migratingTo.set(slot, peer);
    } else if (kind === 'importing') {
      if (owner !== myself) view.importingFrom.set(slot, peer);
    } else if (owner === myself || owner === null || owner.shardId === peer.shardId) {
      // The source's shard has outbid the former master, or the master's claim has not reached this node.
      if (view.givenAway.has(slot)) view.importingFrom.set(slot, peer);
      else view.setOwner(slot, myself);
      endedImports.add(slot, peer);
    }
  }

  /** This master goes on with a dataset that another process has written. */
  private adoptRecords(): void {
    const { migratingTo, importingFrom } = this.parts.context.view;
    const { open } = this.recorded;
    for (const slot of migratingTo.keys()) this.targetCopies.unsettle(slot);
    for (const slot of [...open.keys(), ...migratingTo.keys(), ...importingFrom.keys()]) {
      if (headOf(this.stateOf(slot)) === headOf(open.get(slot))) this.changed.delete(slot);
      else this.changed.add(slot);
    }
  }

  private claimRecords(): void {
    const { id } = this.parts.context.view.myself;
    if (this.recorded.authorId !== id) this.write(`author ${id}`);
  }

  /**
   * A successor that runs Redis does not know of the open slots, and would never record their end. A successor that knows of
   * them has named itself as the author before its first message as a master.
   */
  private forgetUnmaintained(): void {
    const { context, lineage } = this.parts;
    const { master } = context.view.myself;
    const { recorded } = this;
    if (recorded.open.size === 0 || master === null || recorded.authorId === master.id) return;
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

  private stateOf(slot: Slot): OpenSlot | undefined {
    const { context, endedImports } = this.parts;
    const target = context.view.migratingTo.get(slot);
    if (target !== undefined) return { kind: 'migrating', peerId: target.id };
    const claimant = endedImports.claimantOf(slot);
    if (claimant !== null) return { kind: 'imported', peerId: claimant.id };
    const source = context.view.importingFrom.get(slot);
    return source === undefined ? undefined : { kind: 'importing', peerId: source.id };
  }

  private headFor(slot: Slot): string {
    const { view } = this.parts.context;
    const state = this.stateOf(slot);
    const owner = view.ownerOf(slot);
    if (state !== undefined || owner === null || !view.givenAway.has(slot)) return headOf(state);
    return `given ${owner.id} ${owner.configEpoch}`;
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
