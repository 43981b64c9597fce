/** How many members of a durable group each decision needs. Members are counted by id, never by address. */
import {
  hasMember,
  membershipsOf,
  type GroupMember,
  type GroupRecord,
  type Membership,
} from './membership-record.js';
import { compareHistories, type HistoryPosition } from './history-position.js';
import type { MemberId } from './term.js';

/** The state of the members when the master counts them. */
export interface Confirmations {
  /** The replicas and witnesses that have the record on disk. */
  readonly informed: ReadonlySet<MemberId>;
  /** Maps a retired id to its heir: the replica that has inherited its promises and follows this master. */
  readonly heirs?: ReadonlyMap<MemberId, MemberId>;
  /** Ids that no server will use again. */
  readonly retired: ReadonlySet<MemberId>;
  /** The ids that the master itself has had. */
  readonly formerIds: readonly MemberId[];
}

/** A condition for acknowledging a write: `needed` of these replicas must have it. */
export interface QuorumRequirement {
  readonly replicas: readonly MemberId[];
  readonly needed: number;
}

/** The possible write quorums: any `size` of these servers may be the only ones with an acknowledged write. */
export interface WriteSets {
  readonly membership: Membership;
  readonly servers: readonly GroupMember[];
  readonly size: number;
}

/** Whether there are enough members to acknowledge a write. */
export function isFormed({ members, acknowledgements }: Membership): boolean {
  return members.length > acknowledgements;
}

/** Whether the old or the new membership of a record has enough members to acknowledge a write. */
export function hasFormed(record: GroupRecord): boolean {
  return membershipsOf(record).some(isFormed);
}

/** How many members must vote for a candidate. Any set of this size includes a member with each committed record. */
export function votesNeeded({ members, acknowledgements }: Membership): number {
  return Math.max(1, members.length - acknowledgements);
}

/** How many members must work to elect a master and to acknowledge its writes. */
export function membersNeeded(membership: Membership): number {
  return Math.max(votesNeeded(membership), membership.acknowledgements + 1);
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

/** The members with data that are in sync, so that their acknowledgements count. */
export function inSyncServers({ witnesses, away }: GroupRecord, { members }: Membership): GroupMember[] {
  return members.filter(({ id }) => !witnesses.includes(id) && !away.includes(id));
}

export function hasWitness({ witnesses }: GroupRecord, membership: Membership): boolean {
  return witnesses.some((id) => hasMember(membership, id));
}

/** In a group with a witness: the only server that is in sync; null if there are several, and in any other group. */
export function onlyInSyncServerOf(record: GroupRecord): GroupMember | null {
  const servers = inSyncServers(record, record);
  return hasWitness(record, record) && servers.length === 1 ? servers[0] : null;
}

/**
 * The conditions for acknowledging a write under a record. With a witness the master needs no more replicas than are in sync, because no
 * out-of-sync server can be elected without it.
 */
export function requirementsOf(record: GroupRecord, formerIds: readonly MemberId[]): QuorumRequirement[] {
  return membershipsOf(record).map((membership) => {
    const replicas = inSyncServers(record, membership).flatMap(({ id }) =>
      id === record.master ? [] : [id],
    );
    const needed = acknowledgementsNeeded(record, membership, formerIds);
    return { replicas, needed: hasWitness(record, membership) ? Math.min(needed, replicas.length) : needed };
  });
}

/** The sets of servers that may hold acknowledged writes which `history` lacks. The record can be ahead of the data. */
export function writeSets(record: GroupRecord, history: HistoryPosition): WriteSets[] {
  const lacksEarlier = record.since !== null && compareHistories(history, record.since) < 0;
  return membershipsOf(record).flatMap((membership) => {
    const setsOf = (servers: readonly GroupMember[], size: number): WriteSets => {
      return { membership, servers, size: Math.max(1, Math.min(size, servers.length)) };
    };
    const size = membership.acknowledgements + 1;
    const all = inSyncServers({ ...record, away: [] }, membership);
    const earlier = lacksEarlier ? [setsOf(all, hasWitness(record, membership) ? 1 : size)] : [];
    return [setsOf(inSyncServers(record, membership), size), ...earlier];
  });
}

/** Whether the record is committed: every later master will have it. */
export function isCommitted(record: GroupRecord, confirmations: Confirmations): boolean {
  return membershipsOf(record).every((membership) => hasQuorum(record, membership, confirmations));
}

/**
 * Whether as many replicas of one membership have the record as must have a write, or all of them in a smaller group.
 *
 * A retired id never votes again. If its heir (the server that has inherited its group file) follows this master, the id has not voted for
 * a later master either, so the heir stands in for it, unless the heir is counted already. Any other retired id may have voted before it
 * retired. It counts only if the members without the record are too few to have acknowledged a write under another master.
 */
export function hasQuorum(
  record: GroupRecord,
  membership: Membership,
  { informed, heirs, retired, formerIds }: Confirmations,
): boolean {
  const others = membership.members.filter(({ id }) => id !== record.master);
  const needed = Math.min(acknowledgementsNeeded(record, membership, formerIds), others.length);
  const counted = new Set(others.map(({ id }) => id).filter((id) => informed.has(id)));
  const uninformed: GroupMember[] = [];
  for (const member of others.filter(({ id }) => !informed.has(id))) {
    const heir = heirs?.get(member.id);
    if (heir !== undefined && informed.has(heir) && !counted.has(heir)) counted.add(heir);
    else uninformed.push(member);
  }
  const count = counted.size;
  if (count >= needed) return true;
  const retiredCount = uninformed.filter(({ id }) => retired.has(id)).length;
  return count + retiredCount >= needed && uninformed.length <= membership.acknowledgements;
}
