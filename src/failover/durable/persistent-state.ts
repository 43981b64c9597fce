/** The state that a voter of a durable group keeps over a restart, and its text in `durable-group-file`. */
import { formatRecord, parseRecord, type GroupRecord } from './group-record.js';
import { parseJsonObject } from './json-object.js';
import { readClaim, writtenClaim, type LogClaim } from './log-claim.js';
import { readOlderState, writtenOlderState, type OlderState } from './older-files.js';
import {
  formatTerm,
  NO_TERM,
  parseMemberId,
  parseMemberIds,
  parseTerm,
  type MemberId,
  type Term,
} from './term.js';

export interface PersistentState {
  readonly id: MemberId;
  /** The ids that the server has given up, the latest first. */
  readonly formerIds: readonly MemberId[];
  /** The former ids whose promises are included in `promised`. */
  readonly inheritedIds: readonly MemberId[];
  readonly promised: Term;
  readonly record: GroupRecord | null;
  readonly claim: LogClaim | null;
  readonly older: OlderState;
}

/** @param origin tells the file from its copies (replication/group/group-file.ts) */
export function formatState(state: PersistentState, origin?: string): string {
  const { id, formerIds, inheritedIds, promised, record, claim, older } = state;
  const fields = {
    format: 1,
    member: id,
    formerMember: formerIds.at(0) ?? null,
    formerMembers: formerIds,
    inheritedMembers: inheritedIds,
    promised: formatTerm(promised),
    record: record === null ? null : (JSON.parse(formatRecord(record)) as unknown),
    origin,
    claim: writtenClaim(claim),
    ...writtenOlderState(older),
  };
  return `${JSON.stringify(fields, null, 2)}\n`;
}

/** The text of a state whose server starts as a recovering one. */
export function withoutClaim(text: string): string {
  const fields = parseJsonObject(text);
  return fields === null ? text : `${JSON.stringify({ ...fields, claim: undefined }, null, 2)}\n`;
}

export function withoutWrittenClaim(text: string): string {
  return readClaim(parseJsonObject(text)?.claim)?.kind === 'written' ? withoutClaim(text) : text;
}

/** Null for text that no release writes. */
export function parseState(text: string): PersistentState | null {
  const fields = parseJsonObject(text);
  if (fields === null) return null;
  const id = parseMemberId(fields.member);
  const promised = typeof fields.promised === 'string' ? parseTerm(fields.promised) : NO_TERM;
  const record = parseRecord(JSON.stringify(fields.record ?? null));
  const older = readOlderState(fields);
  if (id === null || promised === null || older === null) return null;
  if (record === null && fields.record !== null) return null;
  return {
    id,
    formerIds: parseMemberIds(fields.formerMembers ?? [fields.formerMember]),
    inheritedIds: parseMemberIds(fields.inheritedMembers),
    promised,
    record,
    claim: readClaim(fields.claim),
    older,
  };
}
