/**
 * How long sentinels wait for each other after a vote or a failed attempt to lead a failover.
 *
 * After a vote for another candidate, or a failed attempt, a sentinel waits for twice the failover timeout, as Redis
 * Sentinel does, so that candidates do not interrupt each other. If all peers use the extended protocol
 * (`Elector.protocol`), the wait ends as soon as the leader is seen dead or reports that it gave up.
 *
 * That wait has a second reason: two sentinels that lead at the same time could promote different replicas, and what
 * clients write to one of them is lost. In a durable group (`ElectionFacts.isDurable`) the servers exclude this: one
 * of them becomes master only after the others have left every earlier master, and a master that they have left
 * acknowledges nothing. The group serves nobody until it has a master, so there the second attempt follows at once, and
 * further ones after about a second each. While too few members answer, the next attempt waits for one of them. A sentinel
 * waits only a few seconds for a leader that cannot report its end.
 */
import type { ElectionFacts } from './election-steps.js';

/** The longest random wait after an election without a possible winner. It doubles with each failure. */
const SPLIT_RETRY_MS = 60;
const SPLIT_RETRY_LIMIT_MS = 2000;
/** The random part of the wait after a vote or an attempt (the 1000 ms of Redis Sentinel's desynchronisation). */
export const DESYNC_MS = 1000;
const BACKOFF_FACTOR = 2;
/** The wait for a leader of a durable group that may be a stock sentinel, which polls and needs seconds for a failover. */
const DURABLE_BACKOFF_MS = 5000;
/** The middle of the random wait between two attempts in a durable group, whose servers have refused the last ones. */
const DURABLE_RETRY_MS = 1000;
/**
 * How long a sentinel of a durable group relies on its own view that no replica can be promoted. The servers may reach
 * members that it does not.
 */
const DURABLE_HOLD_MS = 10_000;

/** What each other failover adds to the time in which a peer reacts, and the limit of the sum. */
const LAG_PER_FAILURE_MS = 3;
const LONGEST_LAG_MS = 1000;

/** How much later than usual a peer may act, because it is busy with other masters. A second candidate would add to that work. */
export function lagMs({ otherFailures }: ElectionFacts): number {
  return Math.min(otherFailures * LAG_PER_FAILURE_MS, LONGEST_LAG_MS);
}

/** Whether attempts can follow each other soon, without harm by two leaders at the same time. */
export function mayRetrySoon(facts: ElectionFacts): boolean {
  return facts.isDurable || allAreExtended(facts);
}

/** How long one attempt keeps another one from beginning, if nothing tells its end. */
export function backoffMs(facts: ElectionFacts): number {
  const fullMs = BACKOFF_FACTOR * facts.failoverTimeoutMs;
  return facts.isDurable && !allAreExtended(facts) ? Math.min(fullMs, DURABLE_BACKOFF_MS) : fullMs;
}

/** Whether all reachable voters use the extended protocol. */
function allAreExtended(facts: ElectionFacts): boolean {
  return facts.peers.every(
    (peer) => peer.protocol === 'extended' || (peer.protocol === 'unknown' && !peer.reachable),
  );
}

/** The random wait after an election without a possible winner is shorter than this. */
export function retrySpreadMs(failures: number): number {
  return Math.min(SPLIT_RETRY_MS * 2 ** Math.min(failures - 1, 10), SPLIT_RETRY_LIMIT_MS);
}

/**
 * The pause before the next attempt of a durable group whose servers have refused the last ones; 0 for none. The second
 * attempt may come from a sentinel with a better view. The others would have the same result.
 */
export function pauseAfterFailuresMs(failures: number, { isDurable }: ElectionFacts): number {
  return isDurable && failures > 1 ? DURABLE_RETRY_MS : 0;
}

/** How long a sentinel waits at most until it sees a replica that can be promoted. */
export function longestHoldMs({ isDurable }: ElectionFacts): number {
  return isDurable ? DURABLE_HOLD_MS : Infinity;
}
