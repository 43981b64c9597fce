/**
 * The time up to which this process has read its input.
 *
 * A turn of an overloaded sentinel can take seconds, and replies wait unread meanwhile. By the real time it would suspect healthy
 * instances and replace their connections, which adds to the load. So silence is measured by this clock, which stays behind then.
 */
import type { Platform } from '../base/platform/platform.js';

export class ProcessedInputClock {
  #readMs = Infinity;

  /** @param leadMs how far the clock may be ahead of the last reading; more than the time between two calls of {@link tick} */
  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    private readonly leadMs: number,
  ) {}

  /** Called by a timer. Input that has arrived before it is read by the end of the turn. */
  tick(): void {
    const nowMs = this.platform.clock.monotonicMs();
    this.platform.timers.endOfTurn(() => (this.#readMs = nowMs));
  }

  /** The time to set an alarm to. Work that waits for this clock stays due while the clock is behind, and must not run in a busy loop. */
  postpone(dueMs: number | null): number | null {
    const nowMs = this.platform.clock.monotonicMs();
    return dueMs === null || this.limit(nowMs) === nowMs ? dueMs : Math.max(dueMs, nowMs + 1);
  }

  /** The monotonic time, unless the process is behind with its input. */
  limit(nowMs: number): number {
    return Math.min(nowMs, this.#readMs + this.leadMs);
  }
}
