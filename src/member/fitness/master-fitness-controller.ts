/**
 * Applies decisions/master-fitness.ts: sets the server's election penalty, reports its weaknesses, and switches over from a master that is
 * degraded, or whose data differ from the majority's.
 */
import { MAX_ELECTION_PENALTY } from '../../base/config/directives/replication.js';
import { reasonOf } from '../../client/errors.js';
import { ReplyError } from '../../client/reply.js';
import {
  decideSwitchover,
  electionPenaltyOf,
  isWorthReporting,
  successorOfOutvoted,
  weaknessesOf,
  weaknessCondition,
  type ServerFitness,
  type SwitchoverDecision,
} from '../decisions/master-fitness.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import { isSpreadEvenlyWith } from '../decisions/shard-roles.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import { memberOfServer, serverAddress, type MemberName } from '../model/member-list.js';
import { NO_EVICTION } from '../model/memory-budget.js';
import type { MemberCondition } from '../model/status-conditions.js';
import { WEAKNESSES, type Fitness, type Weakness } from '../model/status-report.js';
import { hasReached } from '../model/reconcile-scheduler.js';
import type { ServerProcess } from '../components/server-process.js';
import {
  decideMemoryFloor,
  exceedsLocalLimit,
  overLimitCondition,
  lowMemoryCondition,
  shortageOn,
} from '../decisions/memory-capacity.js';
import type { Leader } from '../decisions/shard-view.js';
import type { Peers } from '../peers/peers.js';
import { connectAs, type SentinelPortContext } from '../sentinel-port/context.js';
import {
  COMMAND_TIMEOUT_MS,
  LOAD_CYCLE_MS,
  OUTVOTED_MASTER_MS,
  PREDECESSOR_STOP_MS,
  WEAK_MASTER_MS,
  WEAKNESS_REPORT_DELAY_MS,
} from '../timeouts.js';
import { ClockSkewController } from './clock-skew-controller.js';
import { MachineLatencyMonitor } from './machine-latency-monitor.js';
import { LinkLatencyMonitor } from './link-latency-monitor.js';
import { ReplicaTakeoverController } from './replica-takeover-controller.js';

/**
 * A member waits this many times longer before its next switchover than before its first, because a switchover can fail, and an election
 * can undo it.
 */
const RETRY_DELAY_FACTOR = 30;

export class MasterFitnessController {
  readonly clock: ClockSkewController;
  private readonly latencyMonitor: MachineLatencyMonitor;
  readonly links: LinkLatencyMonitor;
  private readonly takeover: ReplicaTakeoverController;
  private linkDelayMs = 0;
  private readonly conditionTimer: StatusConditionTimer<
    Weakness | MemberName | 'leading' | 'outclassed' | 'outvoted' | 'sound master'
  >;
  private server: ServerProcess | null = null;
  private peerNames: readonly MemberName[] = [];
  private settings: Pick<Fitness, 'priority' | 'isInPreferredZone'> = {
    priority: 0,
    isInPreferredZone: false,
  };
  /** Why this replica would evict keys as the master. */
  private shortage: string | null = null;
  private floorBytes = NO_EVICTION;
  private hasSetElectionPenalty = false;
  private yieldedFor: Weakness | undefined;
  private nextAttemptAtMs = -Infinity;
  private nextResignationAtMs = -Infinity;
  /** The state at this server's last reconciliation as a replica; null if that master has gone away since. */
  private asReplica: {
    readonly master: Leader;
    readonly memberRunId: string | undefined;
    readonly weaknesses: readonly Weakness[];
  } | null = null;

  constructor(
    private readonly context: SentinelPortContext,
    peers: Pick<Peers, 'roundTripMs' | 'clockOffsetMs'>,
  ) {
    const { platform } = context.machine;
    this.conditionTimer = new StatusConditionTimer(context.schedule);
    this.clock = new ClockSkewController(context, peers);
    this.links = new LinkLatencyMonitor(context);
    this.takeover = new ReplicaTakeoverController(context.schedule, this.links);
    this.latencyMonitor = new MachineLatencyMonitor(platform, {
      peers: () => this.peerNames,
      roundTripMs: (name) => peers.roundTripMs(name),
      fsyncMs: () => this.numberInView('usual_fsync_ms'),
      serverCores: () => context.usedCores(),
    });
  }

  get report(): Fitness {
    const { correctionMs } = this.clock;
    return {
      delaysMs: {
        link: this.linkDelayMs,
        clock: Math.abs(correctionMs ?? 0),
        ...this.latencyMonitor.delaysMs,
      },
      links: this.links.report,
      clockCorrectionMs: correctionMs ?? undefined,
      yieldedFor: this.yieldedFor,
      ...this.settings,
    };
  }

  /** @param isQuiet the group is healthy, and this member's proxy has no clients */
  heartbeat(isQuiet: boolean): void {
    this.clock.heartbeat();
    if (!isQuiet || this.server?.view?.isIdle === false) this.links.probeIdleMasterNow();
  }

  /** Stops the link probes until the next reconciliation, because the member no longer participates in the group. */
  suspend(): void {
    this.links.close();
  }

  close(): void {
    this.latencyMonitor.close();
    this.links.close();
  }

  /** @param server null for a witness */
  reconcile(local: LocalGroupView, server: ServerProcess | null): MemberCondition[] {
    const { conditionTimer } = this;
    this.latencyMonitor.start();
    this.server = server;
    this.peerNames = server === null ? [] : local.peers;
    const shortage =
      server === null ? null : shortageOn(local.groupView, local.shard, local.localServer.name);
    // Without a master the size of the data is unknown, so the last result is kept for the election.
    if (local.shard.master !== null) this.shortage = shortage;
    const isOutvoted = this.numberInView('is_outvoted') === 1;
    const isLastResort = isOutvoted || this.shortage !== null;
    this.settings = {
      priority:
        this.numberInView('never_fails_over') === 1 || isLastResort
          ? 0
          : this.numberInView('durable_priority'),
      isInPreferredZone: this.numberInView('in_preferred_zone') === 1,
    };
    const { links, shard } = local;
    const followed =
      recordedMaster(server, this.context.settings.shard?.number) ?? shard.leader?.name ?? null;
    this.links.reconcile(local, followed);
    this.linkDelayMs = Math.round(links.delayMs(local.localServer.name));
    const own = { name: local.localServer.name, ...this.report };
    const others = shard
      .serversOf(this.peerNames)
      .flatMap(({ name, fitness }) => (fitness === undefined ? [] : { name, ...fitness }));
    this.setElectionPenalty(isLastResort ? MAX_ELECTION_PENALTY : electionPenaltyOf(own));
    this.floorBytes = decideMemoryFloor(local, this.floorBytes);
    server?.ensure('floor', ['CONFIG', 'SET', 'memory-limit-floor', String(this.floorBytes)]);
    if (server !== null) this.takeover.reconcile(local, server, followed, [own, ...others]);

    const weaknesses = weaknessesOf(own, others);
    const isMaster = local.localServer.view?.isLeading === true;
    const accepted = this.acceptedWeaknesses(local, weaknesses);
    const fitsLayout = (name: MemberName): boolean => isSpreadEvenlyWith(local, name);
    const plannedSwitchover = isMaster ? decideSwitchover(own, others, accepted, fitsLayout) : null;
    if (
      conditionTimer.hasHeld('outclassed', plannedSwitchover !== null, WEAK_MASTER_MS) &&
      plannedSwitchover !== null
    )
      this.plannedSwitchover(local, own, plannedSwitchover);

    if (conditionTimer.hasHeld('outvoted', isMaster && isOutvoted, OUTVOTED_MASTER_MS))
      this.resign(local, others);

    const master = [own, ...others].find(({ name }) => name === shard.master?.name);
    const hasWeakMaster = master !== undefined && weaknessesOf(master, [own, ...others]).length > 0;
    if (conditionTimer.hasHeld('sound master', !hasWeakMaster, LOAD_CYCLE_MS)) this.yieldedFor = undefined;

    const linkConditions = local.peers.flatMap((name) => {
      const condition = links.conditionFor(own.name, name);
      return conditionTimer.hasHeld(name, condition !== null, WEAKNESS_REPORT_DELAY_MS) && condition !== null
        ? condition
        : [];
    });
    return WEAKNESSES.filter((each) => each !== 'link')
      .filter((each) => conditionTimer.hasHeld(each, weaknesses.includes(each), WEAKNESS_REPORT_DELAY_MS))
      .filter((each) => isWorthReporting(each, own, others, isMaster))
      .map((each) => weaknessCondition(own, each))
      .concat(linkConditions, this.memoryConditions(local));
  }

  private memoryConditions(local: LocalGroupView): MemberCondition[] {
    if (this.shortage !== null) return [lowMemoryCondition(local.localServer.name, this.shortage)];
    const hasFloor = this.floorBytes > 0 && this.floorBytes !== NO_EVICTION;
    return hasFloor && exceedsLocalLimit(local) ? [overLimitCondition(local.localServer.name)] : [];
  }

  private numberInView(name: string): number {
    return Number(this.server?.view?.info.get(name) ?? 0);
  }

  private setElectionPenalty(penalty: number): void {
    this.hasSetElectionPenalty ||= penalty > 0;
    if (this.hasSetElectionPenalty)
      this.server?.ensure('handicap', ['CONFIG', 'SET', 'durable-handicap', String(penalty)]);
  }

  /**
   * The weaknesses that this server already had when an operator made it the master. A switchover for the former master's shutdown uses the
   * same command, but is no such choice.
   */
  private acceptedWeaknesses(
    { groupView, localServer: { view }, shard }: LocalGroupView,
    weaknesses: readonly Weakness[],
  ): readonly Weakness[] {
    if (view === null) return [];
    const isEstablished = this.conditionTimer.hasHeld('leading', view.master === null, PREDECESSOR_STOP_MS);
    if (view.master !== null) {
      const { master, leader } = shard;
      if (master !== null && leader !== null)
        this.asReplica = { master: leader, memberRunId: groupView.reportOf(leader.name)?.runId, weaknesses };
    } else if (!isEstablished && this.asReplica !== null) {
      const former = groupView.reportOf(this.asReplica.master.name);
      if (former?.phase !== 'running' || former.runId !== this.asReplica.memberRunId) this.asReplica = null;
    }
    if (this.takeover.attemptedTerm === this.asReplica?.master.term) return [];
    return this.numberInView('leads_by_order') === 1 ? (this.asReplica?.weaknesses ?? []) : [];
  }

  /**
   * Switches over from a master whose data differ from the majority's. Unlike a degraded master it does not wait for a steady group,
   * because its clients may read wrong values.
   */
  private resign(local: LocalGroupView, others: readonly ServerFitness[]): void {
    const { schedule, log } = this.context;
    const { groupView, shard, localServer } = local;
    const successor = successorOfOutvoted(
      others.filter(({ name }) => shard.isInSync(name) && groupView.reportOf(name)?.phase === 'running'),
    );
    if (successor === undefined || !hasReached(schedule, this.nextResignationAtMs)) return;
    this.nextResignationAtMs = schedule.monotonicMs() + 2 * COMMAND_TIMEOUT_MS;
    log.warning(
      `The data of ${localServer.name} differ from those of the majority. Switching over to ${successor}.`,
    );
    this.switchOver(local, successor);
  }

  private plannedSwitchover(
    local: LocalGroupView,
    own: ServerFitness,
    { successor, weakness }: SwitchoverDecision,
  ): void {
    const { context } = this;
    const nowMs = context.machine.platform.clock.monotonicMs();
    if (nowMs < this.nextAttemptAtMs || !local.groupView.isSteady) return;
    this.nextAttemptAtMs = nowMs + RETRY_DELAY_FACTOR * WEAK_MASTER_MS;
    this.yieldedFor = weakness;
    context.log.notice(`${weaknessCondition(own, weakness).text} Switching over to ${successor}.`);
    this.switchOver(local, successor);
  }

  private switchOver({ groupView, localServer }: LocalGroupView, successor: MemberName): void {
    const { context } = this;
    const { host, port } = serverAddress(successor, context.settings);
    const [receiver, command] = groupView.list.isCluster
      ? [{ host, port }, ['CLUSTER', 'FAILOVER']]
      : [
          serverAddress(localServer.name, context.settings),
          ['FAILOVER', 'TO', host, `${port}`, 'TIMEOUT', `${COMMAND_TIMEOUT_MS}`],
        ];
    const connection = connectAs(context, 'member', receiver);
    connection.ask(
      command,
      (error, reply) => {
        connection.close();
        const problem = error ?? (reply instanceof ReplyError ? reply : null);
        if (problem !== null) context.log.warning(`Cannot switch over to ${successor}: ${reasonOf(problem)}`);
      },
      COMMAND_TIMEOUT_MS,
    );
  }
}

/** The master according to the server's membership record, which still names an unreachable master when the group view has no leader. */
function recordedMaster(server: ServerProcess | null, shard: number | undefined): MemberName | null {
  const record = server?.view?.record;
  const name = record?.members.find(({ id }) => id === record.master)?.name;
  return name === undefined ? null : memberOfServer(name, shard);
}
