/**
 * Which servers a master counts as members of its group. Pure: the present record and the connected replicas go in, the
 * next record comes out.
 */
import { hasReplaced, isSameAddress, type GroupMember, type GroupRecord } from './group-record.js';
import type { MemberId } from './term.js';

/** A replica whose dataset is that of the master. */
export interface SynchronisedReplica {
  readonly id: MemberId;
  readonly host: string;
  readonly port: number;
}

export interface MembershipFacts {
  /** This server as master. */
  readonly self: GroupMember;
  /** In the order in which they have connected. */
  readonly replicas: readonly SynchronisedReplica[];
  /** Members that have been away for so long that the group goes on without them. */
  readonly absentForLong: ReadonlySet<MemberId>;
  /** `min-replicas-to-acknowledge` */
  readonly acknowledgements: number;
}

/**
 * The next record, or null if nothing has to change.
 * @param record the present one, which enough members have acknowledged
 */
export function nextRecord(record: GroupRecord, facts: MembershipFacts): GroupRecord | null {
  const version = record.version + 1;
  if (record.former !== null) return { ...record, version, former: null };
  const members = membersNow(record, facts);
  const { acknowledgements } = facts;
  const isSame = haveSameIds(members, record.members) && !hasNewAddress(members, record.members);
  if (acknowledgements === record.acknowledgements && isSame) return null;
  const former = { acknowledgements: record.acknowledgements, members: record.members };
  return { ...record, version, acknowledgements, members, former };
}

function membersNow(record: GroupRecord, facts: MembershipFacts): GroupMember[] {
  const { self, absentForLong, acknowledgements } = facts;
  const replicas = facts.replicas.filter(isLastAtItsAddress);
  const connected = new Set(replicas.map(({ id }) => id));
  const away = record.members.filter(
    (member) =>
      member.id !== self.id &&
      !connected.has(member.id) &&
      ![self, ...replicas].some((server) => hasReplaced(server, member)),
  );
  // Without enough replicas the group could not acknowledge the change, and would gain nothing by it.
  const canSpare = replicas.length >= acknowledgements;
  const kept = away.filter(({ id }) => !canSpare || !absentForLong.has(id));
  return [self, ...replicas, ...kept];
}

/** The connection of a server that has lost power can seem to be up when the server is back under a new id. */
function isLastAtItsAddress(
  replica: SynchronisedReplica,
  index: number,
  all: readonly SynchronisedReplica[],
): boolean {
  return !all.some((other, position) => position > index && isSameAddress(other, replica));
}

/** The master has learned its address. With it a server in its place can be recognised later. */
function hasNewAddress(now: readonly GroupMember[], before: readonly GroupMember[]): boolean {
  return before.some(({ id, host }) => host === '' && now.some((each) => each.id === id && each.host !== ''));
}

function haveSameIds(a: readonly GroupMember[], b: readonly GroupMember[]): boolean {
  return a.length === b.length && a.every(({ id }) => b.some((other) => other.id === id));
}
