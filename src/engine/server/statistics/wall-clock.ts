/** The wall-clock time that clients see. */
import type { Clock } from '../../../base/platform/platform.js';

/**
 * Microseconds since the Unix epoch, for TIME, MONITOR and INFO. The part below a millisecond comes from the
 * monotonic clock. It distinguishes events but is not suitable for measuring.
 */
export function wallMicroseconds(clock: Clock, nowMs = clock.datasetMs?.() ?? clock.nowMs()): number {
  return Math.floor(nowMs) * 1000 + Math.floor((clock.monotonicMs() % 1) * 1000);
}
