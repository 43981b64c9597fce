/**
 * Computes the next membership record of a durable group: the steps towards the voters that the policy has chosen, and which of them are in
 * sync.
 */
import { isSameLocation } from './addresses.js';
import type { VoterStatus } from './voter-status.js';
import type { ElectionWin } from './election-outcome.js';
import {
  allMembers,
  hasMember,
  membershipsOf,
  type GroupMember,
  type GroupRecord,
  type Membership,
} from './membership-record.js';
import type { HistoryPosition } from './history-position.js';
import { hasWitness } from './quorum.js';
import type { ServerFacts } from './server-facts.js';
import type { MemberId } from './term.js';
import { SHORT_ABSENCE_MS } from './timeouts.js';

export interface MembershipFacts {
  /** The master. */
  readonly self: GroupMember;
  readonly formerIds: readonly MemberId[];
  /** The replicas that have a record of this term and respond. */
  readonly replicas: readonly GroupMember[];
  /** The configured witness, if it responds. Any other witness is removed when the group can do without it. */
  readonly witness: GroupMember | null;
  readonly absentMs: ReadonlyMap<MemberId, number>;
  /** The absent members that are about to connect: they have just elected this master, or have just lost their links. */
  readonly expected: readonly MemberId[];
  /** Ids that no server will use again. */
  readonly retired: ReadonlySet<MemberId>;
  /** `min-replicas-to-acknowledge` */
  readonly acknowledgements: number;
  /** No write beyond this position has been acknowledged. */
  readonly acknowledged: HistoryPosition;
}

export type Voters = Membership & Pick<GroupRecord, 'list'>;

/** Chooses the next voters, given a record that is not joint. */
export type VoterChoice = (record: GroupRecord, facts: MembershipFacts) => Voters;

export interface VoterPolicy {
  /** The number of voters for which a new group waits; Infinity if it is unknown. */
  expectedCount(server: ServerFacts): number;
  /** False for a replica that can never get a vote. */
  mayJoin(record: GroupRecord, replica: VoterStatus): boolean;
  /** @param responses the statuses of the replicas and witnesses that respond */
  choice(server: ServerFacts, responses: readonly VoterStatus[]): VoterChoice;
  /** Whether the winner of an election, which was not a voter itself, has replaced this voter. */
  isPredecessor(victory: ElectionWin, server: ServerFacts, voter: GroupMember): boolean;
  /** The voter that is removed to make room for a winner that was not a voter and has no predecessor. */
  displacedBy(victory: ElectionWin): GroupMember | undefined;
}

/** The record after a committed one; null if nothing has to change. */
export function nextRecord(
  record: GroupRecord,
  facts: MembershipFacts,
  choose: VoterChoice,
): GroupRecord | null {
  const changed =
    record.former === null ? withVoters(record, choose(record, facts)) : { ...record, former: null };
  const next = withSyncState(record, changed ?? record, facts);
  const isSame = changed === null && next.rules === record.rules && next.away.join() === record.away.join();
  return isSame ? null : { ...next, version: record.version + 1 };
}

function withVoters(record: GroupRecord, wanted: Voters): GroupRecord | null {
  if (!isSameMembership(wanted, record)) {
    const former = { acknowledgements: record.acknowledgements, members: record.members };
    return { ...record, ...wanted, former };
  }
  // A new address, name or list changes no quorum, so it needs no joint record.
  const isRecorded = (member: GroupMember): boolean =>
    record.members.some(
      (old) => old.id === member.id && old.name === member.name && isSameLocation(old, member),
    );
  return wanted.list === record.list && wanted.members.every(isRecorded) ? null : { ...record, ...wanted };
}

/**
 * Decides which members are out of sync. An absent member is marked so only if writes can go on without it. Until then the next failover
 * would need its response.
 */
function withSyncState(before: GroupRecord, members: GroupRecord, facts: MembershipFacts): GroupRecord {
  const ids = allMembers(members).map(({ id }) => id);
  const witnesses = ids.filter((id) => before.witnesses.includes(id) || id === facts.witness?.id);
  const record = { ...members, witnesses };
  const isPresent = (id: MemberId): boolean => [facts.self, ...facts.replicas].some((each) => each.id === id);
  const absent = ids.filter((id) => !isPresent(id) && !witnesses.includes(id)).sort();
  // An absent voter of an old record may not know that members can be marked as out of sync.
  const rules = absent.length === 0 ? 2 : before.rules;
  const short = membershipsOf(record).filter(
    (each) => facts.replicas.filter(({ id }) => hasMember(each, id)).length < each.acknowledgements,
  );
  const maySpare = rules === 2 && short.every((membership) => hasWitness(record, membership));
  const isAway = (id: MemberId): boolean => {
    const timeoutMs = short.length > 0 && !facts.expected.includes(id) ? 0 : SHORT_ABSENCE_MS;
    return before.away.includes(id) || (maySpare && (facts.absentMs.get(id) ?? 0) >= timeoutMs);
  };
  const away = absent.filter(isAway);
  const isSameSyncState = away.join() === before.away.join() && before.former === null;
  const since = (isSameSyncState ? before.since : null) ?? facts.acknowledged;
  return { ...record, rules, away, since: away.length + witnesses.length === 0 ? null : since };
}

/**
 * The record that reverts a joint record, because the master now wants other members or another setting; null if it still wants the same.
 * Only the master that wrote the joint record may revert it. A later master cannot know whether the change was completed on a member that
 * it has not heard from.
 */
export function revertedRecord(
  joint: GroupRecord,
  facts: MembershipFacts,
  choose: VoterChoice,
): GroupRecord | null {
  const { former } = joint;
  if (former === null || isSameMembership(choose({ ...joint, ...former, former: null }, facts), joint))
    return null;
  const isKept = (id: MemberId): boolean => hasMember(former, id);
  const [witnesses, away] = [joint.witnesses.filter(isKept), joint.away.filter(isKept)];
  return { ...joint, ...former, version: joint.version + 1, former: null, witnesses, away };
}

function isSameMembership(a: Membership, b: Membership): boolean {
  return (
    a.acknowledgements === b.acknowledgements &&
    a.members.length === b.members.length &&
    a.members.every(({ id }) => hasMember(b, id))
  );
}
