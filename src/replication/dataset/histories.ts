/** The replication histories of a dataset: their text form, and the point where two lists diverge. Pure. */
import {
  NO_REPLICATION_ID,
  parseReplicationId,
  type Offset,
  type PreviousHistory,
} from '../ids-and-offsets.js';

/** The writes of one replication id, up to but not including the offset `end`. */
export interface HistoryEnd {
  readonly replid: string;
  readonly end: number;
}

/** The last position that two datasets have in common. */
export interface SharedPoint {
  readonly offset: number;
  /** The index of the shared history in the local list. */
  readonly localIndex: number;
}

/** The last position that two lists of histories share; null if they share none. Both lists have the newest history first. */
export function sharedPoint(local: readonly HistoryEnd[], other: readonly HistoryEnd[]): SharedPoint | null {
  for (const [localIndex, { replid, end }] of local.entries()) {
    const shared = other.find((history) => history.replid === replid);
    if (shared !== undefined) return { offset: Math.min(end, shared.end) - 1, localIndex };
  }
  return null;
}

export function formatHistories(histories: readonly HistoryEnd[]): string {
  return histories.map(({ replid, end }) => `${replid}:${end}`).join();
}

/** Skips invalid entries. */
export function parseHistories(text: string): PreviousHistory[] {
  return text.split(',').flatMap((entry) => {
    const [id, end] = entry.split(':');
    return historyOf(id, Number(end));
  });
}

/** An empty list if the id or the offset is not valid. */
export function historyOf(id: string | undefined, end: number): PreviousHistory[] {
  const replid = id === NO_REPLICATION_ID ? null : parseReplicationId(id ?? '');
  return replid !== null && Number.isSafeInteger(end) && end > 0 ? [{ replid, end: end as Offset }] : [];
}
