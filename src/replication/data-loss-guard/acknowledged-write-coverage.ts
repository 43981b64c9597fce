/** Whether the source of a full resynchronization has every acknowledged write of the dataset that it replaces. Pure. */
import { groupOfStoredTerm, parseStoredTerm } from '../../failover/durable/history-position.js';
import { compareTerms, isForcedSince, NO_TERM } from '../../failover/durable/term.js';

/** What is known of the position of a dataset. `term` is a stored term, which names its group. */
export interface DatasetPosition {
  readonly replid?: string;
  readonly offset?: number;
  readonly term?: string;
}

/** `doubtful`: an operator has forced a master, or the source is of another group. `unknown`: there is no evidence either way. */
export type Coverage = 'covered' | 'doubtful' | 'unknown';

export function coverageOf(local: DatasetPosition, source: DatasetPosition): Coverage {
  const isPrefix = local.replid === source.replid && (local.offset ?? Infinity) <= (source.offset ?? -1);
  if (local.replid !== undefined && isPrefix) return 'covered';
  const group = groupOfStoredTerm(local.term);
  const sourceGroup = groupOfStoredTerm(source.term);
  if (group === null || sourceGroup === null) return 'unknown';
  if (group !== sourceGroup) return 'doubtful';
  const [localTerm, sourceTerm] = [local, source].map(({ term }) => parseStoredTerm(term, group));
  const comparison = compareTerms(localTerm, sourceTerm);
  if (comparison > 0 || isForcedSince(localTerm, sourceTerm)) return 'doubtful';
  // Operators may have forced two masters that knew nothing of each other, and their terms then look like elected ones.
  if (comparison < 0 && isForcedSince(NO_TERM, localTerm)) return 'unknown';
  // A master is elected with all acknowledged writes of earlier terms.
  return 'covered';
}
