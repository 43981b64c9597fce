/**
 * Where the last terms begin in this server's history.
 *
 * The group's file and the dataset reach the disk at different times, so a restarted server can load a dataset from before
 * its last record. This list tells to which term that dataset belongs.
 */
import { compareTerms, NO_TERM, type Term } from './term.js';

/** A place in the replication stream. */
export interface DatasetPosition {
  readonly replicationId: string;
  readonly offset: number;
}

/** A place in the group's history. Places are ordered by term, then by offset. */
export interface HistoryPosition {
  readonly term: Term;
  readonly offset: number;
}

export type TermStart = DatasetPosition & HistoryPosition;

const KEPT_STARTS = 16;

/** The list after a record at this place. The latest start is the last one. */
export function withStart(starts: readonly TermStart[], start: TermStart): readonly TermStart[] {
  const last = starts.at(-1);
  const isKnown = last?.replicationId === start.replicationId && compareTerms(last.term, start.term) === 0;
  return isKnown ? starts : [...starts, start].slice(-KEPT_STARTS);
}

/**
 * The latest term whose beginning is in a dataset; `NO_TERM` if the dataset is older than all of them, and null if its
 * replication id is unknown.
 */
export function termAt(
  starts: readonly TermStart[],
  { replicationId, offset }: DatasetPosition,
): Term | null {
  const last = starts.findLastIndex((start) => start.replicationId === replicationId);
  if (last === -1) return null;
  return starts.slice(0, last + 1).findLast((start) => start.offset <= offset)?.term ?? NO_TERM;
}
