/** The outcome of a failover after the loss of some instances, as the files *-election-prediction.ts predict it. */
import { counted, listed } from '../../../base/text/format.js';
import { isSuspected } from '../../../client/cluster-nodes.js';
import { numberIn } from '../../../client/printable-text.js';
import type { CheckResult } from '../../../failover/failover-checks.js';
import { describeRefusal, type Ranking } from '../../../failover/replica-ranking.js';
import { wouldWin } from './election-simulation.js';
import { busLink } from './facts/links.js';
import { replicaLogin } from './facts/logins.js';
import type { GroupStatus, Verdict } from './status.js';
import { isVedette, settingOf, type Candidate, type Group, type Peer, type Server } from './topology.js';
import type { Doubt } from './doubt.js';

export interface Election {
  readonly votes: GroupStatus['voters'];
  /** The replicas that may take over, the likeliest first, if there are enough votes. */
  readonly winners: readonly Candidate[];
  readonly refused: Verdict['refused'];
  /** The replicas that would be told to follow the winner, or would find it. */
  readonly directed: readonly Candidate[];
  /** Attempts that may come first and fail, each of which delays the failover. */
  readonly delays: readonly { readonly text: string; readonly member: Peer }[];
  /** Whether most voters would consider this replica down once it has become the master. */
  readonly losesSight: (winner: Candidate) => boolean;
  readonly doubts: readonly Doubt[];
}

/** @param lost the instances that fail together with the master */
export type Elect = (group: Group, lost: ReadonlySet<Peer>) => Election;

export function refusedIn({ refused }: Ranking): Verdict['refused'] {
  return refused.map(({ replica, refusal }) => ({
    replica: replica.name,
    reason: refusal.kind === 'promotion-refused' ? refusal.text : describeRefusal(refusal),
  }));
}

/**
 * The instance's own check of its files; null if it has made none.
 * @param name the master's name for a sentinel
 */
export function fileCheck({ response }: Peer, name = ''): CheckResult | null {
  const checks = response?.checks.selfChecks.get(name)?.filter(({ subject }) => subject === 'file') ?? [];
  return checks.find(({ code }) => code !== 'ok') ?? checks.at(0) ?? null;
}

/** Null unless the instance has found that it cannot save its files. */
export function fileProblem(member: Peer, name = ''): string | null {
  const check = fileCheck(member, name);
  return check === null || check.code === 'ok' ? null : `cannot save its file (${check.reason})`;
}

/** False if a node of a cluster reports that it has no link to the other one. */
export function reaches(node: Peer, other: Peer): boolean {
  const { response } = node;
  if (!response?.cluster) return true;
  // A stock node shows each attempt to connect as a link.
  if (!isVedette(node) && busLink(node, other).value === false) return false;
  const line = response.cluster.nodes.get(other.id);
  return line !== undefined && line.isConnected && !isSuspected(line);
}

/** The result of a durable replica's dry-run request to another one; null if it has made none. */
export function linkCheck({ response }: Server, other: Server): CheckResult | null {
  const id = other.info.get('durable_member');
  return (
    response?.checks.selfChecks.get('')?.find(({ subject, name }) => subject === 'replica' && name === id) ??
    null
  );
}

/** False if `replica` is known to be unable to replicate from `master`. */
function canFollow(replica: Server, master: Server): boolean {
  const isSameUser = settingOf(replica, 'masteruser') === settingOf(master, 'masteruser');
  if (linkCheck(replica, master)?.code === 'no-answer') return false;
  return (
    canLogIn(replica, master) && !(isSameUser && master.response?.checks.rights?.servesReplicas === false)
  );
}

/** False if `master` is known to refuse the `masteruser` or `masterauth` of `replica`. */
export function canLogIn(replica: Server, master: Server): boolean {
  return replicaLogin(replica, master).value !== false;
}

/** The replicas that would count as those of a new master. */
export function followersOf(winner: Candidate, directed: readonly Candidate[]): Candidate[] {
  const counts = (replica: Candidate): boolean =>
    winner.facts.durable === null || (replica.facts.durable !== null && fileProblem(replica) === null);
  return directed.filter((replica) => replica !== winner && canFollow(replica, winner) && counts(replica));
}

/** Why a replica of a durable group would not get the consent of enough members; null if it would. */
export function missingConsent(
  candidate: Candidate,
  group: Group,
  lost: ReadonlySet<Peer>,
  absentWitnesses = 0,
): string | null {
  if (!group.limits.membersOnly || candidate.facts.durable?.isMember !== true) return null;
  if (fileProblem(candidate) !== null) return `it ${fileProblem(candidate)}`;
  const { master } = group;
  // A master that runs but has stopped leading also responds, if it can save its vote.
  const isQueried = master.response !== null && master.isSuspected && fileProblem(master) === null;
  const inSyncServers = numberIn(master.info, 'durable_copies') ?? numberIn(candidate.info, 'durable_copies');
  if ((numberIn(candidate.info, 'durable_witnesses') ?? 0) > 0 && !isQueried) {
    if (inSyncServers === 1) return 'no replica is in sync with the master';
    // A stale replica has a stale group record. It learns that from the witness, which this program does not query.
    const refusal = candidate.info.get('durable_refusal') ?? '';
    if (master.response === null && refusal !== '') return refusal;
  }
  const running = group.replicas.filter(
    (replica) => replica.isAlive && !lost.has(replica) && fileProblem(replica) === null,
  );
  const members = running.filter(({ facts }) => facts.durable?.isMember === true);
  const causes = members.flatMap((member) => whyNoResponse(candidate, member) ?? []);
  const intact = members.length - causes.length + Number(isQueried);
  const recovering = running.filter(
    (replica) => isRecoveringVoter(replica, candidate) && whyNoResponse(candidate, replica) === null,
  ).length;
  const needed = (numberIn(candidate.info, 'durable_answers_needed') ?? 1) + absentWitnesses;
  const voters = (numberIn(candidate.info, 'durable_members') ?? 0) + absentWitnesses;
  if (wouldWin({ voters, inSyncCount: inSyncServers ?? voters, needed, intact, recovering })) return null;
  const responses = intact + recovering < needed ? intact + recovering : intact;
  const lack = `${counted(responses, 'member')} of the durable group would answer it, and it needs ${needed}`;
  return causes.length === 0 ? lack : `${lack}: ${listed(causes)}`;
}

function isRecoveringVoter({ info, address }: Candidate, candidate: Candidate): boolean {
  const voters = candidate.info.get('durable_replicas')?.split(',') ?? [];
  // A server on a new disk has the address of a voter, but no record and no vote.
  return (
    info.get('durable_recovering') === '1' && info.get('durable_group') !== '' && voters.includes(address)
  );
}

/** Why a member would not respond to the candidate's vote request; null if it would. */
export function whyNoResponse(candidate: Candidate, member: Candidate): string | null {
  if (member === candidate) return null;
  const code = linkCheck(candidate, member)?.code ?? 'ok';
  if (!reaches(candidate, member) || code === 'no-answer') return `it does not reach ${member.name}`;
  return canLogIn(candidate, member) && code === 'ok'
    ? null
    : `${member.name} refuses its masteruser or masterauth`;
}
