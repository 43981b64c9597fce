/** Which servers the master of a durable group wants as voters, which of their copies count, and the record that comes next. */
import { areAskedAlike, countSameAddresses, hasAddress, isSameLocation } from './addresses.js';
import {
  allMembers,
  hasMember,
  membershipsOf,
  type GroupMember,
  type GroupRecord,
  type Membership,
} from './group-record.js';
import type { HistoryPosition } from './history.js';
import { hasWitness } from './quorum.js';
import type { MemberId } from './term.js';

/**
 * After this time an absent member's copy does not count, and the member is removed if the group survives as many failures without
 * it. A member that a new one replaces, or that is not listed any more, is removed at once.
 */
export const SHORT_ABSENCE_MS = 1000;
/**
 * Writes wait this long for a replica that has lost its link, before the master goes on as the only copy. The replica needs a
 * handshake, and may first wait 200 ms for a name server that is down.
 */
export const RECONNECTION_MS = 400;
/** After this time an absent member is removed if the group has more voters than the operator wants, or another member has its address. */
export const LONG_ABSENCE_MS = 60_000;

export interface MembershipFacts {
  /** The master. */
  readonly self: GroupMember;
  /** The replicas that have a record of this term and respond. */
  readonly replicas: readonly GroupMember[];
  /** The configured witness, if it responds. Any other one goes when the group can spare it. */
  readonly witness: GroupMember | null;
  /** For how long each other member has been away. */
  readonly absentMs: ReadonlyMap<MemberId, number>;
  /** The absent members that are about to connect: they have just elected this master, or have just lost their links. */
  readonly expected: readonly MemberId[];
  /** Ids that no server will use again. */
  readonly retired: ReadonlySet<MemberId>;
  /** `min-replicas-to-acknowledge` */
  readonly acknowledgements: number;
  /** How many voters the operator has listed; Infinity without a list. */
  readonly listedCount: number;
  /** The members that the operator has taken off that list. */
  readonly unlisted: readonly MemberId[];
  /** The members in the lists of the master and of all its replicas. No change of the list takes them away, so they keep their votes. */
  readonly wanted: readonly MemberId[];
  /** One of the replicas runs an older release. */
  readonly hasOlderReplica: boolean;
  /** No write beyond this place has been acknowledged. */
  readonly acknowledged: HistoryPosition;
}

/** The record after a committed one; null if nothing has to change. */
export function nextRecord(record: GroupRecord, facts: MembershipFacts): GroupRecord | null {
  const changed = withNextMembers(record, facts);
  const next = withCounting(record, changed ?? record, facts);
  const isSame = changed === null && next.rules === record.rules && next.away.join() === record.away.join();
  return isSame ? null : { ...next, version: record.version + 1 };
}

function withNextMembers(record: GroupRecord, facts: MembershipFacts): GroupRecord | null {
  if (record.former !== null) return { ...record, former: null };
  const wanted = wantedMembership(record, facts);
  if (!isSameMembership(wanted, record)) {
    const former = { acknowledgements: record.acknowledgements, members: record.members };
    return { ...record, ...wanted, former };
  }
  // A new address changes no quorum, so it needs no joint record.
  const hasMoved = (member: GroupMember): boolean =>
    record.members.some((old) => old.id === member.id && !isSameLocation(old, member));
  return wanted.members.some(hasMoved) ? { ...record, ...wanted } : null;
}

/** An absent copy stops counting only while writes can go on without it. Until then the next failure would need its answer. */
function withCounting(before: GroupRecord, members: GroupRecord, facts: MembershipFacts): GroupRecord {
  const ids = allMembers(members).map(({ id }) => id);
  const witnesses = ids.filter((id) => before.witnesses.includes(id) || id === facts.witness?.id);
  const record = { ...members, witnesses };
  const isPresent = (id: MemberId): boolean => [facts.self, ...facts.replicas].some((each) => each.id === id);
  const absent = ids.filter((id) => !isPresent(id) && !witnesses.includes(id)).sort();
  const rules = facts.hasOlderReplica ? 1 : absent.length === 0 ? 2 : before.rules;
  const short = membershipsOf(record).filter(
    (each) => facts.replicas.filter(({ id }) => hasMember(each, id)).length < each.acknowledgements,
  );
  const maySpare = rules === 2 && short.every((membership) => hasWitness(record, membership));
  const isAway = (id: MemberId): boolean => {
    const patienceMs = short.length > 0 && !facts.expected.includes(id) ? 0 : SHORT_ABSENCE_MS;
    return before.away.includes(id) || (maySpare && (facts.absentMs.get(id) ?? 0) >= patienceMs);
  };
  const away = absent.filter(isAway);
  const isSameCounting = away.join() === before.away.join() && before.former === null;
  const since = (isSameCounting ? before.since : null) ?? facts.acknowledged;
  return { ...record, rules, away, since: away.length + witnesses.length === 0 ? null : since };
}

/**
 * The record that takes back a joint record, because the master wants other members or another setting by now; null if it
 * still wants the same. Only the master that wrote the joint record may take it back. A later master cannot know whether
 * the change was completed on a member that it has not heard from.
 */
export function revertedRecord(joint: GroupRecord, facts: MembershipFacts): GroupRecord | null {
  const { former } = joint;
  if (former === null || isSameMembership(wantedMembership(former, facts), joint)) return null;
  const isKept = (id: MemberId): boolean => hasMember(former, id);
  const [witnesses, away] = [joint.witnesses.filter(isKept), joint.away.filter(isKept)];
  return { ...joint, ...former, version: joint.version + 1, former: null, witnesses, away };
}

/** Each absent member raises the number of answers that a candidate needs, so it is removed if it can be spared. */
function wantedMembership(present: Membership, facts: MembershipFacts): Membership {
  const { replicas, retired, acknowledgements } = facts;
  const recordedSelf = present.members.find(({ id }) => id === facts.self.id);
  const self = facts.self.host === '' ? (recordedSelf ?? facts.self) : facts.self;
  const connected = [self, ...replicas, ...(facts.witness === null ? [] : [facts.witness])];
  const absentMs = ({ id }: GroupMember): number => facts.absentMs.get(id) ?? 0;
  // The address only chooses which absent member goes first. The change needs the same quorums as any other.
  const isVacated = (member: GroupMember): boolean =>
    connected.some((server) => isSameLocation(server, member));
  // A retired id stays while the group is too small without it. That must not be one whose successor becomes a member,
  // because a later master can learn only from a newcomer at its address that the id is retired.
  const rank = (member: GroupMember): number =>
    (retired.has(member.id) ? 3 : 0) +
    connected.reduce((most, server) => Math.max(most, countSameAddresses(server, member)), 0);
  const absent = present.members
    .filter(({ id }) => !connected.some((server) => server.id === id))
    .sort((a, b) => rank(b) - rank(a) || absentMs(b) - absentMs(a));
  const hasNewcomer = connected.some(({ id }) => !hasMember(present, id));
  const canAcknowledge = connected.length > acknowledgements;
  // A raised setting is no reason to keep a retired id, because the group has not shrunk.
  const leastSize = Math.min(acknowledgements + 1, present.members.length);
  const kept: GroupMember[] = [];
  let size = connected.length + absent.length;
  for (const [index, member] of absent.entries()) {
    const others = [...connected, ...kept, ...absent.slice(index + 1)];
    const isTwin = others.some((other) => areAskedAlike([member, ...others], member, other));
    const isSurplus = size > 2 * acknowledgements + 1;
    const isReplaced = hasNewcomer || isVacated(member) || facts.unlisted.includes(member.id);
    const surplusLimitMs = isReplaced ? 0 : SHORT_ABSENCE_MS;
    const isUnwanted = size > facts.listedCount || isTwin;
    const limitMs = isSurplus ? surplusLimitMs : isUnwanted ? LONG_ABSENCE_MS : Infinity;
    const keepsVote = facts.wanted.includes(member.id) && !hasAddress(connected, member);
    const isSpared = retired.has(member.id)
      ? size > leastSize || isVacated(member)
      : !keepsVote && canAcknowledge && absentMs(member) >= limitMs;
    if (isSpared) size--;
    else kept.push(member);
  }
  return { acknowledgements: acknowledgementsFor(size, facts), members: [...connected, ...kept] };
}

/**
 * With too few acknowledgements for its size, a group needs more than a majority for an election. A listed group has so many
 * voters only while its list changes, and a majority must serve then too.
 */
function acknowledgementsFor(size: number, facts: MembershipFacts): number {
  const { acknowledgements, listedCount, replicas } = facts;
  if (listedCount === Infinity) return acknowledgements;
  return Math.max(acknowledgements, Math.min(Math.floor((size - 1) / 2), replicas.length));
}

function isSameMembership(a: Membership, b: Membership): boolean {
  return (
    a.acknowledgements === b.acknowledgements &&
    a.members.length === b.members.length &&
    a.members.every(({ id }) => hasMember(b, id))
  );
}
