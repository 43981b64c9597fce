/**
 * How long a round of queries waits for the sentinels or nodes that have not responded. A silent one is either dead, or slow and the only
 * one that knows of a failover, so the wait depends on how much the other responses prove.
 */

/** The wait when a majority has responded. It covers a sentinel or node in another region. */
export const GRACE_MS = 250;
const MAX_MINORITY_WAIT_MS = 1500;

/** The wait when only a minority has responded, which may be the stale side of a partition. */
export function minorityWaitMs(timeoutMs: number): number {
  return Math.max(timeoutMs, Math.min(3 * timeoutMs, MAX_MINORITY_WAIT_MS));
}
