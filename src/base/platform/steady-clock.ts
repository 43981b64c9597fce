/**
 * Unix milliseconds that never jump: the wall clock's time at the start, continued by the monotonic clock.
 *
 * Time spans (silence, idle time, periods) are measured with this clock. If the wall clock is set back, timeouts
 * measured with it would never end. If it is set forward, every server would suspect its peers.
 */
import type { Clock } from './platform.js';

export class SteadyClock {
  /** The difference to the monotonic clock. */
  private readonly originMs: number;

  constructor(private readonly clock: Clock) {
    this.originMs = clock.nowMs() - clock.monotonicMs();
  }

  /** The current steady time, in whole milliseconds. */
  nowMs(): number {
    return this.at(this.clock.monotonicMs());
  }

  /** Converts a monotonic time to steady time, in whole milliseconds. */
  at(monotonicMs: number): number {
    return Math.floor(this.originMs + monotonicMs);
  }

  /** Converts a steady time to the monotonic clock, for timers. */
  toMonotonic(steadyMs: number): number {
    return steadyMs - this.originMs;
  }
}
