/**
 * A timer for an owner that calculates from its state when it has to act next.
 *
 * The callback runs at the end of the turn in which the time came. Input that has already arrived is processed first,
 * so that a process that was delayed does not suspect peers whose replies are waiting to be read.
 */
import type { Clock, Timer, Timers } from './platform.js';

export class Alarm {
  #timer: Timer | null = null;
  #dueMs = Infinity;
  #isCanceled = false;

  constructor(
    private readonly clock: Clock,
    private readonly timers: Timers,
    private readonly onDue: () => void,
  ) {}

  /**
   * Calls back at `dueMs` on the monotonic clock, or sooner if the alarm is already set for an earlier time. The owner then finds nothing
   * to do and sets it again, which costs less than moving a timer at every event.
   */
  set(dueMs: number | null): void {
    if (this.#isCanceled || dueMs === null || dueMs >= this.#dueMs) return;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    this.#timer = this.timers.after(Math.max(0, dueMs - this.clock.monotonicMs()), this.#ring);
  }

  readonly #ring = (): void => {
    this.#timer = null;
    this.#dueMs = Infinity;
    this.timers.endOfTurn(this.#endTurn);
  };

  readonly #endTurn = (): void => {
    if (!this.#isCanceled) this.onDue();
  };

  /** Cancels the alarm permanently. */
  cancel(): void {
    this.#isCanceled = true;
    this.#timer?.cancel();
    this.#timer = null;
  }
}
