/** How long a switchover by a sentinel waits for the master and for the replica. Pure. */
import type { LeadershipFacts } from './sentinel-leadership-types.js';

const MAX_SILENCE_MS = 5000;
const MIN_CATCH_UP_MS = 1000;
const MAX_CATCH_UP_MS = 5000;

/** A switchover is given up when the master has not answered for this time. */
export function silenceLimitMs({ downAfterMs }: LeadershipFacts): number {
  return Math.min(downAfterMs, MAX_SILENCE_MS);
}

/**
 * How long writes stop while the replica catches up. Stock sentinels suspect a master whose writes are paused for the whole
 * down-after period.
 * @param isPlanned false for COORDINATED, which has the whole failover timeout
 */
export function catchUpMs({ failoverTimeoutMs, downAfterMs }: LeadershipFacts, isPlanned: boolean): number {
  return isPlanned
    ? Math.min(Math.max(MIN_CATCH_UP_MS, downAfterMs / 2), MAX_CATCH_UP_MS)
    : failoverTimeoutMs;
}

/**
 * How long a fenced master rejects writes while the replica catches up. A master that has not confirmed the fence gets extra time, so that
 * it can be recognized as silent.
 */
export function drainTimeoutMs(facts: LeadershipFacts, isPlanned: boolean, isConfirmed: boolean): number {
  return Math.min(catchUpMs(facts, isPlanned), MAX_CATCH_UP_MS) + (isConfirmed ? 0 : silenceLimitMs(facts));
}
