/** Creates the components of a cluster node in dependency order. Each component receives only those that it uses. */
import type { Persistence } from '../engine/persistence/persistence.js';
import type { Replication } from '../replication/replication.js';
import type { Server } from '../engine/server/server.js';
import type { Bus } from './bus/bus.js';
import { FailoverCandidate } from './elections/failover-candidate.js';
import type { ClusterActions } from './cluster-actions.js';
import { DeadMasterDetector } from './failure-detection/dead-master-detector.js';
import { ElectionAttempt } from './elections/election-attempt.js';
import { FailoverEligibility } from './elections/failover-eligibility.js';
import { FailoverEventPublisher } from './events/failover-event-publisher.js';
import { FailureDetector } from './failure-detection/failure-detector.js';
import { LosslessFailoverCheck } from './elections/lossless-failover-check.js';
import { SlotMoveCommitWaiter } from './slots/slot-move-commit-waiter.js';
import { ClusterSwitchover } from './elections/switchover.js';
import { ForgottenNodes } from './membership/forgotten-nodes.js';
import { ReplacedMasterSlots } from './slots/replaced-master-slots.js';
import { DatasetLineage } from './elections/dataset-lineage.js';
import { FailedNodeReaper } from './membership/failed-node-reaper.js';
import { ManualFailover } from './elections/manual-failover.js';
import { MasterHealth } from './failure-detection/master-health.js';
import { Membership } from './membership/membership.js';
import { BusMessageSender } from './messaging/bus-message-sender.js';
import { SlotMoveRecords } from './slots/slot-move-records.js';
import type { NodeContext } from './node-context.js';
import { NodeRediscovery } from './membership/node-rediscovery.js';
import { NodeSuspicions } from './failure-detection/node-suspicions.js';
import { OpenSlots } from './open-slots/open-slots.js';
import { OperatorActions } from './operator-actions.js';
import { LocalRole } from './membership/local-role.js';
import { ClusterStateEvaluator } from './rules/cluster-state-evaluator.js';
import { SlotOwnership } from './slots/slot-ownership.js';
import { ElectionRanking } from './elections/election-ranking.js';
import { SlotRecovery } from './slots/slot-recovery.js';
import { MessageReceiver } from './messaging/message-receiver.js';
import { CompletedSlotImports } from './rules/completed-slot-imports.js';
import { SlotMigrations } from './slot-migration/slot-migrations.js';
import { EventLoopStallGuard } from './failure-detection/event-loop-stall-guard.js';
import { StateMonitor } from './failure-detection/state-monitor.js';
import { FailoverVoter } from './elections/failover-voter.js';
import type { WorkScheduler } from './work-scheduler.js';
import { CommittedSlots } from './shard-elections/committed-slots.js';
import { ForcedSlotAssignment } from './shard-elections/forced-slot-assignment.js';
import { ShardEpoch } from './shard-elections/shard-epoch.js';
import { ShardRole } from './shard-elections/shard-role.js';
import { SlotClaimConflicts } from './shard-elections/slot-claim-conflicts.js';

export interface NodeFoundation {
  readonly server: Server;
  readonly replication: Replication;
  readonly persistence: Persistence;
  readonly context: NodeContext;
  readonly bus: Bus;
  readonly scheduler: WorkScheduler;
  /** The node started without a nodes.conf. */
  readonly isNew: boolean;
}

export type NodeComponents = Readonly<ReturnType<typeof createNodeComponents>>;

export function createNodeComponents(foundation: NodeFoundation) {
  const { server, replication, persistence, context, bus, scheduler, isNew } = foundation;
  const { platform, keyspace, slotDeletion, pubsub, pause } = server;
  const { random } = platform;
  const { group } = replication;
  const events = new FailoverEventPublisher(context.view, context.log, pubsub, platform.clock);
  const lineage = new DatasetLineage(context, replication, keyspace);
  const state = new StateMonitor(context, new ClusterStateEvaluator(isNew), group);
  const stallGuard = new EventLoopStallGuard(server, context, state, scheduler);
  const forgottenNodes = new ForgottenNodes(context);
  const suspicions = new NodeSuspicions(context);
  const election = new ElectionAttempt(random);
  const records = new SlotMoveRecords(server, replication, persistence);
  const commitWaiter = new SlotMoveCommitWaiter(context.view, replication, records);
  const committedSlots = new CommittedSlots(context, records);
  const completedImports = new CompletedSlotImports(context.view);
  const { slotIndex } = keyspace;
  if (slotIndex === null) throw new Error('a node of a cluster keeps its keys by slot');
  const openSlots = new OpenSlots({
    server,
    context,
    records,
    committedSlots,
    completedImports,
    lineage,
    slotIndex,
  });
  const messenger = new BusMessageSender({
    buffers: server.buffers,
    fsyncStall: server.fsyncStall,
    context,
    group: replication.group,
    bus,
    suspicions,
    lineage,
    persistence,
    forgottenNodes,
    scheduler,
    random,
  });
  const deadMasters = new DeadMasterDetector({
    context,
    network: server.tls.replicationNetwork,
    scheduler,
    events,
  });
  const { masterLoss } = group;
  masterLoss.listeners.push(() => scheduler.wake());
  let isIdle = false;
  server.cronTasks.push(() => {
    const wasIdle = isIdle;
    isIdle = server.cronTimer.isIdle && context.values['memory-limit-divisor'] > 1;
    if (wasIdle && !isIdle) scheduler.wake();
  });
  const detector = new FailureDetector({
    isIdle: () => isIdle,
    context,
    bus,
    messenger,
    events,
    suspicions,
    deadMasters,
    masterLoss,
    random,
  });
  const manualFailover = new ManualFailover({
    isBlocked: () => slotMigrations.hasGranted,
    context,
    messenger,
    lineage,
    replication,
    pause,
    election,
    shutdown: server.shutdown,
  });
  const role = new LocalRole({
    onTakeOver: (hasShardData) => slotMigrations.takeOver(hasShardData),
    context,
    replication,
    lineage,
    messenger,
    events,
    election,
    manualFailover,
    state,
    group,
    records,
    completedImports,
  });
  const slotRecovery = new SlotRecovery(context, bus, messenger);
  const shardEpoch = new ShardEpoch({ context, committedSlots, commitWaiter, messenger, scheduler });
  const claimConflicts: SlotClaimConflicts = new SlotClaimConflicts({
    grantedSlots: () => slotMigrations.grantedSlots,
    server,
    context,
    group,
    shardEpoch,
    openSlots,
    completedImports,
    messenger,
    scheduler,
  });
  const ownership = new SlotOwnership({
    hasGranted: () => slotMigrations.hasGranted,
    grantedSlots: () => slotMigrations.grantedSlots,
    context,
    messenger,
    events,
    role,
    recalledSlots: slotRecovery,
    leftOverSlots: new ReplacedMasterSlots(context, messenger, group),
    slotDeletion,
    state,
    completedImports,
    openSlots,
    claimConflicts,
    shardEpoch,
  });
  const shardRole = new ShardRole({
    context,
    keyspace: server.keyspace,
    replication,
    role,
    ownership,
    committedSlots,
    shardEpoch,
    manualFailover,
    messenger,
    events,
    scheduler,
  });
  const membership = new Membership({ context, bus, messenger, detector, forgottenNodes, role, random });
  const rediscovery = new NodeRediscovery(context, bus, suspicions);
  const voter = new FailoverVoter(context, messenger, events);
  const masterHealth = new MasterHealth(context, group, replication.guard, persistence, detector);
  const candidate = new FailoverCandidate({
    context,
    election,
    manualFailover,
    lineage,
    messenger,
    events,
    role,
    shardRole,
    ownership,
    group,
    masterHealth,
    losslessCheck: new LosslessFailoverCheck(context, group, scheduler),
    eligibility: new FailoverEligibility(
      context,
      lineage,
      group,
      replication.guard,
      server.shutdown,
      () => openSlots.isImporting || slotMigrations.isAcquiring,
    ),
    ranking: new ElectionRanking(context, messenger, lineage),
  });
  const switchover = new ClusterSwitchover({
    server,
    context,
    bus,
    replication,
    messenger,
    manualFailover,
    scheduler,
  });
  const receiver = new MessageReceiver({
    buffers: server.buffers,
    context,
    bus,
    pubsub,
    suspicions,
    detector,
    messenger,
    membership,
    ownership,
    role,
    shardRole,
    manualFailover,
    rediscovery,
    state,
    voter,
    candidate,
  });
  const slotMigrations: SlotMigrations = new SlotMigrations({
    server,
    slotIndex,
    replication,
    records,
    commitWaiter,
    openSlots,
    committedSlots,
    claimConflicts,
    context,
    messenger,
    ownership,
    manualFailover,
    scheduler,
  });
  const actions: ClusterActions = new OperatorActions({
    history: events.history,
    records,
    server,
    context,
    bus,
    messenger,
    receiver,
    membership,
    forgottenNodes,
    detector,
    ownership,
    recalledSlots: slotRecovery,
    role,
    election,
    manualFailover,
    candidate,
    group,
    lineage,
    slotMigrations,
    openSlots,
    commitWaiter,
    committedSlots,
    claimConflicts,
    scheduler,
  });
  return {
    actions,
    candidate,
    committedSlots,
    claimConflicts,
    forcedSlots: new ForcedSlotAssignment({
      context,
      actions,
      claimConflicts,
      ownership,
      openSlots,
      messenger,
      state,
    }),
    shardRole,
    deadMasters,
    detector,
    events,
    masterHealth,
    records,
    switchover,
    lineage,
    failedNodeReaper: new FailedNodeReaper(context, membership, events),
    manualFailover,
    membership,
    messenger,
    commitWaiter,
    openSlots,
    slotRecovery,
    receiver,
    role,
    rediscovery,
    slotMigrations,
    stallGuard,
    state,
  };
}
