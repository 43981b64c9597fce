/** The wall-clock time that clients see. */
import type { Clock } from '../../../base/platform/platform.js';

/** The time by which keys expire, in milliseconds since the Unix epoch. */
export function datasetTimeMs(clock: Clock): number {
  return clock.datasetMs?.() ?? clock.nowMs();
}

/**
 * Microseconds since the Unix epoch, for TIME, MONITOR and INFO. The part below a millisecond comes from the
 * monotonic clock. It distinguishes events but is not suitable for measuring.
 */
export function wallMicroseconds(clock: Clock): number {
  return Math.floor(datasetTimeMs(clock)) * 1000 + Math.floor((clock.monotonicMs() % 1) * 1000);
}
