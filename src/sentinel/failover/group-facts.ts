/** A sentinel's knowledge of a group, as facts for the decisions in src/failover/. */
import type { ElectionFacts, ElectionMode, Elector } from '../../failover/sentinel/election-types.js';
import type { Epoch } from '../../failover/epoch.js';
import type { NamedRefusal } from '../../failover/events.js';
import type { LeadershipFacts, PromotionMethod } from '../../failover/sentinel/sentinel-leadership-types.js';
import { rankReplicas, type Ranking } from '../../failover/replica-ranking.js';
import type { MonitoredMaster } from '../instances/master.js';
import { hasEnoughResponders, rankingIfQuorumResponds } from './durable-readiness.js';

/** Voters and ranking are computed on use, because most calls need neither. */
export class GroupFacts implements ElectionFacts {
  readonly confirmed: boolean;
  readonly quorum: number;
  readonly failoverTimeoutMs: number;
  readonly isDurable: boolean;
  readonly hasSuccessor: boolean;
  #peers: readonly Elector[] | null = null;
  #ranking: Ranking | null = null;

  constructor(
    private readonly master: MonitoredMaster,
    readonly acting: boolean,
    readonly electionTimeoutMs: number,
    readonly sharedEpoch: Epoch | null,
    private readonly masters: ReadonlyMap<string, MonitoredMaster>,
    private readonly nowMs: number,
  ) {
    this.confirmed = master.hasFailed;
    this.quorum = master.settings.quorum;
    this.failoverTimeoutMs = master.settings.failoverTimeoutMs;
    this.isDurable = master.isDurable;
    this.hasSuccessor = master.successor !== null;
  }

  get peers(): readonly Elector[] {
    return (this.#peers ??= Array.from(this.master.peers.values(), ({ elector }) => elector));
  }

  /** Masters that die together are not suspected simultaneously, so one counts as failed after half of its timeout. */
  get otherFailures(): number {
    let count = 0;
    for (const other of this.masters.values()) {
      if (other === this.master) continue;
      if (other.refusedSinceMs !== null || other.link.suspicion.isOverdue(this.nowMs, other.downAfterMs / 2))
        count++;
    }
    return count;
  }

  get eligibleReplicas(): number {
    return isOnlyCandidate(this.master, this.nowMs) ? 1 : this.#answering.ranked.length;
  }

  get refusals(): readonly NamedRefusal[] {
    return refusalsOf(this.#answering);
  }

  get #answering(): Ranking {
    return (this.#ranking ??= rankingIfQuorumResponds(this.master, rankGroup(this.master, this.nowMs)));
  }
}

/**
 * The replicas that could be promoted now, best first, and the refused ones.
 * @param acceptsLoss in a durable group, replicas that may lack acknowledged writes are not refused
 */
export function rankGroup(master: MonitoredMaster, nowMs: number, acceptsLoss = false): Ranking {
  const facts = [...master.replicas.values()].map((replica) =>
    replica.facts(nowMs, master.settings.failoverTimeoutMs, acceptsLoss),
  );
  const limits = master.eligibilityLimits(nowMs);
  return rankReplicas(
    facts,
    acceptsLoss ? { ...limits, membersOnly: false, maxMasterLinkDownMs: Infinity } : limits,
  );
}

/** Whether a durable group can get a master only by the promotion of the monitored server itself. */
export function isOnlyCandidate(master: MonitoredMaster, nowMs: number): boolean {
  return (
    master.isStrandedMember(nowMs) &&
    hasEnoughResponders(master) &&
    rankGroup(master, nowMs).ranked.length === 0
  );
}

export function refusalsOf({ refused }: Ranking): NamedRefusal[] {
  return refused.map(({ replica, refusal }) => ({ replica: replica.name, refusal }));
}

export function promotionMethodOf(master: MonitoredMaster, mode: ElectionMode): PromotionMethod {
  switch (mode) {
    case 'coordinated':
      return 'switchover';
    case 'planned':
      return 'planned-switchover';
    case 'accepting-loss':
      return 'lossy-promotion';
    case 'forced':
      return 'promotion';
    case 'automatic':
      return master.successor !== null && !master.hasFailed ? 'adoption' : 'promotion';
  }
}

/** A master that has switched over disconnects its clients, and a sentinel reconnects within this time. */
const RECONNECTION_MS = 500;

export function leadershipFacts(
  master: MonitoredMaster,
  nowMs: number,
  acting: boolean,
  reconfigurationTimeoutMs: number,
): LeadershipFacts {
  const { failoverTimeoutMs, parallelSyncs } = master.settings;
  const { promotedReplica: promoted, link } = master;
  // A replica's name may have resolved only after the election, and its INFO then shows that the master is alive.
  const isMasterAlive = master.isOnlyUnresolved && !master.election.forced;
  return {
    acting,
    replicas: [...master.replicas.values()].map((replica) => ({
      ...replica.facts(nowMs, failoverTimeoutMs, master.leadership?.acceptsLoss),
      ...(isMasterAlive ? { promotionRefused: 'the master is alive, only its name does not resolve' } : {}),
      isAwaited: replica.isAwaited,
      reportNumber: replica.reportNumber,
      // A server of a durable group is of use only when it leads.
      reportsMaster:
        replica.reportedRole === 'master' && (replica.durable === null || replica.leadingTerm !== null),
      followsPromoted: promoted !== null && replica.follows(promoted.address),
      masterLinkUp: replica.masterLinkUp,
      followsReplica: master.replicas.values().some(({ address }) => replica.follows(address)),
      isProtected:
        replica.isOutsider || (replica.verdict.kind === 'ahead' && !master.dataLoss.holders.has(replica)),
    })),
    limits: master.eligibilityLimits(nowMs),
    failoverTimeoutMs,
    reconfigurationTimeoutMs,
    isMasterLost: master.agreement.holds,
    isMasterClosed:
      master.isDurable && !link.isUp && nowMs - (link.pingPendingSinceMs ?? nowMs) >= RECONNECTION_MS,
    isMasterDown: master.suspected || link.refusals.hasBegun,
    masterSilentMs: nowMs - (link.pingPendingSinceMs ?? nowMs),
    masterService: master.service,
    downAfterMs: master.downAfterMs,
    successor: master.successor?.name ?? null,
    // The new master of a durable group acknowledges nothing until it has as many replicas as a write needs.
    parallelSyncs: Math.max(parallelSyncs, promoted?.durable?.acknowledgements ?? 0),
  };
}
