/** The state that a voter of a durable group keeps across restarts, and its format in `durable-group-file`. */
import * as v from 'valibot';
import { formatRecord, recordShape, type GroupRecord } from './membership-record.js';
import { claimShape, serializeClaim, type DurabilityClaim } from './durability-claim.js';
import { olderStateEntries, writtenOlderState, type OlderState } from './legacy-group-files.js';
import { formatTerm, NO_TERM, type MemberId, type Term } from './term.js';
import { decodeJson, lenient, memberIdShape, memberIdsShape, termShape } from './json-schemas.js';

export interface PersistentState {
  readonly id: MemberId;
  /** The ids that the server has given up, the latest first. */
  readonly formerIds: readonly MemberId[];
  /** The former ids whose promises are included in `promised`. */
  readonly inheritedIds: readonly MemberId[];
  readonly promised: Term;
  readonly record: GroupRecord | null;
  readonly claim: DurabilityClaim | null;
  readonly older: OlderState;
}

/** @param origin distinguishes the group file from copies of it (replication/group/group-state-file.ts) */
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
    claim: serializeClaim(claim),
    ...writtenOlderState(older),
  };
  return `${JSON.stringify(fields, null, 2)}\n`;
}

/** A server whose group file has no durability claim starts as recovering. */
export function withoutClaim(text: string): string {
  const fields = decodeJson(text, v.looseObject({}));
  return fields === null ? text : `${JSON.stringify({ ...fields, claim: undefined }, null, 2)}\n`;
}

export function withoutWrittenClaim(text: string): string {
  return decodeJson(text, v.object({ claim: claimShape }))?.claim?.kind === 'written'
    ? withoutClaim(text)
    : text;
}

const stateShape = v.object({
  member: memberIdShape,
  formerMember: lenient(memberIdShape),
  formerMembers: v.nullish(memberIdsShape),
  inheritedMembers: memberIdsShape,
  promised: v.nullish(termShape),
  record: v.nullable(recordShape),
  claim: claimShape,
  ...olderStateEntries,
});

export function parseState(text: string): PersistentState | null {
  const fields = decodeJson(text, stateShape);
  if (fields === null) return null;
  const { member, formerMember, formerMembers, inheritedMembers, promised, record, claim, ...older } = fields;
  return {
    id: member,
    formerIds: formerMembers ?? (formerMember === undefined ? [] : [formerMember]),
    inheritedIds: inheritedMembers,
    promised: promised ?? NO_TERM,
    record,
    claim: claim ?? null,
    older,
  };
}
