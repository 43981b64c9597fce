/** Changes this node's role: makes it a replica of a master or promotes it, and points replication at the right master. */
import { toNodeId } from '../../failover/node-ids.js';
import type { DurableGroup } from '../../replication/group/durable-group.js';
import type { MasterIdentity } from '../../replication/replica/handshake.js';
import type { Replication } from '../../replication/replication.js';
import type { ElectionAttempt } from '../elections/election-attempt.js';
import {
  describeNode,
  peerAndMaster,
  type FailoverEventPublisher,
} from '../events/failover-event-publisher.js';
import type { DatasetLineage } from '../elections/dataset-lineage.js';
import type { ManualFailover } from '../elections/manual-failover.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { SlotMoveRecords } from '../slots/slot-move-records.js';
import type { NodeContext } from '../node-context.js';
import type { CompletedSlotImports } from '../rules/completed-slot-imports.js';
import type { StateMonitor } from '../failure-detection/state-monitor.js';
import type { KnownNode } from '../view/node.js';
import { replicationPortOf } from '../view/ports.js';

export interface LocalRoleDependencies {
  /** Called when this replica replaces its master, before the other nodes learn of it. */
  readonly onTakeOver: (hasShardData: boolean) => void;
  readonly context: NodeContext;
  readonly replication: Replication;
  readonly lineage: DatasetLineage;
  readonly messenger: BusMessageSender;
  readonly events: FailoverEventPublisher;
  readonly election: ElectionAttempt;
  readonly manualFailover: ManualFailover;
  readonly state: StateMonitor;
  readonly group: DurableGroup;
  readonly records: SlotMoveRecords;
  readonly completedImports: CompletedSlotImports;
}

export class LocalRole {
  /** The node that replication follows, at whatever address. */
  private followed: KnownNode | null;

  constructor(private readonly dependencies: LocalRoleDependencies) {
    this.followed = dependencies.context.view.myself.master;
  }

  /** Whether this replica may hold the only copy of its keys, because no working link shows that its master has them too. */
  get mayHaveLastCopy(): boolean {
    const { context, replication, lineage } = this.dependencies;
    if (
      !context.values['data-loss-guards'] ||
      context.view.myself.isMaster ||
      this.dependencies.group.isEnabled
    )
      return false;
    return lineage.hasKeys && replication.asReplica?.link.isUp !== true;
  }

  follow(master: KnownNode): void {
    const { context, manualFailover, election, lineage, replication } = this.dependencies;
    const { view, store } = context;
    const { myself } = view;
    if (lineage.beforeFollowing(master)) {
      this.forgetShard();
      if (replication.asReplica?.link.isUp === true && myself.master?.health === 'alive')
        replication.guard.asynchronous.onLeftLiveMaster();
    }
    if (myself.isMaster) {
      myself.role = 'replica';
      myself.acceptsMigration = false;
      view.migratingTo.clear();
      view.importingFrom.clear();
      this.dependencies.completedImports.clear();
    }
    view.setMaster(myself, master);
    myself.shardId = master.shardId;
    store.save();
    manualFailover.reset();
    election.reset();
    this.connectReplication();
  }

  /** If this node's master has become a replica, this node follows that one's master. Returns whether it did. */
  leaveDemotedMaster(): boolean {
    const { view, store, log } = this.dependencies.context;
    const { master } = view.myself;
    if (master === null || master.master === null || master.master === view.myself) return false;
    log.notice(
      `I'm a sub-replica! Reconfiguring myself from ${describeNode(master)} to ${describeNode(master.master)}`,
    );
    this.follow(master.master);
    store.saveBeforeSending();
    return true;
  }

  /** Called when an operator repeats CLUSTER REPLICATE. A replica that has halted at a command resumes replication. */
  synchronizeAgain(): void {
    this.dependencies.replication.asReplica?.synchronizeAgain();
  }

  /**
   * When the master responds on the bus, aborts a stuck attempt to connect to it. A durable shard may need this replica, so it must not
   * wait for `repl-timeout`.
   */
  onPong(node: KnownNode): void {
    const { context, replication, group } = this.dependencies;
    if (node === context.view.myself.master && group.isEnabled)
      replication.asReplica?.link.dropSilentAttempt();
  }

  /** Makes replication follow this node's master at its present address. */
  connectReplication(): void {
    const { context, replication, lineage } = this.dependencies;
    const { master } = context.view.myself;
    if (master === null || master.host === '' || master.hasNoAddress) return;
    const port = replicationPortOf(master, context.view);
    const isSameMaster = master === this.followed && !replication.isMaster;
    this.followed = master;
    if (!lineage.isFollowingMaster)
      replication.follow({ host: master.host, port }, isSameMaster ? 'same' : 'failover');
    else if (replication.asReplica?.link.isUp === true) lineage.markSynchronized();
  }

  /** Classifies the node that has responded at the address to which replication has connected. */
  identifyMaster(id: string): MasterIdentity {
    const { view } = this.dependencies.context;
    const { master } = view.myself;
    if (master === null || master.id === id) return 'master';
    return view.find(toNodeId(id)) === undefined ? 'stranger' : 'other-member';
  }

  /** Takes over the role and the slots of this node's master. The caller has set the configuration epoch. */
  replaceMaster(): void {
    const { context, events } = this.dependencies;
    const { view, store } = context;
    const { myself } = view;
    const former = myself.master;
    if (former === null) throw new Error('cluster: a node without a master cannot replace it');
    const promotion = peerAndMaster(myself);
    this.becomeMaster(former);
    // A listener may act on the event, so the new role must be on disk first.
    store.whenSafeToSend(() => {
      events.publish({ kind: 'promoted', ...promotion });
      events.publishSwitch(former, myself);
    });
  }

  /** As {@link replaceMaster}, without the events. */
  becomeMaster(former: KnownNode): void {
    const { context, replication, messenger, manualFailover, lineage, state } = this.dependencies;
    const { view, store } = context;
    const { myself } = view;
    view.setMaster(myself, null);
    myself.role = 'master';
    view.setOwnerOfAll(former.slots, myself);
    const hasShardData = view.datasetShardId === null;
    lineage.becomeMaster();
    replication.promote();
    this.dependencies.onTakeOver(hasShardData);
    state.update();
    store.saveBeforeSending();
    messenger.broadcastPong();
    manualFailover.reset();
  }

  mayLeaveShard(): boolean {
    return this.dependencies.replication.mayLeaveShard();
  }

  /** Makes this node a master that belongs to no shard of the cluster, for CLUSTER RESET. */
  leaveShard(): void {
    const { context, replication, lineage } = this.dependencies;
    const { view } = context;
    const wasReplica = !view.myself.isMaster;
    view.setMaster(view.myself, null);
    view.myself.role = 'master';
    lineage.becomeMaster();
    this.forgetShard();
    if (wasReplica) replication.promote();
  }

  /** Discards all state of the former shard: its durable group, which follows only that shard's masters, and its slot moves. */
  private forgetShard(): void {
    const { context, group, records, completedImports } = this.dependencies;
    context.view.usesShardElections = false;
    group.leave();
    records.clear();
    completedImports.clear();
    context.view.givenAway.clear();
  }
}
