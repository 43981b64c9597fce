/** Carries out the actions that the CLUSTER commands request: changes to slots, roles and members, and queries. */
import type { Payload } from '../base/resp/pubsub-payload.js';
import { toNodeId } from '../failover/node-ids.js';
import type { Epoch } from '../failover/epoch.js';
import type { FailoverHistory } from '../failover/failover-history.js';
import { VoteLedger } from '../failover/voting/vote-ledger.js';
import type { DurableGroup } from '../replication/group/durable-group.js';
import type { Server } from '../engine/server/server.js';
import type { Bus } from './bus/bus.js';
import type { FailoverCandidate } from './elections/failover-candidate.js';
import type { ClusterActions, LinkReport, MessageCounts } from './cluster-actions.js';
import type { ElectionAttempt } from './elections/election-attempt.js';
import { describeNode } from './events/failover-event-publisher.js';
import type { FailureDetector } from './failure-detection/failure-detector.js';
import type { ForgottenNodes } from './membership/forgotten-nodes.js';
import type { SlotMoveCommitWaiter } from './slots/slot-move-commit-waiter.js';
import type { ManualFailover, ManualFailoverKind } from './elections/manual-failover.js';
import type { Membership } from './membership/membership.js';
import type { BusMessageSender } from './messaging/bus-message-sender.js';
import type { SlotMoveRecords } from './slots/slot-move-records.js';
import type { NodeContext } from './node-context.js';
import type { OpenSlots } from './open-slots/open-slots.js';
import type { LocalRole } from './membership/local-role.js';
import type { SlotOwnership } from './slots/slot-ownership.js';
import type { DatasetLineage } from './elections/dataset-lineage.js';
import type { SlotRecovery } from './slots/slot-recovery.js';
import type { MessageReceiver } from './messaging/message-receiver.js';
import type { SlotMigrations } from './slot-migration/slot-migrations.js';
import type { ClusterView } from './view/cluster-view.js';
import type { KnownNode } from './view/node.js';
import { SlotSet, type Slot } from './view/slots.js';
import type { WorkScheduler } from './work-scheduler.js';
import type { CommittedSlots } from './shard-elections/committed-slots.js';
import type { SlotClaimConflicts } from './shard-elections/slot-claim-conflicts.js';

export interface OperatorActionsDependencies {
  readonly server: Pick<Server, 'keyspace' | 'slotDeletion'>;
  readonly history: FailoverHistory;
  readonly context: NodeContext;
  readonly bus: Bus;
  readonly messenger: BusMessageSender;
  readonly receiver: MessageReceiver;
  readonly membership: Membership;
  readonly forgottenNodes: ForgottenNodes;
  readonly detector: FailureDetector;
  readonly ownership: SlotOwnership;
  readonly recalledSlots: SlotRecovery;
  readonly role: LocalRole;
  readonly election: ElectionAttempt;
  readonly manualFailover: ManualFailover;
  readonly candidate: FailoverCandidate;
  readonly group: DurableGroup;
  readonly lineage: DatasetLineage;
  readonly slotMigrations: SlotMigrations;
  readonly records: SlotMoveRecords;
  readonly openSlots: OpenSlots;
  readonly commitWaiter: SlotMoveCommitWaiter;
  readonly committedSlots: CommittedSlots;
  readonly claimConflicts: SlotClaimConflicts;
  readonly scheduler: WorkScheduler;
}

export class OperatorActions implements ClusterActions {
  readonly view: ClusterView;

  constructor(private readonly dependencies: OperatorActionsDependencies) {
    this.view = dependencies.context.view;
  }

  get history(): FailoverHistory {
    return this.dependencies.history;
  }

  get offset(): number {
    return this.dependencies.lineage.offset;
  }

  get mayLackKeys(): boolean {
    const { group, lineage } = this.dependencies;
    return group.isEnabled && !this.view.myself.isMaster && !lineage.isSynchronized;
  }

  get slotMigrations(): SlotMigrations {
    return this.dependencies.slotMigrations;
  }

  get records(): SlotMoveRecords {
    return this.dependencies.records;
  }

  get openSlots(): OpenSlots {
    return this.dependencies.openSlots;
  }

  get commitWaiter(): SlotMoveCommitWaiter {
    return this.dependencies.commitWaiter;
  }

  get claimConflicts(): SlotClaimConflicts {
    return this.dependencies.claimConflicts;
  }

  get changesToSave(): number {
    return this.dependencies.context.store.changesToSave;
  }

  whenSaved(run: () => void): void {
    this.dependencies.context.store.whenAllSaved(run);
  }

  /** Saves a change that must be on disk before the next bus message, and wakes the scheduler. */
  private saveBeforeSending(): void {
    this.dependencies.context.store.saveBeforeSending();
    this.dependencies.scheduler.wake();
  }

  meet(host: string, port: number, busPort: number): void {
    this.dependencies.membership.meet({ host, port, busPort });
    this.dependencies.scheduler.wake();
  }

  forget(node: KnownNode): void {
    this.dependencies.membership.forget(node);
    this.saveBeforeSending();
  }

  isForgotten(id: string): boolean {
    return this.dependencies.forgottenNodes.has(toNodeId(id));
  }

  mayLeaveShard(): boolean {
    return this.dependencies.role.mayLeaveShard();
  }

  replicate(master: KnownNode): void {
    this.dependencies.role.follow(master);
    this.dependencies.role.synchronizeAgain();
    this.saveBeforeSending();
    // The other nodes must know the new shard to send this node its messages.
    this.dependencies.messenger.broadcastPong();
  }

  failOver(kind: ManualFailoverKind, acceptsLoss = false): void {
    const { manualFailover, candidate, group, scheduler, context } = this.dependencies;
    if (this.view.myself.isMaster) {
      context.log.warning('This node stays master although acknowledged writes may be lost (user request).');
      group.acceptLoss();
      group.onPromoted();
      this.claimConflicts.concedeAll();
      return;
    }
    manualFailover.begin(kind, acceptsLoss);
    // Without a durable group no consent is needed.
    if (kind === 'takeover' && (acceptsLoss || !group.isEnabled)) candidate.takeOver(acceptsLoss);
    scheduler.wake();
  }

  reset(hard: boolean): void {
    const { context, membership, manualFailover, election, role, slotMigrations } = this.dependencies;
    const { view } = this;
    const { myself } = view;
    const wasReplica = !myself.isMaster;
    manualFailover.reset();
    election.reset();
    this.dependencies.recalledSlots.end();
    slotMigrations.reset();
    role.leaveShard();
    view.setOwnerOfAll(SlotSet.all(), null);
    view.migratingTo.clear();
    view.importingFrom.clear();
    membership.reset();
    if (hard || wasReplica) myself.shardId = membership.newId();
    if (hard) {
      view.ledger = new VoteLedger();
      myself.configEpoch = view.currentEpoch;
      const former = myself.id;
      view.rename(myself, membership.newId());
      context.log.notice(`Node hard reset, now I'm ${myself.id} (was ${former})`);
    }
    this.saveBeforeSending();
  }

  assignSlots(slots: readonly Slot[], owner: KnownNode): void {
    for (const slot of slots) {
      if (owner === this.view.myself) this.dependencies.server.slotDeletion.complete(slot);
      this.view.importingFrom.delete(slot);
      this.view.setOwner(slot, owner);
    }
    this.saveBeforeSending();
  }

  unassignSlots(slots: readonly Slot[]): void {
    this.dependencies.recalledSlots.end();
    this.dependencies.ownership.completedImports.forget(SlotSet.of(slots));
    for (const slot of slots) this.view.setOwner(slot, null);
    this.saveBeforeSending();
  }

  /**
   * CLUSTER SETSLOT MIGRATING. If the slot has keys, the reply waits for the disk, because after a crash without the saved state this node
   * would report a moved key as missing. A durable shard always waits, because clients can write new keys at the target.
   */
  setMigrating(slot: Slot, target: KnownNode): void {
    const { context, ownership } = this.dependencies;
    ownership.completedImports.forget(SlotSet.of([slot]));
    this.view.migratingTo.set(slot, target);
    this.view.notifyChange();
    if (this.keysIn(slot) > 0 || this.commitWaiter.isNeeded) context.store.saveForReply();
    else context.store.save('later');
  }

  /**
   * CLUSTER SETSLOT IMPORTING. The reply usually does not wait for the disk, because after a crash the imported keys reveal the import. It
   * waits if nodes.conf lists the slot as given away, since its keys would be deleted, and on a master without slots, which would not know
   * that a replica may replace it.
   */
  setImporting(slot: Slot, source: KnownNode): void {
    const { server, context, ownership } = this.dependencies;
    // A repair repeats this command for a reopened import, which must still end by itself.
    if (!this.view.importingFrom.has(slot)) ownership.completedImports.forget(SlotSet.of([slot]));
    server.slotDeletion.complete(slot);
    if (this.view.givenAway.has(slot) || this.view.myself.slots.size === 0) context.store.saveForReply();
    else context.store.save('later');
    this.view.importingFrom.set(slot, source);
  }

  setStable(slot: Slot): void {
    if (this.view.importingFrom.has(slot))
      this.dependencies.ownership.completedImports.forget(SlotSet.of([slot]));
    this.view.migratingTo.delete(slot);
    this.view.importingFrom.delete(slot);
    this.dependencies.context.store.saveForReply();
    this.dependencies.scheduler.wake();
  }

  private keysIn(slot: Slot): number {
    return this.dependencies.server.keyspace.slotIndex?.countIn(slot) ?? 0;
  }

  announceSlotAcquisition(slot: Slot): void {
    this.dependencies.committedSlots.reserveNext();
    const source = this.view.importingFrom.get(slot);
    if (source !== undefined) this.dependencies.ownership.completedImports.add(SlotSet.of([slot]), source);
  }

  setSlotOwner(slot: Slot, owner: KnownNode): void {
    const { server, context, ownership, role, scheduler } = this.dependencies;
    const { view, values, log, store } = context;
    const { myself } = view;
    const hasKeys = this.keysIn(slot) > 0;
    if (!hasKeys) view.migratingTo.delete(slot);
    const former = view.ownerOf(slot);
    const wasMine = former === myself;
    if (owner === myself) server.slotDeletion.complete(slot);
    else ownership.completedImports.forget(SlotSet.of([slot]));
    view.setOwner(slot, owner);
    if (wasMine && owner !== myself) view.changedMoves.add(slot);
    // Two changes need not be on disk before the reply: a slot of another node, because its owner announces it again, and an empty slot
    // that this node has imported, because the other nodes remind it after a crash (slot-recovery.ts).
    if (owner === myself && !wasMine && (hasKeys || !view.importingFrom.has(slot))) store.saveBeforeSending();
    else store.save('later');
    // The cluster state depends only on whether all slots have owners, and on which masters own any.
    if (former === null || former.slots.size === 0 || owner.slots.size === 1) scheduler.wake();
    const hasNothingLeft = myself.slots.size === 0 && view.importingFrom.size === 0;
    if (wasMine && owner !== myself && hasNothingLeft && values['cluster-allow-replica-migration']) {
      log.notice(
        `Configuration change detected. Reconfiguring myself as a replica of ${describeNode(owner)}`,
      );
      role.follow(owner);
      store.saveBeforeSending();
    }
    if (owner === myself) this.endImport(slot);
  }

  private endImport(slot: Slot): void {
    const { context, ownership, messenger } = this.dependencies;
    const source = this.view.importingFrom.get(slot);
    if (source === undefined) return;
    this.view.importingFrom.delete(slot);
    ownership.completedImports.add(SlotSet.of([slot]), source);
    const hasNewEpoch = ownership.bumpEpoch() !== null;
    this.view.acquiredAtEpoch.set(slot, this.view.myself.configEpoch);
    if (hasNewEpoch) context.log.notice('configEpoch updated after importing slot');
    if (hasNewEpoch || this.keysIn(slot) > 0) messenger.broadcastPong();
    else messenger.broadcastPongSoon();
  }

  bumpEpoch(): Epoch | null {
    return this.dependencies.ownership.bumpEpoch();
  }

  setConfigEpoch(epoch: Epoch): void {
    this.view.myself.configEpoch = epoch;
    this.view.ledger.observe(epoch);
    this.dependencies.context.log.notice(`configEpoch set to ${epoch} via CLUSTER SET-CONFIG-EPOCH`);
    this.saveBeforeSending();
  }

  saveConfiguration(): string | null {
    return this.dependencies.context.store.saveNow();
  }

  failureReportsAbout(node: KnownNode): number {
    return this.dependencies.detector.reportsAbout(node);
  }

  publish(channel: string, message: Payload, sharded: boolean): void {
    this.dependencies.messenger.publish(channel, message, sharded);
  }

  get links(): Iterable<LinkReport> {
    return this.linkReports();
  }

  private *linkReports(): Generator<LinkReport> {
    for (const { direction, node, createdAtMs, bufferedBytes } of this.dependencies.bus.links()) {
      if (node === null) continue;
      yield {
        direction,
        node,
        createdAtMs,
        canWrite: bufferedBytes > 0,
        sendBufferAllocatedBytes: bufferedBytes,
        sendBufferUsedBytes: bufferedBytes,
      };
    }
  }

  get messageCounts(): MessageCounts {
    return {
      sent: this.dependencies.messenger.sent.byType,
      received: this.dependencies.receiver.received.byType,
    };
  }

  get linksOverLimit(): number {
    return this.dependencies.bus.linksOverLimit;
  }

  killLinks(direction: 'to' | 'from' | 'all', node: KnownNode): void {
    const { bus } = this.dependencies;
    const link = bus.linkTo(node);
    if (direction !== 'from' && link !== null) bus.closeLink(link);
    if (direction !== 'to') bus.dropFrom(node);
  }

  dropMessagesOfType(type: number | null): void {
    this.dependencies.receiver.droppedType = type;
  }

  get reasonNotFailingOver(): string | null {
    return this.dependencies.election.reason;
  }
}
