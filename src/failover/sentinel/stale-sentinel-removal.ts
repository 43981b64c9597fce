/**
 * How many long-unreachable sentinels may be forgotten. Pure.
 *
 * A leader needs the votes of a majority of all known sentinels, so forgetting one makes the majority smaller. Replaced sentinels leave
 * stale entries behind, which must be removed. Sentinels that are only partitioned must stay, or the others would mistake themselves for
 * the complete set.
 *
 * The quorum distinguishes the two cases. It must be a majority of the running sentinels, so at most 2 * quorum - 1 are running, and known
 * sentinels beyond that number are stale. A leader needs at least the quorum of votes in any case, so two leaders cannot have disjoint
 * voters.
 *
 * @param known all sentinels that this one knows, and itself
 * @param reachable those of them that respond, and itself
 */
import { majorityOf } from '../voting/vote-count.js';
export function countStaleSentinels(known: number, reachable: number, quorum: number): number {
  const running = 2 * quorum - 1;
  // The quorum is not a majority of the running sentinels, so it gives no upper bound on their number.
  if (reachable > running) return 0;
  // This sentinel may be the one that is cut off.
  if (reachable < majorityOf(known)) return 0;
  return Math.max(0, known - running);
}
