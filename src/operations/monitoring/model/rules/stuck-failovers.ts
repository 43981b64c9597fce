/** The rule about a master that is down while a replica runs and does not take over, with the command that promotes it. */
import { counted } from '../../../../base/text/format.js';
import { numberIn } from '../../../../client/printable-text.js';
import type { AdviceWriter } from '../advice/advice-writer.js';
import { advice, type Step } from '../advice/step.js';
import { isGuarded } from '../data-loss-guard-status.js';
import { fileProblem } from '../election-outcome.js';
import { responds } from '../facts/observed-fact.js';
import { promotionCheck } from '../sentinel-election-prediction.js';
import { isFailingOver, pendingLeadersOf, watchersOf } from '../sentinel-views.js';
import { isVedette, type Candidate, type Peer } from '../topology.js';
import { keyCount } from '../write-availability.js';
import { promotionBlock } from './data-loss.js';
import type { AssessmentContext, Explanations, JudgedGroup } from './rule.js';

export function* stuckFailovers(group: JudgedGroup, { adviceWriter }: AssessmentContext): Explanations {
  const { master, verdict, isOverdue, limits } = group;
  // The refusals of a durable group come and go during its election.
  const isStuck = isOverdue || (verdict.obstacle !== null && !limits.membersOnly);
  const replica = isStuck && isGone(group) ? bestReplicaOf(group) : undefined;
  if (replica === undefined) return;
  yield {
    title: `No replica takes over from ${master.name}`,
    members: [master.address],
    reason: reasonOf(group, replica),
    evidence: [responds(master), responds(replica)],
    commands: promotionSteps(group, replica, adviceWriter),
    explains: [],
  };
}

/** Whether the master is really gone. A promotion beside a master that only this program cannot reach would split the group. */
function isGone({ master, replicas }: JudgedGroup): boolean {
  const { isAlive, problem, isSuspected } = master;
  if (isAlive || problem?.isUnresolved === true || problem?.isDropped === true) return false;
  return isSuspected || !replicas.some(({ isLinked }) => isLinked === true);
}

/** Other findings have the steps for a replica that a guard, its priority or its permissions hold back. */
function bestReplicaOf(group: JudgedGroup): Candidate | undefined {
  const { replicas, electors, name, limits } = group;
  const mayBePromoted = (replica: Candidate): boolean =>
    replica.response !== null &&
    replica.info.get('loading') !== '1' &&
    replica.facts.priority !== 0 &&
    fileProblem(replica) === null &&
    (limits.membersOnly || promotionBlock(replica, group) === null) &&
    (electors !== 'sentinels' ||
      watchersOf(group).some(
        ({ sentinel }) => (promotionCheck(sentinel, name, replica)?.code ?? 'ok') === 'ok',
      ));
  const isPromoted = ({ info }: Candidate): number => Number(info.get('role') === 'master');
  const hasKeys = ({ info }: Candidate): number => Number(keyCount(info, 'keys') > 0);
  return replicas
    .filter(mayBePromoted)
    .sort(
      (a, b) =>
        isPromoted(b) - isPromoted(a) || hasKeys(b) - hasKeys(a) || Number(b.facts.offset - a.facts.offset),
    )
    .at(0);
}

function reasonOf(group: JudgedGroup, replica: Candidate): string {
  const { verdict, replicaBlocker, electors } = group;
  if (verdict.obstacle !== null)
    return verdict.obstacle === replicaBlocker
      ? `The failover passes over ${replicaBlocker}.`
      : `It lacks votes: ${verdict.obstacle}.`;
  const reportedReason = replica.info.get('cluster_not_failing_over_reason')?.replace(/\.$/, '');
  if (reportedReason !== undefined) return `${replica.name} reports "${reportedReason}".`;
  const leader = pendingLeadersOf(group).at(0);
  if (leader !== undefined)
    return `${leader.name} is still running a failover, which can last for the failover-timeout.`;
  return electors === 'sentinels'
    ? 'The failover is overdue, and only the logs of the sentinels show why. After a failed attempt they wait for up to twice the failover-timeout.'
    : `The failover is overdue, and only the log of ${replica.name} shows why.`;
}

function promotionSteps(group: JudgedGroup, replica: Candidate, adviceWriter: AdviceWriter): Step[] {
  const { master, replicas, votes, limits, replicaBlocker, electors, name } = group;
  const lacksVotes = votes.working < votes.needed;
  if (lacksVotes && group.voters.some(({ response }) => response?.info.get('sentinel_tilt') === '1'))
    return [
      advice(
        'A sentinel leaves TILT mode 30 seconds after its last pause or clock jump. Wait, and check again.',
      ),
    ];
  const isRefused = replicaBlocker !== null;
  const missing = [master, ...replicas].filter(({ isAlive }) => !isAlive);
  // Time alone is no reason to give up the writes of a durable group.
  const acceptsLoss = limits.membersOnly && isRefused;
  if (acceptsLoss && missing.length < 2 && replicas.length > 1)
    return [adviceWriter.at(replica, 'INFO', 'replication')];
  const gone = acceptsLoss && missing.length > 1 ? 'the servers that are down are' : `${master.name} is`;
  const condition = `If ${gone} lost for good${lacksVotes ? ', and the missing voters are down and not just cut off from here' : ''}`;
  const keys = counted(keyCount(replica.info, 'keys'), 'key');
  const price = `${replica.name} has ${keys}, and the promotion loses every write that the new master lacks:`;
  const warning = `${condition}, force the failover. ${price}`;
  if (electors !== 'sentinels') {
    const args = [
      'CLUSTER',
      'FAILOVER',
      lacksVotes ? 'TAKEOVER' : 'FORCE',
      ...(acceptsLoss ? ['ACCEPT-LOSS'] : []),
    ];
    return adviceWriter.discard(warning, replica, args);
  }
  const sentinel = leaderFor(group, replica);
  if (sentinel === undefined)
    return [advice('A sentinel accepts no other failover until its own has ended. Wait, and check again.')];
  const failover = ['SENTINEL', 'FAILOVER', name];
  if (!isRefused) return adviceWriter.discard(warning, sentinel, failover);
  // Sentinels without guards have no such override, and ignore the age of a link only at a server that is a master.
  if (acceptsLoss || (isVedette(sentinel) && (isGuarded(replica) || !isVedette(replica))))
    return adviceWriter.discard(warning, sentinel, failover, 'ACCEPT-LOSS');
  return [
    advice(
      'The sentinels accept the second command a few seconds after the first, unless they have failed over by then.',
    ),
    ...adviceWriter.discard(warning, replica, 'REPLICAOF', 'NO', 'ONE'),
    ...adviceWriter.discard(warning, sentinel, failover),
  ];
}

/** The idle sentinel to send the override to. Vedette's can override more than stock ones, and none acts in TILT mode. */
function leaderFor(group: JudgedGroup, replica: Candidate): Peer | undefined {
  const rankOf = (sentinel: Peer): number =>
    4 * Number((promotionCheck(sentinel, group.name, replica)?.code ?? 'ok') !== 'ok') +
    2 * (numberIn(sentinel.response?.info, 'sentinel_tilt') ?? 0) +
    Number(!isVedette(sentinel));
  return watchersOf(group)
    .filter(({ view }) => !isFailingOver(view))
    .map(({ sentinel }) => sentinel)
    .sort((a, b) => rankOf(a) - rankOf(b))
    .at(0);
}
