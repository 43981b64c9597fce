/**
 * With `cluster-shard-elections` a shard's durable group elects its leader like any other group (failover/durable/policies/self-electing-policy.ts). This
 * class applies the result to the node's role and announces it. On the leader it also records the shard's election mode.
 */
import type { Keyspace } from '../../data/keyspace/keyspace.js';
import type { MemberAddress } from '../../failover/durable/membership-record.js';
import { hasFormed } from '../../failover/durable/quorum.js';
import { CANDIDATE_TIMEOUT_MS } from '../../failover/durable/timeouts.js';
import { laterEpoch } from '../../failover/epoch.js';
import type { Replication } from '../../replication/replication.js';
import type { MessageHeader } from '../bus/message.js';
import {
  describeNode,
  peerReference,
  type FailoverEventPublisher,
} from '../events/failover-event-publisher.js';
import type { ManualFailover } from '../elections/manual-failover.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { LocalRole } from '../membership/local-role.js';
import type { SlotOwnership } from '../slots/slot-ownership.js';
import type { KnownNode } from '../view/node.js';
import { replicationPortOf } from '../view/ports.js';
import type { WorkScheduler } from '../work-scheduler.js';
import { hasNonDurableRival, shouldUseShardElections } from './election-mode-switch.js';
import type { CommittedSlots } from './committed-slots.js';
import type { ShardEpoch } from './shard-epoch.js';

export interface ShardRoleDependencies {
  readonly context: NodeContext;
  readonly keyspace: Keyspace;
  readonly replication: Replication;
  readonly role: LocalRole;
  readonly ownership: SlotOwnership;
  readonly committedSlots: CommittedSlots;
  readonly shardEpoch: ShardEpoch;
  readonly manualFailover: ManualFailover;
  readonly messenger: BusMessageSender;
  readonly events: FailoverEventPublisher;
  readonly scheduler: WorkScheduler;
}

export class ShardRole {
  /** Election results are ignored until the node has joined the cluster. The group then repeats the election. */
  private hasStarted = false;
  private groupState = '';
  /** The {@link groupState} at which this leader last recorded the election mode. A restarted replica may need that record again. */
  private declaredState = '';
  private announcedTerm = 0;
  /** Set while this node's master reports that it is a replica. The view keeps it as the master until this node follows another. */
  private masterOfMasterId: MessageHeader['masterId'] = null;
  /** Publishes the events of this node's promotion, which name its new epoch. */
  private publishPromotion: (() => void) | null = null;

  constructor(private readonly dependencies: ShardRoleDependencies) {}

  start(): void {
    if (!this.dependencies.context.values['cluster-shard-elections']) return;
    this.hasStarted = true;
    this.dependencies.replication.group.stepListeners.push(() => this.observeGroup());
    this.observeGroup();
  }

  /** Promotes this replica, because the group has elected it or an operator accepts the loss of writes. */
  promote(acceptsLoss = false): void {
    const { context, committedSlots, role, messenger, events, manualFailover, shardEpoch } =
      this.dependencies;
    const { myself } = context.view;
    const former = myself.master;
    if (!this.hasStarted || !context.view.usesShardElections || former === null) return;
    const [master, peer, forced] = [peerReference(former), peerReference(myself), manualFailover.isReady];
    events.publish({ kind: 'attempt-started', master, reasons: 'its shard has elected it' });
    myself.configEpoch = laterEpoch(myself.configEpoch, former.configEpoch);
    // After an accepted loss keep the slots known from the bus, because the record of an outdated dataset may list slots that have moved
    // since.
    if (!acceptsLoss) committedSlots.restore(former);
    role.becomeMaster(former);
    shardEpoch.raise();
    messenger.ping(former);
    this.publishPromotion = () => {
      events.publish({ kind: 'elected', master, electedEpoch: myself.configEpoch, forced });
      events.publish({ kind: 'promoted', master, peer });
      events.publishSwitch(former, myself);
    };
  }

  /** Follows the leader that the group has found. If no known node has that address, {@link handleHeader} finds the leader later. */
  followAddress({ host, port }: MemberAddress): void {
    const { context, replication } = this.dependencies;
    const { view } = context;
    // A node that has lost its disk leaves a second entry with the same address. Prefer the one heard from last, or the current master
    // after a restart.
    const isMaster = (node: KnownNode): number => Number(node === view.myself.master);
    const leader = [...view.nodes]
      .filter(
        (node) =>
          this.isOfShard(node) &&
          [node.host, node.hostname].includes(host) &&
          replicationPortOf(node, view) === port,
      )
      .sort((a, b) => b.dataReceivedMs - a.dataReceivedMs || isMaster(b) - isMaster(a))
      .at(0);
    if (!this.hasStarted || leader === undefined) return;
    const link = replication.asReplica?.link;
    if (leader !== view.myself.master || link === undefined) this.follow(leader);
    else if (link.isUp) link.reconnect();
    else link.onMasterAlive();
  }

  /**
   * Lets a node without a leader follow one that announces itself on the bus. The node may not be a voter yet, or may be paused for a
   * switchover.
   */
  handleHeader(sender: KnownNode, { masterId }: MessageHeader): void {
    const { context, replication, manualFailover } = this.dependencies;
    const { myself, usesShardElections } = context.view;
    const { group, asReplica } = replication;
    if (sender === myself.master) this.masterOfMasterId = masterId;
    if (usesShardElections && !group.isLeading && this.endsShardElections(sender))
      this.dependencies.committedSlots.setElectionMode(false);
    if (
      !this.hasStarted ||
      sender.shardElections !== 'leading' ||
      !this.isOfShard(sender) ||
      sender === myself.master
    )
      return;
    const isLinked = asReplica?.link.isUp === true || asReplica?.link.stateName === 'sync';
    // A former master keeps serving its replicas, but their acknowledgements count only at the leader.
    const leads = group.isLeading && !this.isReplacedBy(sender);
    const isMasterGone = sender.id === this.masterOfMasterId || myself.master?.hasNoAddress === true;
    const hasLeader = leads || (isLinked && !isMasterGone);
    const { promisedOtherForMs, isCampaigning, isElected } = group.status();
    const awaitsWinner = usesShardElections && !myself.isMaster && promisedOtherForMs < CANDIDATE_TIMEOUT_MS;
    const isElecting = awaitsWinner || isCampaigning || isElected;
    if (sender === manualFailover.successor || !(hasLeader || isElecting)) this.follow(sender);
  }

  /** A leader is not asked, because it also has to record the change. */
  private endsShardElections(sender: KnownNode): boolean {
    const { view } = this.dependencies.context;
    const isNonDurable = sender.shardElections === 'non-durable';
    // Such a master sends no heartbeats, and does not maintain the ownership record.
    if (sender === view.myself.master) return isNonDurable || sender.shardElections === 'unsupported';
    return isNonDurable && this.isOfShard(sender) && hasNonDurableRival(view);
  }

  roleChanged(): void {
    this.dependencies.shardEpoch.cancel();
    this.publishPromotion = null;
    this.announcedTerm = 0;
    this.masterOfMasterId = null;
  }

  runDue(): void {
    const { context, replication, shardEpoch } = this.dependencies;
    const { view, store } = context;
    const { group } = replication;
    if (!this.hasStarted) return;
    if (!group.isEnabled && !view.myself.isMaster) this.dependencies.committedSlots.setElectionMode(false);
    if (!group.isLeading || !replication.mayAppend) return;
    // A replica that starts without an address of its master campaigns as a master.
    if (view.usesShardElections && !view.myself.isMaster) this.promote();
    if (!view.myself.isMaster) return;
    const term = group.record?.term.number ?? 0;
    if (term !== this.announcedTerm && view.usesShardElections) shardEpoch.raise();
    this.announcedTerm = term;
    this.recordElectionMode();
    shardEpoch.runDue();
    if (this.publishPromotion === null || shardEpoch.isRising) return;
    store.whenSafeToSend(this.publishPromotion);
    this.publishPromotion = null;
  }

  private recordElectionMode(): void {
    const { context, replication, committedSlots, shardEpoch, ownership, messenger } = this.dependencies;
    const { view } = context;
    const { record } = replication.group;
    const wasElecting = view.usesShardElections;
    if (!wasElecting && (record === null || !hasFormed(record) || ownership.completedImports.hasReopened))
      return;
    const elects = record !== null && shouldUseShardElections(view);
    if (elects === wasElecting && this.declaredState === this.groupState) return;
    this.declaredState = this.groupState;
    committedSlots.recordElectionMode(elects);
    if (view.usesShardElections === wasElecting) return;
    // Replicas without shard elections follow only a greater epoch, so they could not confirm one first.
    if (shardEpoch.isRising) ownership.bumpEpoch();
    shardEpoch.cancel();
    messenger.broadcastPong();
  }

  private follow(leader: KnownNode): void {
    const { context, role, messenger, events, scheduler } = this.dependencies;
    const { view, store, log } = context;
    const former = view.myMaster;
    log.notice(`Configuration change detected. Reconfiguring myself as a replica of ${describeNode(leader)}`);
    view.setMaster(leader, null);
    leader.role = 'master';
    if (former !== null && former !== leader) {
      view.setOwnerOfAll(former.slots, leader);
      events.publishSwitch(former, leader);
    }
    role.follow(leader);
    store.saveBeforeSending();
    messenger.broadcastPong();
    scheduler.wake();
  }

  /**
   * Whether this master has restarted with only its nodes.conf, and its replicas have elected a successor. Its new group can then never
   * form, and it has neither data nor acknowledged writes to lose.
   */
  private isReplacedBy(leader: KnownNode): boolean {
    const { context, keyspace, replication } = this.dependencies;
    const { record } = replication.group;
    const isUnformed = record !== null && !hasFormed(record);
    // A successor that needs this node for its quorum cannot commit a greater epoch yet, but it has the longer history.
    const isAhead =
      leader.configEpoch > context.view.myself.configEpoch ||
      leader.replicationOffset > replication.history.offset;
    return isUnformed && keyspace.size === 0 && isAhead;
  }

  private isOfShard(node: KnownNode): boolean {
    const { myself } = this.dependencies.context.view;
    return node !== myself && node.shardId === myself.shardId && !node.hasNoAddress;
  }

  private observeGroup(): void {
    const { replication, scheduler } = this.dependencies;
    const { isEnabled, stateName, record } = replication.group;
    const links = replication.replicas.list.flatMap(({ memberId, client }) =>
      memberId === null ? [] : client.id,
    );
    const state = `${isEnabled} ${stateName} ${record?.term.number} ${record?.members.length} ${links.join()}`;
    if (state !== this.groupState) scheduler.wake();
    this.groupState = state;
  }
}
