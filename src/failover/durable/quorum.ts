/** How many members of a durable group each decision needs. Members are counted by id, never by address. */
import { hasMember, membershipsOf, type GroupRecord, type Membership } from './group-record.js';
import type { MemberId } from './term.js';

/** What the master knows about the members when it counts them. */
export interface Confirmations {
  /** The replicas that have the record. */
  readonly informed: ReadonlySet<MemberId>;
  /** Ids that no server will use again. */
  readonly retired: ReadonlySet<MemberId>;
  /** The ids that the master itself has had. */
  readonly formerIds: readonly MemberId[];
}

/** Whether there are enough members to acknowledge a write. */
export function isFormed({ members, acknowledgements }: Membership): boolean {
  return members.length > acknowledgements;
}

/** How many members must support a candidate. Any set of this size includes a member with each acknowledged write. */
export function answersNeeded({ members, acknowledgements }: Membership): number {
  return Math.max(1, members.length - acknowledgements);
}

/** How many members must work to elect a master and to acknowledge its writes. */
export function membersNeeded(membership: Membership): number {
  return Math.max(answersNeeded(membership), membership.acknowledgements + 1);
}

/**
 * How many replicas of a membership must have a write. One membership of a joint record may not name the master. Its
 * members could elect another master without asking this one, so one more replica must have the write.
 */
export function acknowledgementsNeeded(
  { master }: GroupRecord,
  membership: Membership,
  formerIds: readonly MemberId[],
): number {
  const namesMaster = [master, ...formerIds].some((id) => hasMember(membership, id));
  return membership.acknowledgements + (namesMaster || !isFormed(membership) ? 0 : 1);
}

/** Whether the record is committed: every later master will have it. */
export function isCommitted(record: GroupRecord, confirmations: Confirmations): boolean {
  return membershipsOf(record).every((membership) => hasQuorum(record, membership, confirmations));
}

/**
 * Whether as many replicas of one membership have the record as must have a write, or all of them in a smaller group.
 *
 * A retired id never votes again, so it may count too. But it may have voted before it was retired. So it counts only if
 * the members without the record are too few to have acknowledged a write under another master.
 */
export function hasQuorum(
  record: GroupRecord,
  membership: Membership,
  { informed, retired, formerIds }: Confirmations,
): boolean {
  const others = membership.members.filter(({ id }) => id !== record.master);
  const needed = Math.min(acknowledgementsNeeded(record, membership, formerIds), others.length);
  const uninformed = others.filter(({ id }) => !informed.has(id));
  const count = others.length - uninformed.length;
  if (count >= needed) return true;
  const retiredCount = uninformed.filter(({ id }) => retired.has(id)).length;
  return count + retiredCount >= needed && uninformed.length <= membership.acknowledgements;
}
