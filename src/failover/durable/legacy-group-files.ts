/** The files of 0.2.0 and before store no term with the data. Their group file says where the terms begin instead. */
import * as v from 'valibot';
import type { GroupRecord } from './membership-record.js';
import { NO_HISTORY, serializeHistory, type HistoryPosition } from './history-position.js';
import type { LoadedDataset } from './server-facts.js';
import { NO_TERM, type Term } from './term.js';
import { historyShape, lenient, validItems } from './json-schemas.js';

interface TermStart extends HistoryPosition {
  readonly replicationId: string;
}

export interface OlderState {
  /** The offset of the record in the stream. A dataset with a lower offset may be from another history. */
  readonly recordOffset: number;
  /** Set by a master with `appendfsync always`: the offset at which its term began. */
  readonly loggedFromOffset: number | null;
  /** The latest is the last. */
  readonly termStarts?: readonly TermStart[];
}

/** The fields without which no release reads a group file. */
export function olderStateAt(recordOffset: number): OlderState {
  return { recordOffset, loggedFromOffset: null };
}

export function writtenOlderState({ termStarts, ...offsets }: OlderState): object {
  return { ...offsets, termStarts: termStarts?.map((start) => ({ ...start, ...serializeHistory(start) })) };
}

const offsetShape = v.pipe(v.number(), v.safeInteger());

export const olderStateEntries = {
  recordOffset: offsetShape,
  loggedFromOffset: v.fallback(v.nullable(offsetShape), null),
  termStarts: lenient(validItems(v.object({ ...historyShape.entries, replicationId: v.string() }))),
};

/** Whether the server was a master whose log has all writes that it has acknowledged. */
export function hasLoggedAll({ loggedFromOffset }: OlderState, dataset: LoadedDataset | null): boolean {
  return loggedFromOffset !== null && dataset?.ending === 'mark' && dataset.offset > 0;
}

/** The history position of a dataset without a stored term. */
export function placeWithoutTerm(
  state: OlderState,
  record: GroupRecord | null,
  dataset: LoadedDataset,
): HistoryPosition {
  const { offset } = dataset;
  if (record === null || offset === 0) return NO_HISTORY;
  // The log has the offset of the last write, which may be from before the term.
  if (hasLoggedAll(state, dataset))
    return { term: record.term, offset: Math.max(offset, state.loggedFromOffset ?? 0) };
  return { term: termAt(state, dataset) ?? (offset < state.recordOffset ? NO_TERM : record.term), offset };
}

/** The latest term whose beginning is in a dataset; null if its replication id is unknown. */
function termAt({ termStarts = [] }: OlderState, { replicationId, offset }: LoadedDataset): Term | null {
  const last = termStarts.findLastIndex((start) => start.replicationId === replicationId);
  if (last === -1) return null;
  return termStarts.slice(0, last + 1).findLast((start) => start.offset <= offset)?.term ?? NO_TERM;
}
