/**
 * Predicts the failover that would follow if the master of a group, or its host, died now. Pure.
 *
 * A group is healthy on evidence alone: the master accepts writes, enough voters would vote, a replica would accept its promotion and would
 * then serve all data, and none of this is in doubt. The replicas are ranked by the function that failovers use.
 */
import { counted, formatBytes, formatDuration, listed } from '../../../base/text/format.js';
import { clusterElection } from './cluster-election-prediction.js';
import { hasLostData } from './data-loss-guard-status.js';
import { serverElection } from './durable-election-prediction.js';
import { fileProblem, type Elect, type Election } from './election-outcome.js';
import type { Doubt } from './doubt.js';
import { acceptsWrites } from './facts/observed-fact.js';
import {
  doubtsAboutSuccessor,
  expiredCertificates,
  risksOf,
  wrongSuspicion,
  type Risk,
} from './failover-risks.js';
import { lagOf } from './replica-ranking-inputs.js';
import { causedByFaulty, causedByInstance } from './rules/finding-references.js';
import { sentinelElection } from './sentinel-election-prediction.js';
import { splitBrain } from './split-brain.js';
import type { Verdict } from './status.js';
import {
  electsByItself,
  LOOPBACK,
  machineOf,
  nameIn,
  type Candidate,
  type Group,
  type Peer,
} from './topology.js';
import { doubtAboutWrites, outageOf, refusesPing, type Outage } from './write-availability.js';

/** A verdict, with the parts from which findings are made. */
export interface Judgment {
  readonly verdict: Verdict;
  readonly cause: Outage | null;
  /** The master is gone, and no replica has taken over in the time that this needs. */
  readonly isOverdue: boolean;
  readonly votes: Election['votes'];
  /** Why no replica would take over, apart from missing votes. */
  readonly replicaBlocker: string | null;
  readonly risks: readonly Risk[];
  readonly doubts: readonly Doubt[];
}

interface HostLoss extends Pick<Election, 'winners' | 'doubts'> {
  readonly risk: Risk | null;
}

/** A failover is overdue after twice its estimated time and this margin, which covers a split vote. */
const OVERDUE_MARGIN_MS = 10_000;

const ELECTIONS: Readonly<Record<Group['electors'], Elect>> = {
  sentinels: sentinelElection,
  masters: clusterElection,
  servers: serverElection,
};

export function judge(group: Group, timeMs: number): Judgment {
  const election = ELECTIONS[group.electors](group, new Set());
  const { votes, refused } = election;
  const replicaBlocker = replicaBlockerIn(election, group);
  const blocker = voteBlockerIn(election, group) ?? replicaBlocker;
  const cause = outageCauseOf(group, blocker);
  const outage = cause?.text ?? null;
  const { isAlive, lastHeardMs } = group.master;
  const isOverdue = !isAlive && timeMs - (lastHeardMs ?? timeMs) > 2 * group.takesMs + OVERDUE_MARGIN_MS;
  const winners = blocker === null ? election.winners : [];
  const directRisks =
    blocker === null
      ? [...risksOf(election, group), ...expiredCertificates([group.master, ...winners], timeMs)]
      : [];
  const hostLoss = outage === null && blocker === null ? hostLossOf(group) : null;
  const risks = [
    ...splitBrain(group),
    ...(outage === null ? wrongSuspicion(group) : []),
    ...(directRisks.length === 0 && hostLoss?.risk ? [hostLoss.risk] : directRisks),
  ];
  const doubts = [
    ...(outage === null ? [doubtAboutWrites(group.master) ?? []].flat() : []),
    ...election.doubts,
    ...(blocker === null ? doubtsAboutSuccessor(election, group) : []),
    ...(hostLoss?.doubts ?? []),
  ].filter((doubt, index, all) => all.findIndex(({ text }) => text === doubt.text) === index);
  const isProven = blocker === null && risks.length === 0 && !doubts.some(({ isDecisive }) => isDecisive);
  const [best, ...rivals] = winners;
  const facts: Omit<Verdict, 'text'> = {
    health: outage !== null ? 'down' : isProven ? 'healthy' : 'at-risk',
    acceptsWrites: acceptsWrites(group.master),
    outage,
    obstacle: blocker,
    refused,
    successor: best?.address ?? null,
    rivals: rivals.map(({ address }) => address),
    takesMs: best === undefined ? null : group.takesMs,
    takesAfterExitMs: best === undefined ? null : group.takesAfterExitMs,
    loss: best === undefined ? null : lossAt(best, group),
    risks: risks.map(({ text }) => text),
    unchecked: doubts.map(({ text }) => text),
    successorsWithoutHost: (hostLoss?.winners ?? winners).map(({ address }) => address),
  };
  const mentionsLoss = !risks.some(({ code }) => code === 'broken-replication');
  return {
    verdict: {
      ...facts,
      text: textOf(facts, group, { mentionsLoss, isOverdue, result: resultOf(election, outage !== null) }),
    },
    cause,
    isOverdue,
    votes,
    replicaBlocker,
    risks,
    doubts,
  };
}

/** Sentinels that suspect a working master and cannot replace it do not stop its writes. With its own timer a group decides who leads. */
function outageCauseOf(group: Group, blocker: string | null): Outage | null {
  const { master, suspicion, electors } = group;
  const own = outageOf(group);
  const isPowerless = electors === 'sentinels' && (blocker !== null || electsByItself(master));
  if (suspicion === undefined || isPowerless || !master.isAlive || (own !== null && master.response === null))
    return own;
  return own !== null && (refusesPing(master) || hasLostData(group))
    ? own
    : { title: 'The voters consider a running master down', text: suspicion };
}

/** Among servers each candidate counts its own votes. */
function voteBlockerIn({ votes: { known, working, needed } }: Election, { electors }: Group): string | null {
  if (known === 0) return 'no sentinel is known';
  const noun = electors === 'sentinels' ? 'sentinel' : 'master';
  const voters = working === 0 ? `no ${noun}` : `only ${counted(working, noun)}`;
  return electors !== 'servers' && working < needed
    ? `${voters} would vote, and a failover needs ${needed}`
    : null;
}

/** Describes the consequence of a blocked failover. Servers that elect by themselves need the sentinels only to announce the winner. */
function resultOf({ winners }: Election, isDown = false): string {
  if (!winners.some(electsByItself))
    return isDown ? 'No replica can take over' : 'no replica would take over';
  return `${isDown ? 'The' : 'the'} servers would elect a master, but clients that ask the sentinels would not find it`;
}

function replicaBlockerIn({ winners, refused }: Election, group: Group): string | null {
  if (winners.length > 0) return null;
  if (refused.length === 0) return 'it has no replica';
  return listed(refused.map(({ replica, reason }) => `${nameIn(group, replica)} (${reason})`));
}

/**
 * What is lost with the master's host. Null if nothing else fails with it, or if all instances are on one host, which the finding
 * `one-host` reports.
 */
function hostLossOf(group: Group): HostLoss | null {
  const { master, replicas, voters } = group;
  const host = machineOf(master);
  const others = [...new Set<Peer>([...replicas, ...voters])].filter((member) => member !== master);
  const members = others.filter((member) => machineOf(member) === host);
  if (host === LOOPBACK || members.length === others.length || members.length === 0) return null;
  const election = ELECTIONS[group.electors](group, new Set(members));
  const blocker = voteBlockerIn(election, group) ?? replicaBlockerIn(election, group);
  const cause =
    blocker === null ? [...risksOf(election, group)].at(0)?.text : `${resultOf(election)}: ${blocker}`;
  const winners = blocker === null ? election.winners : [];
  const doubts = [...election.doubts, ...(blocker === null ? doubtsAboutSuccessor(election, group) : [])];
  if (cause === undefined) return { winners, doubts, risk: null };
  const lacksVotes = election.votes.working < election.votes.needed;
  const risk: Risk = {
    code: 'shared-host',
    title: 'A master shares its host with members that its failover needs',
    text: `if the host ${host} failed, ${cause}`,
    members: [master, ...members],
    fix: (adviceWriter) => [lacksVotes ? adviceWriter.addVoter(voters) : adviceWriter.addReplica(master)],
    causedBy: [
      ...causedByFaulty(others.filter(({ isAlive }) => !isAlive)),
      ...voters
        .filter((voter) => fileProblem(voter, group.electors === 'sentinels' ? group.name : '') !== null)
        .map((voter) => causedByInstance(voter, 'unwritable-file')),
    ],
  };
  return { winners, doubts, risk };
}

function textOf(
  facts: Omit<Verdict, 'text'>,
  group: Group,
  { mentionsLoss, isOverdue, result }: { mentionsLoss: boolean; isOverdue: boolean; result: string },
): string {
  const { outage, obstacle, successor, rivals, risks, unchecked, successorsWithoutHost } = facts;
  const { master, takesMs, takesAfterExitMs, takesIfBusyMs } = group;
  const sentences = [
    outage === null
      ? `If ${master.name} died now,`
      : `${master.name} ${master.isAlive ? 'does not serve' : 'is down'}: ${outage}.`,
  ];
  const nameOf = (address: string): string => nameIn(group, address);
  const who = `${nameOf(successor ?? '')}${rivals.length === 0 ? '' : ` (or ${listed(rivals.map(nameOf))})`}`;
  if (successor === null) {
    sentences.push(`${result}: ${obstacle}.`);
  } else if (outage !== null && (!master.isAlive || master.isSuspected)) {
    sentences.push(isOverdue ? `${who} should have taken over by now.` : `${who} is expected to take over.`);
  } else {
    const later =
      takesIfBusyMs === undefined ? '' : `, ${formatDuration(takesIfBusyMs)} if only its server hangs`;
    const sooner =
      takesAfterExitMs < takesMs ? `, or ${formatDuration(takesAfterExitMs)} if only its process exits` : '';
    sentences.push(
      `${outage === null ? '' : 'If it died, '}${who} would take over in about ${formatDuration(takesMs)}${later}${sooner}.`,
    );
    if (successorsWithoutHost.length > 0 && !successorsWithoutHost.includes(successor))
      sentences.push(`If its host failed, ${nameOf(successorsWithoutHost[0])} would.`);
    if (mentionsLoss) sentences.push(facts.loss!);
  }
  if (risks.length > 0) sentences.push(`But ${risks[0]}.`);
  if (unchecked.length > 0) sentences.push(`It is unknown ${unchecked.join(', and ')}.`);
  return sentences.join(' ');
}

function lossAt(best: Candidate, { master, limits }: Group): string {
  if (limits.membersOnly) return 'No acknowledged write would be lost.';
  if (best.facts.dataGeneration === 0) return 'All data would be lost.';
  if (best.isLinked === false) {
    const downMs = best.facts.masterLinkDownMs;
    const since = downMs > 0 ? `has been down for ${formatDuration(downMs)}` : 'is down';
    return `Its link ${since}, and all writes since it broke would be lost.`;
  }
  const { lagBytes } = lagOf(best, master);
  const amount = lagBytes === null ? '' : ` (now ${formatBytes(lagBytes)})`;
  return `Writes that it has not received would be lost${amount}.`;
}
