/**
 * Whether a sentinel that has not been heard of for long may be forgotten. Pure.
 *
 * A leader needs the votes of a majority of all known sentinels, so a forgotten one makes the majority smaller. Replaced
 * sentinels leave entries behind, which must go. But sentinels that are only cut off must not: the others would take
 * themselves for all.
 *
 * The quorum tells them apart. It must be a majority of the sentinels that run, so at most twice the quorum less one run.
 * The known ones above this number are left over. A leader needs at least the quorum of votes in any case, so two leaders
 * cannot have voters of their own.
 *
 * @param known all sentinels that this one knows, and itself
 * @param reachable those of them that answer, and itself
 */
import { majorityOf } from './vote-count.js';
export function countLeftOver(known: number, reachable: number, quorum: number): number {
  const running = 2 * quorum - 1;
  // The quorum is no majority of those that run, so it limits nothing.
  if (reachable > running) return 0;
  // This sentinel may be the one that is cut off.
  if (reachable < majorityOf(known)) return 0;
  return Math.max(0, known - running);
}
