/** The state that a member of a durable group keeps over a restart, and its text in `durable-group-file`. */
import { allMembers, formatRecord, parseRecord, type GroupRecord } from './group-record.js';
import { isObject, parseJsonObject } from './json-object.js';
import {
  formatTerm,
  NO_TERM,
  parseMemberId,
  parseMemberIds,
  parseTerm,
  type MemberId,
  type Term,
} from './term.js';
import type { TermStart } from './term-starts.js';

export interface PersistentState {
  readonly id: MemberId;
  /** The ids that the server has given up, the latest first. */
  readonly formerIds: readonly MemberId[];
  /** The former ids whose promises are included in `promised`. */
  readonly inheritedIds: readonly MemberId[];
  readonly promised: Term;
  readonly record: GroupRecord | null;
  /** The offset of the record in the stream. A dataset with a lower offset may be from another history. */
  readonly recordOffset: number;
  /**
   * Set while the server leads with `appendfsync always`: the offset at which its term began. Its log then has every write
   * that it has acknowledged.
   */
  readonly loggedFromOffset: number | null;
  /** Absent in the files of older releases. */
  readonly termStarts?: readonly TermStart[];
}

/** Older releases know one former id. They need the one that the record names. */
export function mainFormerId(formerIds: readonly MemberId[], record: GroupRecord | null): MemberId | null {
  const members = record === null ? [] : allMembers(record);
  return formerIds.find((id) => members.some((member) => member.id === id)) ?? formerIds.at(0) ?? null;
}

export function formatState(state: PersistentState): string {
  const { id, formerIds, inheritedIds, promised, record, recordOffset, loggedFromOffset } = state;
  const fields = {
    format: 1,
    member: id,
    formerMember: mainFormerId(formerIds, record),
    formerMembers: formerIds,
    inheritedMembers: inheritedIds,
    promised: formatTerm(promised),
    record: record === null ? null : (JSON.parse(formatRecord(record)) as unknown),
    recordOffset,
    loggedFromOffset,
    termStarts: state.termStarts?.map((start) => ({ ...start, term: formatTerm(start.term) })),
  };
  return `${JSON.stringify(fields, null, 2)}\n`;
}

/** Null for text that no release writes. */
export function parseState(text: string): PersistentState | null {
  const fields = parseJsonObject(text);
  if (fields === null) return null;
  const id = parseMemberId(fields.member);
  const promised = typeof fields.promised === 'string' ? parseTerm(fields.promised) : NO_TERM;
  const record = parseRecord(JSON.stringify(fields.record ?? null));
  const recordOffset = parseOffset(fields.recordOffset);
  if (id === null || promised === null || recordOffset === null) return null;
  if (record === null && fields.record !== null) return null;
  const formerIds = parseMemberIds(fields.formerMembers ?? [fields.formerMember]);
  const loggedFromOffset = parseOffset(fields.loggedFromOffset);
  const inheritedIds = parseMemberIds(fields.inheritedMembers);
  const termStarts = Array.isArray(fields.termStarts) ? fields.termStarts.flatMap(parseTermStart) : undefined;
  return { id, formerIds, inheritedIds, promised, record, recordOffset, loggedFromOffset, termStarts };
}

function parseTermStart(value: unknown): TermStart[] {
  if (!isObject(value) || typeof value.replicationId !== 'string') return [];
  const [term, offset] = [parseTerm(value.term), parseOffset(value.offset)];
  return term === null || offset === null ? [] : [{ term, replicationId: value.replicationId, offset }];
}

function parseOffset(value: unknown): number | null {
  return Number.isSafeInteger(value) ? (value as number) : null;
}
