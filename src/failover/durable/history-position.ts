/** Positions in the history of a durable group. Servers, sentinels, members and `vedette status` all compare them here. */
import {
  compareTerms,
  formatTerm,
  NO_TERM,
  parseMemberId,
  parseTerm,
  type MemberId,
  type Term,
} from './term.js';

/** The term of the last record in a dataset's stream, and the offset of the dataset. */
export interface HistoryPosition {
  readonly term: Term;
  readonly offset: number;
}

export const NO_HISTORY: HistoryPosition = { term: NO_TERM, offset: 0 };

/** Positive if `a` has more of the group's data. Histories are ordered by term, then by offset. */
export function compareHistories(a: HistoryPosition, b: HistoryPosition): number {
  return compareTerms(a.term, b.term) || a.offset - b.offset;
}

/**
 * The position of a dataset that has a position mark and an unknown number of bytes after it. No command is one byte long, so the result is
 * after the mark and before the end of any later write.
 */
export function justAfter({ term, offset }: HistoryPosition): HistoryPosition {
  return { term, offset: offset + 1 };
}

export function serializeHistory({ term, offset }: HistoryPosition): { term: string; offset: number } {
  return { term: formatTerm(term), offset };
}

/** The term as snapshots and the AOF store it. It names the group, because the terms of two groups are not comparable. */
export function storedTerm({ term, group }: { readonly term: Term; readonly group: MemberId }): string {
  return `${formatTerm(term)}@${group}`;
}

export function groupOfStoredTerm(text: string | undefined): MemberId | null {
  return parseMemberId(text?.split('@')[1]);
}

/** `NO_TERM` for the data of another group. */
export function parseStoredTerm(text: string | undefined, group: MemberId | undefined): Term {
  const [term, storedGroup] = text?.split('@') ?? [];
  return (storedGroup === group ? parseTerm(term) : null) ?? NO_TERM;
}
