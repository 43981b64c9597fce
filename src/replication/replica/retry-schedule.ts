/**
 * The delay before the next attempt to connect to the master. Pure.
 *
 * Redis retries once per second. Here the first ten retries follow after 100 ms each. After REPLICAOF the new master is
 * often still being promoted or synchronizing itself, and a failover ends only when the replicas follow the new master.
 */

export const QUICK_RETRY_MS = 100;
const QUICK_ATTEMPTS = 10;
/** The period of replicationCron in Redis. */
const SLOW_RETRY_MS = 1000;

/** @param failures the number of failed attempts since the link was last up, or since REPLICAOF */
export function retryDelayMs(failures: number): number {
  if (failures === 0) return 0;
  return isRetryQuick(failures) ? QUICK_RETRY_MS : SLOW_RETRY_MS;
}

export function isRetryQuick(failures: number): boolean {
  return failures <= QUICK_ATTEMPTS;
}

const MAX_RETRY_MS = 60_000;

/**
 * The delay after a snapshot that cannot be loaded. It doubles each time, because each attempt costs the master a snapshot.
 * @param refusals the number of such snapshots since the link was last up, at least 1
 */
export function delayAfterRefusalMs(refusals: number): number {
  return Math.min(SLOW_RETRY_MS * 2 ** (refusals - 1), MAX_RETRY_MS);
}
