/**
 * The rule for winning an election in a durable group. A candidate needs two things:
 *
 * 1. The promises of {@link votesNeeded} voters. No earlier master can acknowledge a write or commit a record then, and the latest
 *    committed record is among the responses.
 * 2. A history at least as long as that of an intact server in every set that could have acknowledged a write. If all servers that are in
 *    sync have responded, the longest history is enough, because waiting would gain nothing.
 */
import { bestAddress } from './addresses.js';
import { hasOrHadId, type VoterStatus } from './voter-status.js';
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
} from './membership-record.js';
import { compareHistories } from './history-position.js';
import { votesNeeded, onlyInSyncServerOf, writeSets, type WriteSets } from './quorum.js';
import { compareTerms, NO_TERM, type MemberId, type Term } from './term.js';

export type ElectionRefusal =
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
      readonly responses: number;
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
export type WinnerKind = 'member' | 'newcomer' | 'alone';

export type ElectionDecision =
  | {
      readonly kind: 'succeed';
      /** The latest record of the group. */
      readonly record: GroupRecord;
      readonly winnerKind: WinnerKind;
      /** The candidate may become master after this time, when the lease of the old master has ended. */
      readonly waitMs: number;
    }
  | { readonly kind: 'refuse'; readonly why: ElectionRefusal };

export interface PollContext {
  /** No more answers will come. */
  readonly isComplete: boolean;
  /** The members at whose addresses a new server has responded. */
  readonly wiped: readonly MemberId[];
  /** The servers with more data have had their time to win, and have not won. */
  readonly haveRivalsFailed: boolean;
}

type VoterIds = Pick<VoterStatus, 'id' | 'inheritedIds'>;

/** The responses of a group's servers to one poll. */
interface Ballot extends PollContext {
  readonly record: GroupRecord;
  readonly responses: readonly VoterStatus[];
  /** As `responses`, plus the servers that have left the group. */
  readonly allResponses: readonly VoterStatus[];
}

/**
 * Decides whether the candidate wins. As in Raft, an intact server supports the candidate unless its own history is longer. So an
 * unacknowledged write that only the old master has does not stop an election.
 *
 * @param allResponses includes the candidate's own status
 */
export function decideElection(
  candidate: MemberId,
  term: Term,
  allResponses: readonly VoterStatus[],
  circumstances: PollContext,
): ElectionDecision {
  const self = allResponses.find(({ id }) => id === candidate);
  if (self === undefined || self.record === null) return refuse({ kind: 'no-member' });
  const { group } = self.record;
  // The terms of another group, which empty servers may have begun, say nothing about this one.
  const related = allResponses.filter(({ record }) => record === null || record.group === group);
  const outbidding = related.find(({ promised }) => compareTerms(promised, term) > 0);
  if (outbidding !== undefined)
    return refuse({ kind: 'outbid', by: outbidding.promised, isMaster: outbidding.isMaster });

  const responses = related.filter(({ record }) => record !== null);
  const record = latestRecord(self.record, responses);
  const ballot: Ballot = { record, responses, allResponses: related, ...circumstances };
  const winnerKind = winnerKindOf(self, ballot);
  if (winnerKind !== null) return { kind: 'succeed', record, winnerKind, waitMs: waitMs(record, responses) };
  const best = responses.reduce((a, b) => (compareHistories(b.history, a.history) > 0 ? b : a), self);
  if (best !== self && winnerKindOf(best, ballot) !== null) return refuse({ kind: 'behind', best: best.id });
  const short = membershipsOf(record).find((membership) => !hasPromises(membership, responses));
  if (short !== undefined) {
    const voters = votersOf(short, responses);
    const missing = short.members
      .filter(({ id }) => !voters.has(id))
      .map((each) => bestAddress(record, each));
    return refuse({ kind: 'too-few-answers', responses: voters.size, needed: votesNeeded(short), missing });
  }
  const missing = possibleWriteSets(self, ballot).flatMap(({ servers }) => unresponsive(servers, ballot));
  if (missing.length === 0)
    return refuse(best === self ? { kind: 'no-member' } : { kind: 'behind', best: best.id });
  const distinct = allMembers(record).filter(({ id }) => missing.some((each) => each.id === id));
  return refuse({ kind: 'missing-copies', missing: distinct.map((each) => bestAddress(record, each)) });
}

function winnerKindOf(self: VoterStatus, ballot: Ballot): WinnerKind | null {
  const { record, responses } = ballot;
  const memberships = membershipsOf(record);
  if (memberships.every((membership) => hasPromises(membership, responses))) {
    if (!hasAllWrites(self, ballot) || !fitsRecord(self, record)) return null;
    return isVoter(self, record) ? 'member' : 'newcomer';
  }
  // The voters that are left cannot elect another master.
  const haveAllResponded = memberships.every((each) =>
    areGone(unresponsive(each.members, ballot), each, ballot),
  );
  return haveAllResponded && isLongest(self, responses) ? 'alone' : null;
}

/**
 * Whether the server may lead under this record. A newcomer would start a membership change, and only one can be under way; a member can
 * complete the pending one.
 */
function fitsRecord(server: VoterStatus, record: GroupRecord): boolean {
  return record.former === null || isVoter(server, record);
}

/** Whether the record names the server, or an id whose group file it has. The server may be recovering. */
export function isVoter(server: VoterIds, record: GroupRecord): boolean {
  return membershipsOf(record).some((membership) => voterOf(server, membership) !== undefined);
}

/** Whether the candidate provably has every acknowledged write: the second rule at the top of this file. */
function hasAllWrites(self: VoterStatus, ballot: Ballot): boolean {
  const supporters = supportersOf(self, ballot);
  if (supporters.some((each) => isLastMaster(each, ballot))) return true;
  return possibleWriteSets(self, ballot).every(
    (sets) => hasSupporterInEach(sets, supporters) || hasAllSurvivingWrites(self, sets, ballot),
  );
}

/**
 * The intact servers whose histories are no longer than the candidate's, so that the candidate has every write that they have acknowledged.
 */
function supportersOf(self: VoterStatus, ballot: Ballot): VoterStatus[] {
  const trustsLogs = trustsRestartedServers(self, ballot);
  return ballot.responses
    .filter(
      (dataServer) =>
        dataServer.isRecovering !== true && compareHistories(dataServer.history, self.history) <= 0,
    )
    .filter(
      (dataServer) =>
        dataServer.isRestored !== true || (trustsLogs && !hasOnlyInSyncServerLostData(dataServer, ballot)),
    );
}

/**
 * An AOF may have been truncated manually. So a restarted server is evidence only after all reachable servers have responded, and only if
 * no possible master among them has more than the candidate. That wait is limited, because a server with a longer history may reach too few
 * voters to win.
 */
function trustsRestartedServers(
  self: VoterStatus,
  { record, responses, isComplete, haveRivalsFailed }: Ballot,
): boolean {
  const rivals = responses.filter(
    (each) => each.cannotSave !== true && each.isStray !== true && fitsRecord(each, record),
  );
  return isComplete && (haveRivalsFailed || isLongest(self, rivals));
}

/**
 * Whether this is the record's master, which is in every write quorum of its term and was elected with all earlier writes. A record with
 * `rules` 1 does not prove that.
 */
function isLastMaster({ id, history }: VoterStatus, ballot: Ballot): boolean {
  const { master, term, rules } = ballot.record;
  return rules !== 1 && id === master && compareTerms(history.term, term) === 0 && knowsLatestRecord(ballot);
}

/** Whether every possible write quorum has a supporter: the other servers are too few to have acknowledged a write. */
function hasSupporterInEach({ servers, size }: WriteSets, supporters: readonly VoterStatus[]): boolean {
  return servers.filter(({ id }) => !supporters.some((each) => each.id === id)).length < size;
}

/** Whether every data server has responded or is permanently gone, and none has more than the candidate. */
function hasAllSurvivingWrites(
  self: VoterStatus,
  { servers, size, membership }: WriteSets,
  ballot: Ballot,
): boolean {
  const missing = unresponsive(servers, ballot);
  const haveAllResponded = ballot.isComplete && missing.length < size && areGone(missing, membership, ballot);
  return haveAllResponded && isLongest(self, ballot.responses);
}

/**
 * The sets of servers that could have acknowledged a write. If a later record may exist that no response shows, any data server may have
 * been in sync.
 */
function possibleWriteSets({ history }: VoterStatus, ballot: Ballot): WriteSets[] {
  const { record } = ballot;
  const records = knowsLatestRecord(ballot) ? [record] : [record, { ...record, away: [] }];
  return records.flatMap((each) => writeSets(each, history));
}

/**
 * Whether the responses surely include the latest committed record. An inherited group file may come from an old backup, and lack records
 * that its voter had persisted.
 */
function knowsLatestRecord({ record, responses }: Ballot): boolean {
  return membershipsOf(record).every((membership) =>
    hasPromises(
      membership,
      responses.filter(({ id, isRecovering }) => isRecovering !== true || hasMember(membership, id)),
    ),
  );
}

function isLongest(self: VoterStatus, responses: readonly VoterStatus[]): boolean {
  return responses.every(({ history }) => compareHistories(history, self.history) <= 0);
}

/**
 * The members whose data are unknown. A server that is loading a snapshot is among them, because it will soon have more than it reports
 * now.
 */
function unresponsive(members: readonly GroupMember[], ballot: Ballot): GroupMember[] {
  const responding = ballot.allResponses.filter(
    (each) => each.isLoading !== true && !hasOnlyInSyncServerLostData(each, ballot),
  );
  return members.filter(({ id }) => !responding.some((each) => hasOrHadId(each, id)));
}

/**
 * Whether the only in-sync server of a group with a witness has come back with less than a power failure would have left. An operator may
 * still have the files. The witness can detect this until it restarts. Another server reveals it only for a lost AOF or a restored
 * directory.
 */
function hasOnlyInSyncServerLostData(server: VoterStatus, { record, responses }: Ballot): boolean {
  const dataServer = onlyInSyncServerOf(record);
  if (dataServer === null || !hasOrHadId(server, dataServer.id)) return false;
  const { term } = record;
  const knowsOfMore = ({ record: known, masterSyncedOffset: offset }: VoterStatus): boolean =>
    offset !== undefined &&
    compareTerms(known?.term ?? NO_TERM, term) === 0 &&
    compareHistories(server.history, { term, offset }) < 0;
  if (responses.some(knowsOfMore)) return true;
  return (server.history.offset === 0 || server.id !== dataServer.id) && !isLongest(server, responses);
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
  const maxGone = Math.min(membership.acknowledgements, votesNeeded(membership) - 1);
  const leavesInSyncServer = membership.members.some(
    ({ id }) =>
      ![...record.witnesses, ...record.away].includes(id) && !members.some((each) => each.id === id),
  );
  return leavesInSyncServer && members.length <= maxGone && members.every(({ id }) => wiped.includes(id));
}

function hasPromises(membership: Membership, responses: readonly VoterStatus[]): boolean {
  return votersOf(membership, responses).size >= votesNeeded(membership);
}

/** Whether these voters form a quorum only together with some that cannot persist a promise. */
export function lacksWorkingDisks(record: GroupRecord, responses: readonly VoterStatus[]): boolean {
  const working = responses.filter(({ cannotSave }) => cannotSave !== true);
  return membershipsOf(record).some((each) => hasPromises(each, responses) && !hasPromises(each, working));
}

/** A voter that was reached at two addresses counts once. */
function votersOf(membership: Membership, responses: readonly VoterStatus[]): ReadonlySet<MemberId> {
  return new Set(responses.flatMap((status) => voterOf(status, membership) ?? []));
}

/** The voter for which a server votes: itself, or the former id whose group file it has inherited. */
function voterOf({ id, inheritedIds }: VoterIds, membership: Membership): MemberId | undefined {
  return [id, ...inheritedIds].find((each) => hasMember(membership, each));
}

/** How long the old master may still serve reads under its lease. A master that has responded to the candidate has already stopped. */
function waitMs({ master }: GroupRecord, responses: readonly VoterStatus[]): number {
  if (responses.some(({ id }) => id === master)) return 0;
  return responses.map(({ boundForMs }) => boundForMs).reduce((a, b) => Math.max(a, b), -Infinity);
}

export function latestRecord(self: GroupRecord, responses: readonly VoterStatus[]): GroupRecord {
  let latest = self;
  for (const { record } of responses)
    if (record !== null && compareRecords(record, latest) > 0) latest = record;
  return latest;
}

function refuse(why: ElectionRefusal): ElectionDecision {
  return { kind: 'refuse', why };
}

/** Whether the candidate might win if another server responded. */
export function lacksResponses({ kind }: ElectionRefusal): boolean {
  return kind === 'too-few-answers' || kind === 'missing-copies';
}

export function describeElectionRefusal(why: ElectionRefusal): string {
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
        `${why.responses} ${why.responses === 1 ? 'member has' : 'members have'} answered, and ${why.needed} are needed to be sure ` +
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
