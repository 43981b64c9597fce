/**
 * The rule for winning an election in a durable group. A candidate needs two things:
 *
 * 1. The promises of {@link votesNeeded} voters. No earlier master can acknowledge a write or commit a record then, and the latest
 *    committed record is among the responses.
 * 2. A history at least as long as that of an intact server in every set that could have acknowledged a write. If all servers that are in
 *    sync have responded, the longest history is enough, because waiting would gain nothing.
 */
import { bestAddress } from './addresses.js';
import { answersFor, type GroupAnswer } from './answer.js';
import {
  allMembers,
  compareRecords,
  formatAddress,
  hasMember,
  membershipsOf,
  type GroupMember,
  type GroupRecord,
  type MemberAddress,
  type Membership,
} from './group-record.js';
import { compareHistories } from './history.js';
import { answersNeeded, onlyCopyOf, writeSets, type WriteSets } from './quorum.js';
import { compareTerms, NO_TERM, type MemberId, type Term } from './term.js';

export type SuccessionRefusal =
  /** Another candidate or master has a later term. */
  | { readonly kind: 'outbid'; readonly by: Term; readonly isMaster: boolean }
  /** The candidate has never been a member of a group. */
  | { readonly kind: 'no-member' }
  /** The server has founded a group without the data, and a replica has the data of another group. */
  | { readonly kind: 'other-group' }
  /** The cluster node has lost its nodes.conf, and could never get the slots of its shard. */
  | { readonly kind: 'stray' }
  /** Another server has more of the data, or ranks higher. */
  | { readonly kind: 'behind'; readonly best: MemberId }
  /** The voters that did not answer could go on under another master. */
  | {
      readonly kind: 'too-few-answers';
      readonly answers: number;
      readonly needed: number;
      readonly missing: readonly MemberAddress[];
    }
  /** An acknowledged write could be only on these unresponsive servers. */
  | { readonly kind: 'missing-copies'; readonly missing: readonly MemberAddress[] }
  /** The candidate has lost its master, but too few other members have. */
  | { readonly kind: 'master-in-contact' }
  /** The candidate cannot write its promise to disk. */
  | { readonly kind: 'cannot-save' }
  /** Too few voters can write their promises to disk. */
  | { readonly kind: 'too-few-disks' }
  /** The server's role or its setting has changed during the election. */
  | { readonly kind: 'cancelled' };

/**
 * How the winner of an election relates to the membership record.
 *
 * - `member`: the record names the candidate, or an id whose group file the candidate has.
 * - `newcomer`: the candidate has all data under an id that the record does not name.
 * - `alone`: too many voters have lost their files, so the candidate starts as the only member.
 */
export type SuccessionManner = 'member' | 'newcomer' | 'alone';

export type SuccessionDecision =
  | {
      readonly kind: 'succeed';
      /** The latest record of the group. */
      readonly record: GroupRecord;
      readonly manner: SuccessionManner;
      /** The candidate may become master after this time, when the lease of the old master has ended. */
      readonly waitMs: number;
    }
  | { readonly kind: 'refuse'; readonly why: SuccessionRefusal };

/** The facts that a candidate passes to {@link decideElection} together with the responses. */
export interface Circumstances {
  /** No more answers will come. */
  readonly isComplete: boolean;
  /** The members at whose addresses a new server has responded. */
  readonly wiped: readonly MemberId[];
  /** The servers with more data have had their time, and have not won. */
  readonly haveRivalsFailed: boolean;
}

type VoterIds = Pick<GroupAnswer, 'id' | 'inheritedIds'>;

/** The responses of a group's servers to one poll. */
interface Ballot extends Circumstances {
  readonly record: GroupRecord;
  readonly answers: readonly GroupAnswer[];
  /** As `responses`, plus the servers that have left the group. */
  readonly allAnswers: readonly GroupAnswer[];
}

/**
 * Decides whether the candidate wins. As in Raft, an intact server supports the candidate unless its own history is longer. So an
 * unacknowledged write that only the old master has does not stop an election.
 *
 * @param allResponses includes the candidate's own status
 */
export function decideSuccession(
  candidate: MemberId,
  term: Term,
  allAnswers: readonly GroupAnswer[],
  circumstances: Circumstances,
): SuccessionDecision {
  const own = allAnswers.find(({ id }) => id === candidate);
  if (own === undefined || own.record === null) return refuse({ kind: 'no-member' });
  const { group } = own.record;
  // The terms of another group, which empty servers may have begun, say nothing about this one.
  const related = allAnswers.filter(({ record }) => record === null || record.group === group);
  const outbidding = related.find(({ promised }) => compareTerms(promised, term) > 0);
  if (outbidding !== undefined)
    return refuse({ kind: 'outbid', by: outbidding.promised, isMaster: outbidding.isMaster });

  const answers = related.filter(({ record }) => record !== null);
  const record = latestRecord(own.record, answers);
  const ballot: Ballot = { record, answers, allAnswers: related, ...circumstances };
  const manner = mannerOf(own, ballot);
  if (manner !== null) return { kind: 'succeed', record, manner, waitMs: waitMs(record, answers) };
  const best = answers.reduce((a, b) => (compareHistories(b.history, a.history) > 0 ? b : a), own);
  if (best !== own && mannerOf(best, ballot) !== null) return refuse({ kind: 'behind', best: best.id });
  const short = membershipsOf(record).find((membership) => !hasPromises(membership, answers));
  if (short !== undefined) {
    const voters = votersOf(short, answers);
    const missing = short.members
      .filter(({ id }) => !voters.has(id))
      .map((each) => bestAddress(record, each));
    return refuse({ kind: 'too-few-answers', answers: voters.size, needed: answersNeeded(short), missing });
  }
  const missing = possibleWriteSets(own, ballot).flatMap(({ copies }) => silent(copies, ballot));
  if (missing.length === 0)
    return refuse(best === own ? { kind: 'no-member' } : { kind: 'behind', best: best.id });
  const distinct = allMembers(record).filter(({ id }) => missing.some((each) => each.id === id));
  return refuse({ kind: 'missing-copies', missing: distinct.map((each) => bestAddress(record, each)) });
}

/** How the server would win the election; null if it cannot win. */
function mannerOf(own: GroupAnswer, ballot: Ballot): SuccessionManner | null {
  const { record, answers } = ballot;
  const memberships = membershipsOf(record);
  if (memberships.every((membership) => hasPromises(membership, answers))) {
    if (!hasAllWrites(own, ballot) || !fitsRecord(own, record)) return null;
    return isVoter(own, record) ? 'member' : 'newcomer';
  }
  // The voters that are left cannot elect another master.
  const haveAllAnswered = memberships.every((each) => areGone(silent(each.members, ballot), each, ballot));
  return haveAllAnswered && isLongest(own, answers) ? 'alone' : null;
}

/**
 * Whether the server may lead under this record. A newcomer would start a membership change, and only one can be under way; a member can
 * complete the pending one.
 */
function fitsRecord(server: GroupAnswer, record: GroupRecord): boolean {
  return record.former === null || isVoter(server, record);
}

/** Whether the record names the server, or an id whose group file it has. The server may be recovering. */
export function isVoter(server: VoterIds, record: GroupRecord): boolean {
  return membershipsOf(record).some((membership) => voterOf(server, membership) !== undefined);
}

/** Whether the candidate provably has every acknowledged write: the second rule at the top of this file. */
function hasAllWrites(own: GroupAnswer, ballot: Ballot): boolean {
  const supporters = supportersOf(own, ballot);
  if (supporters.some((each) => isLastMaster(each, ballot))) return true;
  return possibleWriteSets(own, ballot).every(
    (sets) => hasSupporterInEach(sets, supporters) || hasAllThatIsLeft(own, sets, ballot),
  );
}

/**
 * The intact servers whose histories are no longer than the candidate's, so that the candidate has every write that they have acknowledged.
 */
function supportersOf(own: GroupAnswer, ballot: Ballot): GroupAnswer[] {
  const trustsLogs = trustsRestartedCopies(own, ballot);
  return ballot.answers
    .filter((copy) => copy.isRecovering !== true && compareHistories(copy.history, own.history) <= 0)
    .filter((copy) => copy.isRestored !== true || (trustsLogs && !hasLostOnlyCopy(copy, ballot)));
}

/**
 * An AOF may have been truncated manually. So a restarted server is evidence only after all reachable servers have responded, and only if
 * no possible master among them has more than the candidate. That wait is limited, because a server with a longer history may reach too few
 * voters to win.
 */
function trustsRestartedCopies(
  own: GroupAnswer,
  { record, answers, isComplete, haveRivalsFailed }: Ballot,
): boolean {
  const rivals = answers.filter(
    (each) => each.cannotSave !== true && each.isStray !== true && fitsRecord(each, record),
  );
  return isComplete && (haveRivalsFailed || isLongest(own, rivals));
}

/**
 * Whether this is the record's master, which is in every write quorum of its term and was elected with all earlier writes. A record with
 * `rules` 1 does not prove that.
 */
function isLastMaster({ id, history }: GroupAnswer, ballot: Ballot): boolean {
  const { master, term, rules } = ballot.record;
  return rules !== 1 && id === master && compareTerms(history.term, term) === 0 && knowsLatestRecord(ballot);
}

/** Whether every possible write quorum has a supporter: the other servers are too few to have acknowledged a write. */
function hasSupporterInEach({ copies, size }: WriteSets, supporters: readonly GroupAnswer[]): boolean {
  return copies.filter(({ id }) => !supporters.some((each) => each.id === id)).length < size;
}

/** Whether every data server has responded or is permanently gone, and none has more than the candidate. */
function hasAllThatIsLeft(
  own: GroupAnswer,
  { copies, size, membership }: WriteSets,
  ballot: Ballot,
): boolean {
  const missing = silent(copies, ballot);
  const haveAllAnswered = ballot.isComplete && missing.length < size && areGone(missing, membership, ballot);
  return haveAllAnswered && isLongest(own, ballot.answers);
}

/**
 * The sets of servers that could have acknowledged a write. If a later record may exist that no response shows, any data server may have
 * been in sync.
 */
function possibleWriteSets({ history }: GroupAnswer, ballot: Ballot): WriteSets[] {
  const { record } = ballot;
  const records = knowsLatestRecord(ballot) ? [record] : [record, { ...record, away: [] }];
  return records.flatMap((each) => writeSets(each, history));
}

/**
 * Whether the responses surely include the latest committed record. An inherited group file may come from an old backup, and lack records
 * that its voter had persisted.
 */
function knowsLatestRecord({ record, answers }: Ballot): boolean {
  return membershipsOf(record).every((membership) =>
    hasPromises(
      membership,
      answers.filter(({ id, isRecovering }) => isRecovering !== true || hasMember(membership, id)),
    ),
  );
}

function isLongest(own: GroupAnswer, answers: readonly GroupAnswer[]): boolean {
  return answers.every(({ history }) => compareHistories(history, own.history) <= 0);
}

/**
 * The members whose data are unknown. A server that is loading a snapshot is among them, because it will soon have more than it reports
 * now.
 */
function silent(members: readonly GroupMember[], ballot: Ballot): GroupMember[] {
  const telling = ballot.allAnswers.filter(
    (each) => each.isLoading !== true && !hasLostOnlyCopy(each, ballot),
  );
  return members.filter(({ id }) => !telling.some((each) => answersFor(each, id)));
}

/**
 * Whether the only in-sync server of a group with a witness has come back with less than a power failure would have left. An operator may
 * still have the files. The witness can detect this until it restarts. Another server reveals it only for a lost AOF or a restored
 * directory.
 */
function hasLostOnlyCopy(server: GroupAnswer, { record, answers }: Ballot): boolean {
  const copy = onlyCopyOf(record);
  if (copy === null || !answersFor(server, copy.id)) return false;
  const { term } = record;
  const knowsOfMore = ({ record: known, masterSyncedOffset: offset }: GroupAnswer): boolean =>
    offset !== undefined &&
    compareTerms(known?.term ?? NO_TERM, term) === 0 &&
    compareHistories(server.history, { term, offset }) < 0;
  if (answers.some(knowsOfMore)) return true;
  return (server.history.offset === 0 || server.id !== copy.id) && !isLongest(server, answers);
}

/**
 * Whether these members may be given up as having lost their disks, in which case they never respond. An address can mislead, so they must
 * be too few to be the only ones with an acknowledged write, and too few to elect a master.
 */
function areGone(
  members: readonly GroupMember[],
  membership: Membership,
  { record, isComplete, wiped }: Ballot,
): boolean {
  if (members.length === 0) return true;
  if (!isComplete) return false;
  const most = Math.min(membership.acknowledgements, answersNeeded(membership) - 1);
  const leavesCopy = membership.members.some(
    ({ id }) =>
      ![...record.witnesses, ...record.away].includes(id) && !members.some((each) => each.id === id),
  );
  return leavesCopy && members.length <= most && members.every(({ id }) => wiped.includes(id));
}

function hasPromises(membership: Membership, answers: readonly GroupAnswer[]): boolean {
  return votersOf(membership, answers).size >= answersNeeded(membership);
}

/** Whether these voters form a quorum only together with some that cannot persist a promise. */
export function lacksWorkingDisks(record: GroupRecord, answers: readonly GroupAnswer[]): boolean {
  const working = answers.filter(({ cannotSave }) => cannotSave !== true);
  return membershipsOf(record).some((each) => hasPromises(each, answers) && !hasPromises(each, working));
}

/** The distinct voters behind the responses. A voter that was reached at two addresses counts once. */
function votersOf(membership: Membership, answers: readonly GroupAnswer[]): ReadonlySet<MemberId> {
  return new Set(answers.flatMap((answer) => voterOf(answer, membership) ?? []));
}

/** The voter for which a server votes: itself, or the former id whose group file it has inherited. */
function voterOf({ id, inheritedIds }: VoterIds, membership: Membership): MemberId | undefined {
  return [id, ...inheritedIds].find((each) => hasMember(membership, each));
}

/** How long the old master may still serve reads under its lease. A master that has responded to the candidate has already stopped. */
function waitMs({ master }: GroupRecord, answers: readonly GroupAnswer[]): number {
  if (answers.some(({ id }) => id === master)) return 0;
  return answers.map(({ boundForMs }) => boundForMs).reduce((a, b) => Math.max(a, b), -Infinity);
}

export function latestRecord(own: GroupRecord, answers: readonly GroupAnswer[]): GroupRecord {
  let latest = own;
  for (const { record } of answers)
    if (record !== null && compareRecords(record, latest) > 0) latest = record;
  return latest;
}

function refuse(why: SuccessionRefusal): SuccessionDecision {
  return { kind: 'refuse', why };
}

/** Whether the candidate might win if another server responded. */
export function lacksAnswers({ kind }: SuccessionRefusal): boolean {
  return kind === 'too-few-answers' || kind === 'missing-copies';
}

export function describeSuccessionRefusal(why: SuccessionRefusal): string {
  switch (why.kind) {
    case 'outbid':
      return why.isMaster
        ? 'the group has a later master'
        : 'another server is asking to become master at the same time';
    case 'no-member':
      return 'this server is not a member of a durable group yet';
    case 'other-group':
      return 'a replica has the data of a durable group, and this server has not';
    case 'stray':
      return 'this node knows no other node of its shard; restore its cluster-config-file, or let it join as a replica';
    case 'behind':
      return `another member (${why.best.slice(0, 8)}) has more of the data`;
    case 'too-few-answers':
      return (
        `${why.answers} ${why.answers === 1 ? 'member has' : 'members have'} answered, and ${why.needed} are needed to be sure ` +
        `that no acknowledged write is missing; no vote came from ${why.missing.map(formatAddress).join(' or ')}`
      );
    case 'missing-copies':
      return `an acknowledged write may be only at ${why.missing.map(formatAddress).join(' or ')}, which does not answer with its data`;
    case 'master-in-contact':
      return 'too few other members have lost the master';
    case 'cannot-save':
      return 'this server cannot write its durable-group-file or its log';
    case 'too-few-disks':
      return 'too few members can write their durable-group-file and their log';
    case 'cancelled':
      return 'the role or the settings of this server have changed meanwhile';
  }
}
