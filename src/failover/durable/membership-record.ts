/**
 * The membership record of a durable group: the term of its master, its voters, which of them are in sync, and how many replicas must have
 * a write before the master acknowledges it. Raft calls this a configuration.
 *
 * The master appends each record to the replication stream, so a replica that has a write also has all earlier records.
 *
 * The membership changes in two steps, as in Raft's joint consensus. A joint record names the old and the new members, and every decision
 * needs a quorum of both. When the joint record is committed, a second record names the new members alone.
 */
import * as v from 'valibot';
import { nameListShape, type DesiredMembers } from './member-declaration.js';
import { serializeHistory, type HistoryPosition } from './history-position.js';
import { compareTerms, formatTerm, parseMemberId, type MemberId, type Term } from './term.js';
import {
  countShape,
  decodeJson,
  historyShape,
  lenient,
  memberIdShape,
  memberIdsShape,
  termShape,
  textOf,
} from './json-schemas.js';

export interface MemberAddress {
  readonly host: string;
  readonly port: number;
}

/**
 * A voter. Only the id identifies it, because servers behind a proxy or NAT share an
 * address. The address is the one that the master sees. The host is empty for a master that has had no replica yet.
 */
export interface GroupMember extends MemberAddress {
  readonly id: MemberId;
  /** The server's address without the proxy or NAT, if that differs. */
  readonly local?: MemberAddress;
  /** The member name that the voter has declared; only in a record with a voter list. */
  readonly name?: string;
}

/** The last agreed desired membership (policies/declared-voters.ts). */
export interface VoterList extends DesiredMembers {
  /** The voters that were removed from the list, the latest first. They get no vote as unlisted newcomers. */
  readonly dismissed: readonly MemberId[];
}

export interface Membership {
  /** How many replicas must have a write before it is acknowledged. */
  readonly acknowledgements: number;
  /** The master, its replicas and a witness. */
  readonly members: readonly GroupMember[];
}

export interface GroupRecord extends Membership {
  /** The id of the group: the same under all its masters, and new for each group. */
  readonly group: MemberId;
  readonly term: Term;
  /** The sequence number of the record within its term. */
  readonly version: number;
  /** The master that wrote the record. */
  readonly master: MemberId;
  /** The members before a change that is not complete yet; null at other times. */
  readonly former: Membership | null;
  /** 1 marks a record of an earlier release, in which every replica's acknowledgements count. It becomes 2 when all voters are present. */
  readonly rules: 1 | 2;
  /** Present if the voters are declared by name, as under `vedette serve` (voter rules 3). */
  readonly list?: VoterList;
  /** The members without data. */
  readonly witnesses: readonly MemberId[];
  /** The members that are out of sync. Their acknowledgements do not count, but they still vote. */
  readonly away: readonly MemberId[];
  /**
   * Writes up to this position may have been acknowledged by another set of servers than those in sync now. Null if all members have data
   * and are in sync.
   */
  readonly since: HistoryPosition | null;
}

/** Negative if `a` is older than `b`. Only records of one group are comparable. */
export function compareRecords(a: GroupRecord, b: GroupRecord): number {
  return compareTerms(a.term, b.term) || a.version - b.version;
}

export function membershipsOf(record: GroupRecord): readonly Membership[] {
  return record.former === null ? [record] : [record, record.former];
}

/** The members of both memberships, each one once. */
export function allMembers(record: GroupRecord): readonly GroupMember[] {
  return [...record.members, ...(record.former?.members ?? []).filter(({ id }) => !hasMember(record, id))];
}

export function witnessesIn(record: GroupRecord): GroupMember[] {
  return allMembers(record).filter(({ id }) => record.witnesses.includes(id));
}

export function hasMember({ members }: Membership, id: MemberId): boolean {
  return members.some((member) => member.id === id);
}

/**
 * Whether `min-replicas-to-acknowledge` demands more acknowledgements than the record. With declared voters the setting only follows the
 * record.
 */
export function isBelowConfiguredQuorum({ list, acknowledgements }: GroupRecord, setting: number): boolean {
  return list === undefined && acknowledgements < setting;
}

interface SerializedMembership {
  readonly acknowledgements: number;
  readonly members: readonly string[];
  /** The local addresses by id. They have a field of their own, because stored records have `members` without them. */
  readonly local?: Readonly<Record<string, string>>;
}

export function formatRecord(record: GroupRecord): string {
  const { group, term, version, master, former, rules, witnesses, away, since } = record;
  return JSON.stringify({
    group,
    term: formatTerm(term),
    version,
    master,
    ...serializeMembership(record),
    ...(former === null ? {} : { former: serializeMembership(former) }),
    ...(rules === 1 ? {} : { rules }),
    ...(since === null ? {} : { witnesses, away, since: serializeHistory(since) }),
    list: serializeVoterList(record),
  });
}

/** Everything that declared voters (rules 3) add is stored in one field. The record's own `rules` is never 3. */
function serializeVoterList(record: GroupRecord): object | undefined {
  const voters = Object.fromEntries(allMembers(record).map(({ id, name }) => [id, name]));
  return record.list && { rules: 3, ...record.list, voters };
}

export const addressShape = textOf(parseAddress);

const membershipShape = v.object({
  acknowledgements: countShape,
  members: v.array(textOf(parseMember)),
  local: lenient(v.record(v.string(), lenient(addressShape))),
});

export const recordShape: v.GenericSchema<unknown, GroupRecord> = v.pipe(
  v.object({
    group: memberIdShape,
    term: termShape,
    version: countShape,
    master: memberIdShape,
    ...membershipShape.entries,
    former: v.optional(membershipShape),
    rules: v.fallback(v.picklist([1, 2]), 1),
    witnesses: memberIdsShape,
    away: memberIdsShape,
    since: lenient(historyShape),
    list: lenient(
      v.object({
        dismissed: memberIdsShape,
        ...nameListShape.entries,
        voters: lenient(v.record(v.string(), lenient(v.string()))),
      }),
    ),
  }),
  v.transform(({ acknowledgements, members, local, former, since, list, ...fields }): GroupRecord =>
    Object.assign(fields, readMembership({ acknowledgements, members, local }, list?.voters), {
      former: former === undefined ? null : readMembership(former, list?.voters),
      since: since ?? null,
      list: list && { dismissed: list.dismissed, names: list.names, version: list.version },
    }),
  ),
);

export function parseRecord(text: string): GroupRecord | null {
  return decodeJson(text, recordShape);
}

export function formatAddress({ host, port }: MemberAddress): string {
  return `${host}:${port}`;
}

export function parseAddress(text: unknown): MemberAddress | null {
  if (typeof text !== 'string') return null;
  const colon = text.lastIndexOf(':');
  const port = Number(text.slice(colon + 1));
  return colon === -1 || !v.is(countShape, port) || port > 65535
    ? null
    : { host: text.slice(0, colon), port };
}

function serializeMembership({ acknowledgements, members }: Membership): SerializedMembership {
  const locals = members.flatMap(({ id, local }) =>
    local === undefined ? [] : [[id, formatAddress(local)]],
  );
  return {
    acknowledgements,
    members: members.map((member) => `${member.id}@${formatAddress(member)}`),
    ...(locals.length === 0 ? {} : { local: Object.fromEntries(locals) as Record<string, string> }),
  };
}

function readMembership(
  { acknowledgements, members, local: locals }: v.InferOutput<typeof membershipShape>,
  names?: Readonly<Record<string, string | undefined>>,
): Membership {
  const complete = (member: GroupMember): GroupMember => {
    const [name, local] = [names?.[member.id], locals?.[member.id]];
    const named = name === undefined ? member : { name, ...member };
    return local === undefined ? named : { local, ...named };
  };
  return { acknowledgements, members: members.map(complete) };
}

function parseMember(text: string): GroupMember | null {
  const at = text.indexOf('@');
  const id = parseMemberId(text.slice(0, Math.max(at, 0)));
  const address = parseAddress(text.slice(at + 1));
  return id === null || address === null ? null : { id, ...address };
}
