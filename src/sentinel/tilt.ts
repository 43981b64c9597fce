/**
 * TILT mode: the sentinel cannot rely on its measurement of time.
 *
 * After a jump of the clock or a pause of the process, other instances may seem silent although they are not. For some
 * time the sentinel then monitors and votes, but starts nothing.
 */
import type { Clock } from '../base/platform/platform.js';
import type { Periods } from './timing-parameters.js';

export const TILT_HEARTBEAT_MS = 100;

export class Tilt {
  #lastWallMs: number;
  #sinceMs: number | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly periods: Periods,
    private readonly onChange: (entered: boolean) => void,
  ) {
    this.#lastWallMs = clock.nowMs();
  }

  get isActive(): boolean {
    return this.#sinceMs !== null;
  }

  /** How long the mode has lasted; null outside of it. */
  get durationMs(): number | null {
    return this.#sinceMs === null ? null : this.clock.monotonicMs() - this.#sinceMs;
  }

  /** Called regularly, and before each decision that depends on time. */
  checkClock(): void {
    const wallMs = this.clock.nowMs();
    const sinceLastMs = wallMs - this.#lastWallMs;
    this.#lastWallMs = wallMs;
    if (sinceLastMs < 0 || sinceLastMs > this.periods.tiltTriggerMs) {
      this.#sinceMs = this.clock.monotonicMs();
      this.onChange(true);
    } else if (this.#sinceMs !== null && this.clock.monotonicMs() - this.#sinceMs >= this.periods.tiltMs) {
      this.#sinceMs = null;
      this.onChange(false);
    }
  }
}
