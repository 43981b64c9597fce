/** Creates the components of a cluster node in dependency order. Each component receives only those that it uses. */
import type { Persistence } from '../engine/persistence/persistence.js';
import type { Replication } from '../replication/replication.js';
import type { Server } from '../engine/server/server.js';
import type { Bus } from './bus/bus.js';
import { FailoverCandidate } from './failover-candidate.js';
import type { ClusterActions } from './cluster-actions.js';
import { DeadMasterDetector } from './dead-master-detector.js';
import { ElectionAttempt } from './election-attempt.js';
import { FailoverEligibility } from './failover-eligibility.js';
import { FailoverEventPublisher } from './failover-event-publisher.js';
import { FailureDetector } from './failure-detector.js';
import { LosslessFailoverCheck } from './lossless-failover-check.js';
import { SlotMoveCommitWaiter } from './slot-move-commit-waiter.js';
import { ClusterSwitchover } from './switchover.js';
import { ForgottenNodes } from './forgotten-nodes.js';
import { ReplacedMasterSlots } from './replaced-master-slots.js';
import { DatasetLineage } from './dataset-lineage.js';
import { FailedNodeReaper } from './failed-node-reaper.js';
import { ManualFailover } from './manual-failover.js';
import { MasterHealth } from './master-health.js';
import { Membership } from './membership.js';
import { BusMessageSender } from './bus-message-sender.js';
import { SlotMoveRecords } from './slot-move-records.js';
import type { NodeContext } from './node-context.js';
import { NodeRediscovery } from './node-rediscovery.js';
import { NodeSuspicions } from './node-suspicions.js';
import { OpenSlots } from './open-slots/open-slots.js';
import { OperatorActions } from './operator-actions.js';
import { LocalRole } from './local-role.js';
import { lacksVoters, ClusterStateEvaluator } from './rules/cluster-state-evaluator.js';
import { SlotOwnership } from './slot-ownership.js';
import { ElectionRanking } from './election-ranking.js';
import { SlotRecovery } from './slot-recovery.js';
import { MessageReceiver } from './message-receiver.js';
import { CompletedSlotImports } from './rules/completed-slot-imports.js';
import { SlotMigrations } from './slot-migration/slot-migrations.js';
import { EventLoopStallGuard } from './event-loop-stall-guard.js';
import { StateMonitor } from './state-monitor.js';
import { FailoverVoter } from './failover-voter.js';
import type { WorkScheduler } from './work-scheduler.js';
import { shardAddresses } from './view/ports.js';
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
  const confirmation = new SlotMoveCommitWaiter(context.view, replication, records);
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
  const { silence } = group;
  silence.listeners.push(() => scheduler.wake());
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
    silence,
    random,
  });
  const manualFailover = new ManualFailover({
    context,
    messenger,
    lineage,
    replication,
    pause,
    election,
    shutdown: server.shutdown,
  });
  const role = new LocalRole({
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
  const shardEpoch = new ShardEpoch({ context, committedSlots, confirmation, messenger, scheduler });
  const disputes = new SlotClaimConflicts({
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
    disputes,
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
  const fitness = new MasterHealth(context, group, replication.guard, persistence, detector);
  group.electsInShard = () => context.view.usesShardElections;
  group.hasLostMaster = () => !context.view.usesShardElections && fitness.hasLostMaster;
  group.shardAddresses = () => shardAddresses(context.view);
  group.isOnlyClusterNode = () => context.view.nodeCount === 1;
  group.lacksMasters = () => lacksVoters(context.view);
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
    fitness,
    consent: new LosslessFailoverCheck(context, group, scheduler),
    eligibility: new FailoverEligibility(
      context,
      lineage,
      group,
      replication.guard,
      server.shutdown,
      () => openSlots.isImporting || slotMigrations.isAcquiring,
    ),
    placement: new ElectionRanking(context, messenger, lineage),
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
    search: rediscovery,
    state,
    voter,
    candidate,
  });
  const slotMigrations: SlotMigrations = new SlotMigrations({
    server,
    slotIndex,
    replication,
    records,
    confirmation,
    openSlots,
    committedSlots,
    disputes,
    context,
    messenger,
    ownership,
    manualFailover,
    scheduler,
  });
  role.onTakeOver = (hasShardData) => slotMigrations.takeOver(hasShardData);
  ownership.hasGranted = () => slotMigrations.hasGranted;
  manualFailover.isBlocked = () => slotMigrations.hasGranted;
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
    confirmation,
    committedSlots,
    disputes,
    scheduler,
  });
  return {
    actions,
    candidate,
    committedSlots,
    disputes,
    forcedSlots: new ForcedSlotAssignment({
      context,
      actions,
      disputes,
      ownership,
      openSlots,
      messenger,
      state,
    }),
    shardRole,
    deadMasters,
    detector,
    events,
    switchover,
    lineage,
    failedNodeReaper: new FailedNodeReaper(context, membership, events),
    manualFailover,
    membership,
    messenger,
    confirmation,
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
