/**
 * How long sentinels back off after a vote or a failed attempt to lead a failover.
 *
 * After voting for another candidate, or after a failed attempt, a sentinel waits for twice the failover timeout, as Redis Sentinel does,
 * so that candidates do not interrupt each other. If all peers use the extended protocol (`Elector.protocol`), the backoff ends as soon as
 * the leader is seen dead or reports that it gave up. The leader of a failed coordinated switchover never backs off, because its stock
 * voters do, and no sentinel would replace a master that dies meanwhile.
 *
 * The backoff also keeps two sentinels from leading concurrently: they could promote different replicas, and the writes to one of them
 * would be lost. In a durable group (`ElectionFacts.isDurable`) the servers prevent this themselves, because a server becomes master only
 * after the others have left every earlier master, which can then acknowledge nothing. Such a group is unavailable until it has a master,
 * so the second attempt follows immediately, and further ones about once a second. While too few members respond, the next attempt waits
 * for one of them. A sentinel waits only a few seconds for a leader that cannot report that it gave up.
 */
import type { ElectionFacts } from './election-types.js';

/** The maximum random backoff after a split vote. It doubles with each failure. */
const SPLIT_RETRY_MS = 60;
const SPLIT_RETRY_LIMIT_MS = 2000;
/** The random part of the wait after a vote or an attempt (the 1000 ms of Redis Sentinel's desynchronization). */
export const DESYNC_MS = 1000;
const BACKOFF_FACTOR = 2;
/** The wait for a leader of a durable group that may be a stock sentinel, which polls and needs seconds for a failover. */
const DURABLE_BACKOFF_MS = 5000;
/** The mean of the random backoff between two failover attempts in a durable group whose servers rejected the previous ones. */
const DURABLE_RETRY_MS = 1000;
/**
 * How long a sentinel of a durable group trusts its local view that no replica can be promoted. The limit exists because the servers may
 * reach members that the sentinel cannot.
 */
const DURABLE_HOLD_MS = 10_000;

/** The delay that each concurrent failover adds to a peer's reaction time, and the limit of the sum. */
const LAG_PER_FAILURE_MS = 3;
const MAX_LAG_MS = 1000;

/** How much later than usual a peer may act, because it is busy with other masters. A second candidate would add to that work. */
export function lagMs({ otherFailures }: ElectionFacts): number {
  return Math.min(otherFailures * LAG_PER_FAILURE_MS, MAX_LAG_MS);
}

/** Whether a failover attempt can be retried quickly without the risk that two concurrent leaders do harm. */
export function mayRetrySoon(facts: ElectionFacts): boolean {
  return facts.isDurable || allAreExtended(facts);
}

/** How long one failover attempt blocks the next one, unless its end is reported. */
export function backoffMs(facts: ElectionFacts): number {
  const fullMs = BACKOFF_FACTOR * facts.failoverTimeoutMs;
  return facts.isDurable && !allAreExtended(facts) ? Math.min(fullMs, DURABLE_BACKOFF_MS) : fullMs;
}

function allAreExtended(facts: ElectionFacts): boolean {
  return facts.peers.every(
    (peer) => peer.protocol === 'extended' || (peer.protocol === 'unknown' && !peer.reachable),
  );
}

export function retrySpreadMs(failures: number): number {
  return Math.min(SPLIT_RETRY_MS * 2 ** Math.min(failures - 1, 10), SPLIT_RETRY_LIMIT_MS);
}

/**
 * The pause before the next attempt in a durable group whose servers rejected the previous ones; 0 for none. The second attempt is not
 * delayed, because it may come from a sentinel with a better view. Later ones would have the same result.
 */
export function pauseAfterFailuresMs(failures: number, { isDurable }: ElectionFacts): number {
  return isDurable && failures > 1 ? DURABLE_RETRY_MS : 0;
}

export function maxHoldMs({ isDurable }: ElectionFacts): number {
  return isDurable ? DURABLE_HOLD_MS : Infinity;
}
