/** Predicts the failover of a master by its sentinels. Each sentinel may be elected, so each one's choice is made. Pure. */
import { isLocalMachineHost } from '../../../base/platform/ip-address.js';
import { addressIn, numberIn, type Fields } from '../../../client/printable-text.js';
import { PASSED, type CheckResult } from '../../../failover/failover-checks.js';
import { rankReplicas, type Ranking, type ReplicaFacts } from '../../../failover/replica-ranking.js';
import { majorityOf } from '../../../failover/voting/vote-count.js';
import type { SentinelView } from '../reading/instance-responses.js';
import { holdAt } from './data-loss-guard-status.js';
import {
  fileCheck,
  fileProblem,
  followersOf,
  missingConsent,
  refusedIn,
  type Election,
} from './election-outcome.js';
import type { Doubt } from './doubt.js';
import {
  isLocalReplica,
  isPingRefused,
  isReached,
  knownSentinelCount,
  pendingLeadersOf,
  viewOf,
} from './sentinel-views.js';
import { isVedette, type Candidate, type Group, type Peer } from './topology.js';
import { acknowledgementsAt, hasFailedDisk, refusesPing } from './write-availability.js';

/** The commands that Vedette's sentinels need. They send REPLICAOF alone if a server refuses the rest of the transaction. */
const NEEDED_BY_VEDETTE: ReadonlySet<string> = new Set(['INFO', 'SLAVEOF']);
/** Sentinels name their connections after this many characters of their ids. */
const NAMED_ID_LENGTH = 8;

interface Leader {
  readonly sentinel: Peer;
  readonly votes: Election['votes'];
  /** The leader's supporters that do not respond to this program. */
  readonly unheard: readonly Peer[];
  readonly ranking: Ranking;
  readonly winner: Candidate | undefined;
  /** The replicas that the leader would turn to if the winner found no followers in a durable group. */
  readonly substitutes: readonly Candidate[];
}

export function sentinelElection(group: Group, lost: ReadonlySet<Peer>): Election {
  const { name, voters, replicas } = group;
  if (!voters.some((voter) => viewOf(voter, name))) return unwatchedElection(group, lost);
  // A sentinel that monitors another server would not notice the loss of this master.
  const watching = voters.filter((voter) => !monitorsOtherServer(voter, group));
  const candidates = (watching.some((voter) => viewOf(voter, name)) ? watching : voters)
    .flatMap((sentinel) => {
      const view = viewOf(sentinel, name);
      return view === undefined ? [] : [leaderOf(sentinel, view, group, lost)];
    })
    .sort((a, b) => b.votes.working - b.votes.needed - (a.votes.working - a.votes.needed));
  const electable = candidates.filter(({ votes }) => votes.working >= votes.needed);
  const able = electable.filter(({ winner }) => winner !== undefined);
  const leaders = electable.length > 0 ? able : candidates;
  const winners = [
    ...new Set(leaders.flatMap(({ winner, substitutes }) => (winner ? [winner, ...substitutes] : []))),
  ];
  const unheard = voters.filter((voter) => voter.isAlive && voter.response === null && !lost.has(voter));
  // Among Vedette's sentinels, one that aborts lets the next become a candidate immediately.
  const areAllVedette = voters.every((voter) => voter.lastResponse === null || isVedette(voter));
  const spoilers = areAllVedette ? [] : electable.filter(({ winner }) => winner === undefined);
  const mayPromote = (replica: Candidate): boolean =>
    leaders.some(({ sentinel }) => (currentConnectionCheck(sentinel, name, replica) ?? PASSED).code === 'ok');
  return {
    votes: candidates[0].votes,
    winners,
    refused: refusedIn((able[0] ?? electable[0] ?? candidates[0]).ranking),
    directed: replicas.filter(
      (replica) => replica.isAlive && !lost.has(replica) && (mayPromote(replica) || findsMaster(replica)),
    ),
    delays: spoilers.map(({ sentinel: member }) => ({
      member,
      text: `the sentinel ${member.name} may be elected and can promote no replica, which costs twice the failover-timeout`,
    })),
    losesSight: (winner) => {
      const blind = candidates.filter(
        ({ sentinel }) => !lost.has(sentinel) && !seesAfterPromotion(sentinel, name, winner),
      );
      return blind.length >= majorityOf(candidates.filter(({ sentinel }) => !lost.has(sentinel)).length);
    },
    doubts:
      able.length === 0 && unheard.length > 0
        ? [
            {
              text: `whether ${unheard[0].name} could lead a failover`,
              members: unheard,
              isDecisive: true,
            },
          ]
        : [...doubtsAbout(able, name), ...doubtsAboutPendingFailover(group)],
  };
}

/** The prediction when no sentinel reports its view. Those that run may still fail over. */
function unwatchedElection({ voters, replicas, limits }: Group, lost: ReadonlySet<Peer>): Election {
  const running = voters.filter((voter) => voter.isAlive && !lost.has(voter));
  const ranking = rankReplicas(
    replicas.map(({ facts }) => facts),
    limits,
  );
  return {
    votes: { known: voters.length, working: running.length, needed: majorityOf(voters.length) },
    winners: replicas.filter(({ address }) => address === ranking.ranked.at(0)?.name),
    refused: refusedIn(ranking),
    directed: replicas.filter(({ isAlive }) => isAlive),
    delays: [],
    losesSight: () => false,
    doubts:
      running.length === 0
        ? []
        : [{ text: 'whether enough sentinels would vote', members: running, isDecisive: true }],
  };
}

function leaderOf(sentinel: Peer, view: SentinelView, group: Group, lost: ReadonlySet<Peer>): Leader {
  const { name, voters, replicas, limits } = group;
  const reached = new Set(view.sentinels.filter(isReached).map((fields) => fields.get('runid')));
  const isVoting = (voter: Peer): boolean =>
    !lost.has(voter) && whyNoVote(voter, name) === null && !monitorsOtherServer(voter, group);
  const supporters = isVoting(sentinel)
    ? voters.filter(
        (voter) =>
          (voter === sentinel || (reached.has(voter.id) && !hasOtherAddress(voter, view))) && isVoting(voter),
      )
    : [];
  const votes = { known: knownSentinelCount(view), working: supporters.length, needed: votesNeeded(view) };
  const isVedetteSentinel = isVedette(sentinel);
  const refusals = new Map<string, string | null>();
  const facts = replicas.map((replica): ReplicaFacts => {
    const { code, reason } = currentConnectionCheck(sentinel, name, replica) ?? PASSED;
    const isInstructed = code === 'ok';
    const refusal = isInstructed ? missingConsent(replica, group, lost) : reason;
    refusals.set(replica.address, refusal);
    const isUnseen = code === 'no-answer' || code === 'login-refused';
    const known = { ...replica.facts, suspected: !replica.isAlive || lost.has(replica) };
    const historyProblem = historyProblemOf(replica, view, group);
    if (isVedetteSentinel)
      return { ...known, historyProblem, promotionRefused: refusal ?? known.promotionRefused };
    return { ...stockFacts(known), promotionRefused: isUnseen ? reason : null };
  });
  const ranking = rankReplicas(facts, { ...limits, membersOnly: isVedetteSentinel && limits.membersOnly });
  const unheard = supporters.filter(({ response }) => response === null);
  const directed = replicas.filter(
    (replica) =>
      replica.isAlive &&
      !lost.has(replica) &&
      ((currentConnectionCheck(sentinel, name, replica) ?? PASSED).code === 'ok' || findsMaster(replica)),
  );
  const ranked = ranking.ranked.map((chosen) => replicas.find(({ address }) => address === chosen.name)!);
  const [winner] = ranked;
  // A stock sentinel does not notice a refusal, and chooses the same replica again.
  const text = ranked.length === 0 ? null : (refusals.get(winner.address) ?? null);
  if (text !== null) {
    const refused = [
      { replica: ranking.ranked[0], refusal: { kind: 'promotion-refused', text } } as const,
      ...ranking.refused,
    ];
    return { sentinel, votes, unheard, ranking: { ranked: [], refused }, winner: undefined, substitutes: [] };
  }
  const followed = ranked.findIndex(
    (replica) => followersOf(replica, directed).length >= acknowledgementsAt(replica),
  );
  return {
    sentinel,
    votes,
    unheard,
    ranking,
    winner,
    substitutes: ranked.slice(1, followed < 0 ? undefined : followed + 1),
  };
}

/** When the master has lost the data, a sentinel prefers a stale replica to none. */
function historyProblemOf(
  replica: Candidate,
  view: SentinelView,
  { master, replicas }: Group,
): string | null {
  const hold = replica.isAlive ? holdAt(view, replica, master) : null;
  const isBetter = (other: Candidate): boolean =>
    other.isHolder && other.facts.priority !== 0 && holdAt(view, other, master) === null;
  return hold === null || (replica.isHolder && !replicas.some(isBetter)) ? null : hold.reason;
}

function monitorsOtherServer(sentinel: Peer, { name, master, replicas }: Group): boolean {
  const view = viewOf(sentinel, name);
  return view?.master !== master.address && replicas.some(({ address }) => address === view?.master);
}

/** Sentinels query each other by address, so one that knows the master only by a loopback address does not confirm its failure. */
function hasOtherAddress(voter: Peer, { name, fields }: SentinelView): boolean {
  const own = viewOf(voter, name)?.fields;
  if (own === undefined) return false;
  if (own.get('runid') !== fields.get('runid') && ![own, fields].some(isLocalReplica)) return false;
  return isLocalMachineHost(own.get('ip') ?? '') !== isLocalMachineHost(fields.get('ip') ?? '');
}

/** A member of a durable group follows a new master without being repointed. */
function findsMaster({ facts }: Candidate): boolean {
  return facts.durable?.isMember === true;
}

/** Like {@link promotionCheck}, for the sentinel's current connection, which may have logged in before the password changed. */
function currentConnectionCheck(sentinel: Peer, name: string, replica: Candidate): CheckResult | null {
  const check = promotionCheck(sentinel, name, replica);
  // A stock sentinel does not show its `rename-command`, so it may know the new name.
  if (check?.code === 'unknown-command' && !isVedette(sentinel)) return null;
  const fields = viewOf(sentinel, name)?.replicas.find((each) => addressIn(each) === replica.address);
  const hasOldLogin = check?.code === 'login-refused' && fields !== undefined && isReached(fields);
  return hasOldLogin ? checkByServer(sentinel, replica) : check;
}

/** Whether a sentinel can still log in after a promotion, which closes its connections, so that an old login is of no use. */
function seesAfterPromotion(sentinel: Peer, name: string, replica: Candidate): boolean {
  const code = promotionCheck(sentinel, name, replica)?.code;
  return code !== 'login-refused' && code !== 'no-answer';
}

/** A stock sentinel ranks by priority, offset and id alone. */
function stockFacts(facts: ReplicaFacts): ReplicaFacts {
  const masterLinkDownMs = Math.max(0, facts.masterLinkDownMs);
  return { ...facts, masterLinkDownMs, dataGeneration: 1, durable: null, isInPreferredZone: false };
}

/** Each sentinel counts the majority of those that it knows. */
function votesNeeded(view: SentinelView): number {
  return Math.max(numberIn(view.fields, 'quorum') ?? 1, majorityOf(knownSentinelCount(view)));
}

/** Why a sentinel would take no part in a failover of a master; null if it would. */
export function whyNoVote(sentinel: Peer, name: string): string | null {
  if (!sentinel.isAlive) return 'is down';
  if (sentinel.response === null) return null;
  const view = viewOf(sentinel, name);
  if (view === undefined) return 'does not monitor this master';
  if (sentinel.response.info.get('sentinel_tilt') === '1') return 'is in TILT mode';
  if (sentinel.response.checks.userWithoutVote !== undefined) return 'refuses requests for its vote';
  if (fileCheck(sentinel, name) !== null) return fileProblem(sentinel, name);
  // A release without CKFAILOVER does not count itself in CKQUORUM if it cannot save.
  const usable = view.sentinels.filter((fields) => !fields.get('flags')?.includes('s_down')).length + 1;
  const isMissing = isVedette(sentinel) && view.quorumCode === 'NOQUORUM' && usable >= votesNeeded(view);
  return isMissing ? 'cannot save its file' : null;
}

/** The reply that a replica would give to a sentinel's promotion command; null if neither of them reports it. */
export function promotionCheck(sentinel: Peer, name: string, replica: Candidate): CheckResult | null {
  const view = viewOf(sentinel, name);
  if (view === undefined) return null;
  const fields = view.replicas.find((each) => addressIn(each) === replica.address);
  const own = sentinel.response?.checks.selfChecks.get(name)?.find((check) => check.name === replica.address);
  if (own !== undefined && own.code !== 'ok') return own;
  if (fields === undefined) {
    const hasHidden = (numberIn(view.fields, 'num-slaves') ?? 0) > view.replicas.length;
    if (own === undefined && !(hasHidden && replica.info.get('replica_announced') === '0'))
      return { code: 'no-answer', reason: 'the sentinel does not know it' };
  } else if (!isReached(own === undefined ? fields : withoutSubscription(fields))) {
    if (hasFailedDisk(replica))
      return { code: 'no-answer', reason: 'it replies MISCONF, because it cannot save to its disk' };
    return isPingRefused(fields) && !refusesPing(replica)
      ? { code: 'login-refused', reason: 'it refuses the password of the sentinel' }
      : { code: 'no-answer', reason: 'the sentinel does not reach it' };
  }
  return own ?? checkByServer(sentinel, replica);
}

function checkByServer(sentinel: Peer, replica: Candidate): CheckResult | null {
  const rights = replica.response?.checks.rights?.ofSentinels;
  const refusals = rights?.get(sentinel.id.slice(0, NAMED_ID_LENGTH)) ?? rights?.get('');
  if (refusals === undefined) return null;
  return (
    [...refusals].find(([command]) => !isVedette(sentinel) || NEEDED_BY_VEDETTE.has(command))?.[1] ?? PASSED
  );
}

/** The flag `disconnected` also stands for a missing subscription, without which Vedette's sentinels can promote. */
function withoutSubscription(fields: Fields): Fields {
  return new Map(fields).set('flags', (fields.get('flags') ?? '').replace(',disconnected', ''));
}

/** The prediction assumes idle sentinels. Whether a leader gives way when the master dies depends on its program and release. */
function doubtsAboutPendingFailover(group: Group): Doubt[] {
  if (!group.master.isAlive || group.master.isSuspected) return [];
  return pendingLeadersOf(group).map((leader) => ({
    text: `whether the failover that ${leader.name} is running will succeed`,
    members: [leader],
    isDecisive: true,
    transientReason: 'The sentinels that have voted for it start no other failover until it has ended.',
  }));
}

function doubtsAbout(able: readonly Leader[], name: string): Doubt[] {
  const doubts: Doubt[] = [];
  const unchecked = able.filter(
    ({ sentinel, winner }) => currentConnectionCheck(sentinel, name, winner!) === null,
  );
  if (unchecked.length > 0) {
    const members = [...new Set(unchecked.map(({ winner }) => winner!))];
    const text = `whether the sentinels may promote ${members[0].name}`;
    doubts.push({ text, members, isDecisive: unchecked.length === able.length });
  }
  if (able.length > 0 && able.every(({ votes, unheard }) => votes.working - unheard.length < votes.needed))
    doubts.push({ text: 'whether enough sentinels would vote', members: able[0].unheard, isDecisive: true });
  return doubts;
}
