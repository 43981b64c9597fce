/**
 * Failure detection: sends PINGs, suspects nodes that do not respond (PFAIL), collects the reports of the other masters, and marks a node
 * as failed when a majority agrees (FAIL).
 *
 * The rules are in failover/. A new suspicion is sent to the other masters immediately. Only a PONG to this node's own PING clears a
 * suspicion.
 */
import { FailureAgreement, FailureReports } from '../../failover/detection/failure-agreement.js';
import type { Randomness } from '../../base/platform/platform.js';
import { isConnectionRefused } from '../../base/platform/system-errors.js';
import type { MasterLossDetector } from '../../replication/group/master-loss-detector.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { Bus } from '../bus/bus.js';
import type { DeadMasterDetector } from './dead-master-detector.js';
import {
  describeNode,
  peerAndMaster,
  peerReference,
  type FailoverEventPublisher,
} from '../events/failover-event-publisher.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { NodeSuspicions } from './node-suspicions.js';
import type { KnownNode } from '../view/node.js';

/** At this interval one node gets an extra PING: of a few random ones, the one with the oldest PONG. */
const SAMPLE_INTERVAL_MS = 1000;
const SAMPLE_SIZE = 5;
/**
 * With shard elections, nodes of other shards are pinged only by random sampling. A node that the sampling misses for this many rounds gets
 * a PING anyway.
 */
const UNSAMPLED_ROUNDS = 3;
/** An idle node sends PINGs this many times less often, because they are most of its cost. */
const IDLE_FACTOR = 8;
/**
 * The lower limit for the node timeout. Redis checks its nodes every 100 ms (clusterCron), so a shorter timeout has no effect there. Here
 * it would make nodes suspect each other within one round trip, and send PINGs continuously.
 */
const MIN_TIMEOUT_MS = 100;
/**
 * A master that was marked as FAIL before its timeout, and responds again, keeps the mark for at most this long. Any election is over by
 * then.
 */
const EARLY_FAILURE_MS = 5000;

interface FailureRecord {
  readonly reports: FailureReports;
  readonly agreement: FailureAgreement;
  /** The failure was agreed upon before this node's timeout, by `cluster-down-when-refused`. */
  isEarly: boolean;
  /** The masters that have retracted their failure report, while this node still cannot reach the failed node. */
  readonly retractors: Set<KnownNode>;
  /** Since when a majority of the voters has reported this replica's master as down, although it responds to this node. */
  reportedSinceMs: number;
}

export interface FailureDetectorDependencies {
  readonly context: NodeContext;
  readonly bus: Bus;
  readonly messenger: BusMessageSender;
  readonly events: FailoverEventPublisher;
  readonly suspicions: NodeSuspicions;
  readonly deadMasters: DeadMasterDetector;
  readonly masterLoss: MasterLossDetector;
  readonly random: Randomness;
  /** Whether this node shares its machine with other shards, and has seen no command and no cluster change for some seconds. */
  readonly isIdle: () => boolean;
}

export class FailureDetector {
  private readonly records = new Map<KnownNode, FailureRecord>();
  private sampledAtMs = -Infinity;

  constructor(private readonly dependencies: FailureDetectorDependencies) {}

  private recordOf(node: KnownNode): FailureRecord {
    const known = this.records.get(node);
    if (known !== undefined) return known;
    const record: FailureRecord = {
      reports: new FailureReports(() => 2 * this.timeoutMs),
      agreement: new FailureAgreement('sticks'),
      isEarly: false,
      retractors: new Set(),
      reportedSinceMs: Infinity,
    };
    if (node.health === 'failed') record.agreement.adopt(this.dependencies.context.nowMs);
    this.records.set(node, record);
    return record;
  }

  forget(node: KnownNode): void {
    this.dependencies.suspicions.forget(node);
    this.dependencies.deadMasters.endInvestigation(node);
    this.records.delete(node);
    for (const { reports, retractors } of this.records.values()) {
      reports.withdraw(node.id);
      retractors.delete(node);
    }
  }

  private get timeoutMs(): number {
    return Math.max(this.dependencies.context.nodeTimeoutMs, MIN_TIMEOUT_MS);
  }

  private get pingIntervalMs(): number {
    const configured = this.dependencies.context.values['cluster-ping-interval'];
    return configured === 0 ? Math.floor(this.timeoutMs / 2) : configured;
  }

  /**
   * The factor by which an idle node stretches its PING intervals. That is safe with shard elections, because the shard has its own
   * heartbeats, and any state change ends the idleness.
   */
  private get pingSlowdownFactor(): number {
    const { view, values } = this.dependencies.context;
    const maySlowDown = view.usesShardElections && values['cluster-ping-interval'] === 0;
    return maySlowDown && this.dependencies.isIdle() ? IDLE_FACTOR : 1;
  }

  /**
   * Whether a node gets only the randomly sampled PINGs. No failover of this shard depends on it, and this keeps the traffic per node from
   * growing with the cluster.
   */
  private isPingedOnlyBySampling({ shardId, isMaster, health }: KnownNode): boolean {
    const { view, values } = this.dependencies.context;
    if (!view.usesShardElections || values['cluster-ping-interval'] !== 0 || health !== 'alive') return false;
    return shardId !== view.myself.shardId && (!isMaster || view.areAllSlotsClaimed);
  }

  /** Pings a rarely pinged node that another node has reported as unreachable. */
  verify(node: KnownNode): void {
    if (this.isPingedOnlyBySampling(node) && node.pingSentMs === 0) this.ping(node);
  }

  /** From now on the node is treated as if a PING to it were pending. */
  linkBroken(node: KnownNode, error: Error | null): void {
    const { context, suspicions, deadMasters } = this.dependencies;
    if (node.membership === 'member') suspicions.pingPending(node);
    deadMasters.evidenceOf(node).onConnectionLost(context.nowMs, isConnectionRefused(error));
  }

  pongReceived(node: KnownNode): void {
    const { context, events, suspicions } = this.dependencies;
    suspicions.pongReceived(node);
    this.dependencies.deadMasters.evidenceOf(node).onReply();
    if (node.health === 'suspected') {
      node.health = 'alive';
      context.store.save();
      events.publish({ kind: 'cleared', ...peerAndMaster(node) });
    } else if (node.health === 'failed') this.clearFailure(node);
  }

  /** Handles gossip about a recent PONG from a node, which postpones this node's next PING to it. */
  pongReported(node: KnownNode, pongReceivedMs: number): void {
    const { nowMs, view, values } = this.dependencies.context;
    // Do not postpone the already rare PINGs, because they also refresh this node's view of the other's role and slots.
    if (view.usesShardElections) return;
    // Other nodes may still reach a master that is cut off from its replicas and so cannot acknowledge writes.
    const mustNoticeCut = this.dependencies.context.isDurable && values['cluster-election-delay'] === 'fast';
    if (mustNoticeCut && node === view.myself.master) return;
    const isHealthy = node.health === 'alive' && node.pingSentMs === 0;
    if (!isHealthy || this.recordOf(node).reports.count(nowMs) > 0) return;
    // The clocks of two nodes may differ a little.
    if (pongReceivedMs <= nowMs + 500) node.pongReceivedMs = Math.max(node.pongReceivedMs, pongReceivedMs);
  }

  /** A master reports that a node is down. */
  failureReported(reporter: KnownNode, node: KnownNode): void {
    const { nowMs, log } = this.dependencies.context;
    const { reports, retractors } = this.recordOf(node);
    retractors.delete(reporter);
    if (!reports.has(reporter.id, nowMs)) {
      log.verbose(`Node ${describeNode(reporter)} reported node ${describeNode(node)} as not reachable.`);
    }
    reports.report(reporter.id, nowMs);
    this.countReports(node);
    this.adoptMajorityReports(reporter, node);
  }

  /**
   * Lets a replica of a durable shard mark its master as FAIL from the voters' reports, because the FAIL message is sent only once. A
   * master that is cut off from the voters serves nobody, even if its replicas reach it. The replica first waits for as long as the voters
   * keep the FAIL mark of a master that has returned.
   */
  private adoptMajorityReports(reporter: KnownNode, node: KnownNode): void {
    const { nowMs, view, log } = this.dependencies.context;
    if (node !== view.myself.master || node.health !== 'alive' || !this.dependencies.context.isDurable)
      return;
    if (!this.isReportedByVoters(node)) return;
    const record = this.recordOf(node);
    record.reportedSinceMs = Math.min(record.reportedSinceMs, nowMs);
    if (nowMs - record.reportedSinceMs <= 2 * this.timeoutMs + this.pingIntervalMs) return;
    log.notice(`Marking node ${node.id} as failing, because a majority of the masters cannot reach it.`);
    this.adoptFailure(reporter, node);
  }

  private isReportedByVoters(node: KnownNode): boolean {
    const { nowMs, view } = this.dependencies.context;
    const { reports } = this.recordOf(node);
    const voters = [...view.nodes].filter(({ id, slots }) => slots.size > 0 && reports.has(id, nowMs));
    return voters.length >= majorityOf(view.size);
  }

  /** A master reports that a node is reachable. */
  failureWithdrawn(reporter: KnownNode, node: KnownNode): void {
    const { nowMs, log } = this.dependencies.context;
    const record = this.recordOf(node);
    const { reports, retractors } = record;
    if (record.reportedSinceMs !== Infinity && !this.isReportedByVoters(node))
      record.reportedSinceMs = Infinity;
    // Ignore retractions during the first node timeout, because that gossip may predate the failure.
    if (node.health === 'failed' && nowMs - node.failedAtMs > this.timeoutMs) retractors.add(reporter);
    if (!reports.has(reporter.id, nowMs)) return;
    reports.withdraw(reporter.id);
    log.verbose(`Node ${describeNode(reporter)} reported node ${describeNode(node)} is back online.`);
  }

  /** Whether a node is marked as FAIL here although some master reaches it again, and so would vote for none of its replicas. */
  isFailureRetracted(node: KnownNode): boolean {
    if (node.health !== 'failed') return false;
    return [...this.recordOf(node).retractors].some(
      ({ health, slots }) => health === 'alive' && slots.size > 0,
    );
  }

  reportsAbout(node: KnownNode): number {
    return this.recordOf(node).reports.count(this.dependencies.context.nowMs);
  }

  /** A FAIL message: a majority of the masters has agreed that a node has failed. */
  handleFail(sender: KnownNode, node: KnownNode): void {
    const { view, log } = this.dependencies.context;
    if (node === view.myself || node.health === 'failed') return;
    log.notice(`FAIL message received from ${describeNode(sender)} about ${describeNode(node)}`);
    this.adoptFailure(sender, node);
  }

  private adoptFailure(sender: KnownNode, node: KnownNode): void {
    this.recordOf(node).agreement.adopt(this.dependencies.context.nowMs);
    this.markFailed(node);
    this.dependencies.events.publishReportedFailure(node, sender);
  }

  /** Sends due PINGs, suspects silent nodes, and replaces stuck links. Returns the next deadline. */
  runDue(nowMs: number): number {
    const { view } = this.dependencies.context;
    let nextMs = this.sample(nowMs);
    for (const node of [...view.nodes]) {
      if (node === view.myself || node.membership !== 'member') continue;
      nextMs = Math.min(nextMs, this.check(node, nowMs));
    }
    return Math.min(nextMs, this.checkMachineOfMaster(nowMs));
  }

  /**
   * Suspects this replica's master if its entire machine is silent, unless a bus message has arrived from it since. Returns the next
   * deadline.
   */
  private checkMachineOfMaster(nowMs: number): number {
    const { context, masterLoss } = this.dependencies;
    const { master } = context.view.myself;
    if (master?.health !== 'alive' || master.dataReceivedMs >= masterLoss.reportedAtMs) return Infinity;
    if (nowMs < masterLoss.machineSilentAtMs) return masterLoss.machineSilentAtMs;
    if (master.pingSentMs === 0) this.ping(master);
    this.suspect(master, Math.round(nowMs - master.dataReceivedMs));
    return Infinity;
  }

  private check(node: KnownNode, nowMs: number): number {
    const { timeoutMs } = this;
    const roundMs = this.isPingedOnlyBySampling(node)
      ? this.dependencies.context.view.nodeCount * SAMPLE_INTERVAL_MS
      : 0;
    const pingIntervalMs =
      (node.health === 'alive' ? this.pingSlowdownFactor : 1) *
      Math.max(this.pingIntervalMs, UNSAMPLED_ROUNDS * roundMs);
    if (nowMs >= this.linkReplacementMs(node)) this.dependencies.bus.reconnect(node);
    if (node.pingSentMs === 0 && (node.hasNoAddress || nowMs > node.pongReceivedMs + pingIntervalMs))
      this.ping(node);
    const suspicion = this.dependencies.suspicions.of(node);
    // Redis suspects a node after the timeout, not exactly at it.
    const toleranceMs = timeoutMs + 1;
    const deadlineMs = this.excusedDeadlineMs(node, suspicion.deadlineMs(toleranceMs), toleranceMs);
    const finding = this.dependencies.deadMasters.check(node, nowMs);
    if (finding === 'dead' || (node.health === 'alive' && nowMs >= deadlineMs))
      this.suspect(node, Math.round(nowMs - (suspicion.silentSinceMs ?? nowMs)));
    const pingMs = node.pingSentMs === 0 ? node.pongReceivedMs + pingIntervalMs + 1 : Infinity;
    const suspectMs = node.health === 'alive' ? deadlineMs : Infinity;
    return Math.min(pingMs, suspectMs, this.linkReplacementMs(node), finding === 'dead' ? Infinity : finding);
  }

  private excusedDeadlineMs({ id }: KnownNode, deadlineMs: number | null, toleranceMs: number): number {
    if (deadlineMs === null) return Infinity;
    const excusedUntilMs = this.dependencies.masterLoss.busyPeers.excusedUntilMs(
      id,
      deadlineMs - toleranceMs,
    );
    return Math.max(deadlineMs, excusedUntilMs + toleranceMs);
  }

  /** Pings a node. Without a connection the timeout starts as if a PING had been sent. */
  private ping(node: KnownNode): void {
    const { bus, messenger, suspicions } = this.dependencies;
    if (bus.isConnectedTo(node)) messenger.ping(node);
    else suspicions.pingPending(node);
  }

  /**
   * When to replace the link to a node that does not respond; Infinity if no PING is pending. A node that still sends on its own link gets
   * more time, but not indefinitely as it would in Redis: after a crash of its machine the node no longer knows the old link, and the PING
   * may be lost.
   */
  private linkReplacementMs(node: KnownNode): number {
    const link = this.dependencies.bus.linkTo(node);
    if (link === null || node.pingSentMs === 0) return Infinity;
    const halfMs = Math.max(Math.floor(this.timeoutMs / 2), MIN_TIMEOUT_MS);
    const silenceEndMs = Math.min(node.dataReceivedMs + halfMs, node.pingSentMs + 2 * this.timeoutMs);
    // Keep the link to a busy node, because a break of that link would be the first evidence of its death.
    const overdueMs = this.excusedDeadlineMs(node, node.pingSentMs + halfMs, halfMs);
    return Math.max(link.createdAtMs + this.timeoutMs, overdueMs, silenceEndMs) + 1;
  }

  private get nextSampleMs(): number {
    return this.sampledAtMs + this.pingSlowdownFactor * SAMPLE_INTERVAL_MS;
  }

  /** Pings a randomly sampled node if that is due. Returns the time of the next sample. */
  private sample(nowMs: number): number {
    if (nowMs < this.nextSampleMs) return this.nextSampleMs;
    this.sampledAtMs = nowMs;
    const { context, bus, messenger, random } = this.dependencies;
    const nodes = [...context.view.nodes];
    let oldest: KnownNode | null = null;
    for (let draws = 0; draws < SAMPLE_SIZE; draws++) {
      const node = nodes[random.integer(nodes.length)];
      if (node === context.view.myself || node.membership !== 'member') continue;
      if (node.pingSentMs !== 0 || !bus.isConnectedTo(node)) continue;
      if (oldest === null || node.pongReceivedMs < oldest.pongReceivedMs) oldest = node;
    }
    if (oldest !== null) messenger.ping(oldest);
    return this.nextSampleMs;
  }

  private suspect(node: KnownNode, silentMs: number): void {
    const { context, messenger, events } = this.dependencies;
    node.health = 'suspected';
    events.publish({ kind: 'suspected', ...peerAndMaster(node), silentMs });
    if (context.view.myself.isMaster) messenger.broadcastPongToMasters(node);
    this.countReports(node);
  }

  /** Marks a suspected node as failed if a majority of the masters with slots suspects it. */
  private countReports(node: KnownNode): void {
    const { context, events, messenger } = this.dependencies;
    const { nowMs, view } = context;
    if (node.health !== 'suspected') return;
    const { agreement, reports } = this.recordOf(node);
    const agreeing = reports.count(nowMs) + (view.myself.isMaster ? 1 : 0);
    const quorum = majorityOf(view.size);
    if (agreement.evaluate(nowMs, true, agreeing, quorum) !== 'reached') return;
    this.markFailed(node);
    events.publish({ kind: 'confirmed', master: peerReference(node), agreeing, quorum });
    messenger.broadcastFail(node);
  }

  private markFailed(node: KnownNode): void {
    const { nowMs, store } = this.dependencies.context;
    node.health = 'failed';
    node.failedAtMs = nowMs;
    this.recordOf(node).retractors.clear();
    const { deadMasters, suspicions } = this.dependencies;
    this.recordOf(node).isEarly =
      deadMasters.isEnabled && !suspicions.of(node).isOverdue(nowMs, this.timeoutMs);
    store.save();
  }

  /** Clears the FAIL mark. A master with slots keeps it for a while, because a replica may be taking over its slots. */
  private clearFailure(node: KnownNode): void {
    const { context, events } = this.dependencies;
    const { nowMs, log, store } = context;
    const hasSlots = node.isMaster && node.slots.size > 0;
    const failureMs = Math.min(2 * this.timeoutMs, this.recordOf(node).isEarly ? EARLY_FAILURE_MS : Infinity);
    if (hasSlots && nowMs - node.failedAtMs <= failureMs) return;
    // Keep the mark while the voters are still cut off from this replica's master, because they send FAIL only once.
    const { myself, size } = context.view;
    if (hasSlots && node === myself.master && this.reportsAbout(node) >= majorityOf(size)) return;
    const how = hasSlots
      ? ' is reachable again and nobody is serving its slots after some time.'
      : `${node.isMaster ? 'master without slots' : 'replica'} is reachable again.`;
    log.notice(`Clear FAIL state for node ${describeNode(node)}:${hasSlots ? '' : ' '}${how}`);
    node.health = 'alive';
    this.recordOf(node).agreement.clear();
    store.save();
    events.publish({ kind: 'cleared', ...peerAndMaster(node) });
  }
}
