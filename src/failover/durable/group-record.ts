/**
 * The agreement of a durable group's servers: the present master's term, the members, and how many replicas must have a
 * write before the master acknowledges it.
 *
 * The master writes each new record into the replication stream. So a replica that has a write also has every record
 * before it, and a server that is about to become master learns the members from the same servers that tell it about the
 * data.
 *
 * Members change in two steps, as in Raft's joint consensus. The first record names the old and the new members, and both
 * must agree to everything. When both have that record, a second one names the new members alone. So at every moment the
 * servers that can acknowledge a write and those that can choose a master have one in common.
 */
import { isObject, parseJsonObject } from './json-object.js';
import { compareTerms, formatTerm, parseMemberId, parseTerm, type MemberId, type Term } from './term.js';

/** One of the servers that count. The address is that by which the master knows it. */
export interface GroupMember {
  readonly id: MemberId;
  /** Empty for the master, which does not know by which address others reach it. */
  readonly host: string;
  readonly port: number;
}

export interface Membership {
  /** How many replicas must have a write before it is acknowledged. */
  readonly acknowledgements: number;
  /** The master and its replicas. */
  readonly members: readonly GroupMember[];
}

export interface GroupRecord extends Membership {
  /** The same for all masters of the group, new for each group. */
  readonly group: MemberId;
  readonly term: Term;
  /** Counts the records of one term. */
  readonly version: number;
  /** The master that wrote the record. */
  readonly master: MemberId;
  /** The members before a change that is not complete yet; null at other times. */
  readonly former: Membership | null;
}

/** Negative if `a` is older than `b`. Only records of one group are comparable. */
export function compareRecords(a: GroupRecord, b: GroupRecord): number {
  return compareTerms(a.term, b.term) || a.version - b.version;
}

export function membershipsOf(record: GroupRecord): readonly Membership[] {
  return record.former === null ? [record] : [record, record.former];
}

export function isSameAddress(a: GroupMember, b: GroupMember): boolean {
  return a.host === b.host && a.port === b.port;
}

/** Whether a server is at the address that a member with another id had. Masters that do not know their address have no host. */
export function hasReplaced(server: GroupMember, member: GroupMember): boolean {
  return server.id !== member.id && server.host !== '' && isSameAddress(server, member);
}

/**
 * How many replicas of a membership must have a write. While the members change, the master may have no place among the old or
 * among the new ones. These could choose a master without asking it, so its own copy does not count for them.
 */
export function acknowledgementsNeeded(
  record: GroupRecord,
  { members, acknowledgements }: Membership,
): number {
  const master = membershipsOf(record)
    .flatMap((each) => each.members)
    .find(({ id }) => id === record.master);
  const hasPlace =
    master !== undefined && members.some((member) => member.id === master.id || hasReplaced(master, member));
  return hasPlace || members.length <= acknowledgements ? acknowledgements : acknowledgements + 1;
}

/**
 * Whether a master's record is safe: no other server can become master without hearing of it.
 *
 * That holds if as many replicas have the record as must have a write (all of them in a smaller group). A replica that has
 * been replaced never answers a candidate again, so it may count as well. But it may have answered one before, for which the
 * members that do not have the record could have acknowledged writes. So there must be too few of them for that.
 *
 * @param informed the replicas that have the record
 * @param replaced members that do not exist any more
 */
export function isRecordSafe(
  record: GroupRecord,
  informed: ReadonlySet<MemberId>,
  replaced: ReadonlySet<MemberId>,
): boolean {
  return membershipsOf(record).every((membership) => {
    const { members, acknowledgements } = membership;
    const others = members.filter(({ id }) => id !== record.master);
    const needed = Math.min(acknowledgementsNeeded(record, membership), others.length);
    const uninformed = others.filter(({ id }) => !informed.has(id));
    const gone = uninformed.filter(({ id }) => replaced.has(id));
    if (others.length - uninformed.length >= needed) return true;
    return others.length - uninformed.length + gone.length >= needed && uninformed.length <= acknowledgements;
  });
}

/**
 * How many members must tell what they have before one of them may become master. At least one of any that many has every
 * acknowledged write.
 */
export function answersNeeded({ members, acknowledgements }: Membership): number {
  return Math.max(1, members.length - acknowledgements);
}

interface WrittenMembership {
  readonly acknowledgements: number;
  readonly members: readonly string[];
}

export function formatRecord(record: GroupRecord): string {
  const { group, term, version, master, former } = record;
  return JSON.stringify({
    group,
    term: formatTerm(term),
    version,
    master,
    ...written(record),
    ...(former === null ? {} : { former: written(former) }),
  });
}

/** Null for any text that {@link formatRecord} does not write. */
export function parseRecord(text: string): GroupRecord | null {
  const fields = parseJsonObject(text);
  if (fields === null) return null;
  const { group, term, version, master, former } = fields;
  const membership = readMembership(fields);
  const formerMembership = former === undefined ? null : readMembership(former);
  const ids = { group: readId(group), master: readId(master) };
  const readTerm = typeof term === 'string' ? parseTerm(term) : null;
  if (membership === null || ids.group === null || ids.master === null || readTerm === null) return null;
  if (!isCount(version) || (former !== undefined && formerMembership === null)) return null;
  return {
    group: ids.group,
    term: readTerm,
    version,
    master: ids.master,
    ...membership,
    former: formerMembership,
  };
}

function written({ acknowledgements, members }: Membership): WrittenMembership {
  return { acknowledgements, members: members.map(({ id, host, port }) => `${id}@${host}:${port}`) };
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function readId(value: unknown): MemberId | null {
  return typeof value === 'string' ? parseMemberId(value) : null;
}

function readMembership(value: unknown): Membership | null {
  if (!isObject(value) || !isCount(value.acknowledgements) || !Array.isArray(value.members)) return null;
  const members: GroupMember[] = [];
  for (const text of value.members as unknown[]) {
    const member = typeof text === 'string' ? parseMember(text) : null;
    if (member === null) return null;
    members.push(member);
  }
  return { acknowledgements: value.acknowledgements, members };
}

function parseMember(text: string): GroupMember | null {
  const at = text.indexOf('@');
  const colon = text.lastIndexOf(':');
  const id = parseMemberId(text.slice(0, Math.max(at, 0)));
  const port = Number(text.slice(colon + 1));
  if (id === null || colon < at || !isCount(port) || port > 65535) return null;
  return { id, host: text.slice(at + 1, colon), port };
}
