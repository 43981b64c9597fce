/** The fields of answers and files that keep their form because servers of 0.2.0 and before read or write them. */
import { allMembers, type GroupRecord } from '../group-record.js';
import { NO_HISTORY, readHistory, writtenHistory, type HistoryPosition } from '../history.js';
import { compareTerms, parseMemberId, parseMemberIds, type MemberId } from '../term.js';

/** The first of these releases knows one former id. It needs the one that the record names. */
export function mainFormerId(formerIds: readonly MemberId[], record: GroupRecord | null): MemberId | null {
  const members = record === null ? [] : allMembers(record);
  return formerIds.find((id) => members.some((member) => member.id === id)) ?? formerIds.at(0) ?? null;
}

/** Null if `formerId` is invalid. All releases write that field. */
export function readFormerIds({ formerId, formerIds }: Record<string, unknown>): readonly MemberId[] | null {
  if (formerId !== null && parseMemberId(formerId) === null) return null;
  return parseMemberIds(formerIds ?? [formerId]);
}

/** Older servers take `offset` for a place in the term of the record. So a history of another term has a field of its own. */
export function writtenPlace(history: HistoryPosition, record: GroupRecord | null): object {
  if (record !== null && compareTerms(history.term, record.term) === 0) return { offset: history.offset };
  return { offset: 0, olderHistory: history.offset === 0 ? undefined : writtenHistory(history) };
}

export function readPlace(
  offset: number,
  olderHistory: unknown,
  record: GroupRecord | null,
): HistoryPosition {
  if (record !== null && offset > 0) return { term: record.term, offset };
  return readHistory(olderHistory) ?? NO_HISTORY;
}
