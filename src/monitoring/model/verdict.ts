/** Predicts the failover that would follow if the master of a group died now. The replicas are ranked by the function that failovers use. Pure. */
import { describeRefusal, rankReplicas, type ReplicaFacts } from '../../failover/replica-ranking.js';
import { counted, formatBytes, formatDuration, listed } from '../format.js';
import { numberIn } from '../reading/member-text.js';
import type { Mode } from '../reading/reading.js';
import { lagOf } from './replica-facts.js';
import type { Verdict } from './status.js';
import { numberSetting, settingOf, type Candidate, type Group } from './topology.js';

/** A verdict, with the part of its obstacle that is not about votes. */
export interface Judgement {
  readonly verdict: Verdict;
  readonly replicaObstacle: string | null;
}

export function judge(group: Group, mode: Mode): Judgement {
  const { master, replicas, limits, votes } = group;
  const ranking = rankReplicas(
    replicas.map(({ facts }) => facts),
    limits,
  );
  const refused = ranking.refused.map(({ replica, refusal }) => ({
    replica: replica.name,
    reason: refusal.kind === 'promotion-refused' ? refusal.text : describeRefusal(refusal),
  }));
  const best = replicas.find(({ facts }) => facts === ranking.ranked[0]);
  const replicaObstacle =
    best === undefined ? noSuccessor(refused) : (group.obstacle ?? obstacleTo(best, group));
  const voters = mode === 'sentinel' ? 'sentinel' : 'master';
  const voteObstacle = `${counted(votes.working, voters)} would vote, and a failover needs ${votes.needed}`;
  const obstacle = votes.working < votes.needed ? voteObstacle : replicaObstacle;
  const outage = outageOf(group);
  const health = outage !== null ? 'down' : obstacle !== null ? 'at-risk' : 'healthy';
  const premise =
    outage === null ? `If ${master.address} died now,` : `${master.address} is down: ${outage}.`;
  const facts = { health, outage, obstacle, refused } as const;
  if (best === undefined || obstacle !== null) {
    const text = `${premise} ${outage === null ? 'no replica would' : 'No replica can'} take over: ${obstacle}.`;
    const nothing = { successor: null, rivals: [], takesMs: null, takesAfterExitMs: null, loss: null };
    return { verdict: { ...facts, text, ...nothing }, replicaObstacle };
  }
  const { takesMs, takesAfterExitMs } = group;
  const rivals = mode === 'cluster' ? rivalsOf(best.facts, ranking.ranked) : [];
  const who = rivals.length === 0 ? best.address : `${best.address} (or ${listed(rivals)})`;
  const sooner =
    takesAfterExitMs < takesMs ? `, or ${formatDuration(takesAfterExitMs)} if only its process ends` : '';
  const loss = lossAt(best, group);
  const isReplaced = outage !== null && (!master.isAlive || master.isSuspected);
  const text = isReplaced
    ? `${premise} ${who} is to take over.`
    : `${outage === null ? premise : `${premise} If it died,`} ${who} would take over in about ${formatDuration(takesMs)}${sooner}. ${loss}`;
  const verdict = { ...facts, text, successor: best.address, rivals, takesMs, takesAfterExitMs, loss };
  return { verdict, replicaObstacle };
}

function noSuccessor(refused: Verdict['refused']): string {
  if (refused.length === 0) return 'it has no replica';
  return listed(refused.map(({ replica, reason }) => `${replica} (${reason})`));
}

/** Why the promotion of the best replica would not give clients a working master with their data. */
function obstacleTo(best: Candidate, { master, replicas, limits }: Group): string | null {
  const others = replicas.filter((replica) => replica !== best && !replica.facts.suspected).length;
  if (limits.membersOnly) {
    const survives = master.info.get('durable_survives_failure');
    const acknowledgements = numberIn(best.info, 'min_replicas_to_acknowledge') ?? 1;
    if (others < acknowledgements) {
      return `a durable master needs ${counted(acknowledgements, 'replica')}, and the new one would have ${others}`;
    }
    return survives === '0' ? 'the durable group would not survive one more failure' : null;
  }
  if (best.facts.dataGeneration === 0)
    return `${best.address} has none of the data, and no other replica is eligible`;
  const needed = numberSetting(best, 'min-replicas-to-write') ?? 0;
  return others < needed
    ? `${best.address} would refuse writes, because min-replicas-to-write is ${needed}`
    : null;
}

/** Why the master does not take writes now. */
function outageOf({ master, replicas, outage }: Group): string | null {
  const { info } = master;
  if (!master.isAlive) return master.problem?.text ?? 'it does not answer';
  if (master.isSuspected) return 'most voters do not reach it';
  if (info.get('role') === 'slave') return 'it acts as a replica';
  if (info.get('loading') === '1') return 'it is loading its data';
  if (replicas.some((replica) => replica.info.get('empty_master') === 'refused'))
    return 'it has come back empty';
  const isLeading = (info.get('durable_state') ?? 'leading') === 'leading';
  const lacksReplicas =
    (numberIn(info, 'durable_members_connected') ?? Infinity) <
      (numberIn(info, 'min_replicas_to_acknowledge') ?? 0) ||
    (numberIn(info, 'min_slaves_good_slaves') ?? Infinity) <
      (numberSetting(master, 'min-replicas-to-write') ?? 0);
  if (!isLeading || info.get('durable_isolated') === '1' || lacksReplicas)
    return 'it has too few replicas to accept writes';
  const stopsOnError =
    settingOf(master, 'stop-writes-on-bgsave-error') === 'yes' && settingOf(master, 'save') !== '';
  const hasFailedSave = stopsOnError && info.get('rdb_last_bgsave_status') === 'err';
  if (hasFailedSave || info.get('aof_last_write_status') === 'err')
    return 'it refuses writes, because its disk fails';
  return outage;
}

function rivalsOf(best: ReplicaFacts, ranked: readonly ReplicaFacts[]): string[] {
  const isEqual = (other: ReplicaFacts): boolean =>
    other.offset === best.offset && other.isInPreferredZone === best.isInPreferredZone;
  return ranked.filter((other) => other !== best && isEqual(other)).map(({ name }) => name);
}

function lossAt(best: Candidate, { master, limits }: Group): string {
  if (limits.membersOnly) return 'No acknowledged write would be lost.';
  const downMs = best.facts.masterLinkDownMs;
  if (best.info.get('master_link_status') === 'down') {
    const since = downMs > 0 ? `for ${formatDuration(downMs)}` : 'now';
    return `Its link is down ${since}, and all writes since it broke would be lost.`;
  }
  const { lagBytes } = lagOf(best, master);
  const amount = lagBytes === null ? '' : ` (now ${formatBytes(lagBytes)})`;
  return `Writes that it has not received would be lost${amount}.`;
}
