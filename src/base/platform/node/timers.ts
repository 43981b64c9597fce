/**
 * Timers on Node's event loop. A timer never fires early, because a peer must not be suspected too soon. Node itself
 * counts from the truncated time at which the turn of the event loop began, which may be milliseconds ago.
 */
import type { Timer, Timers, TurnEnd } from '../platform.js';
import { eventLoop, uptimeMs } from './event-loop.js';
import { turnEnds } from './end-of-turn.js';

/** Node turns longer delays into 1 ms, so longer waits consist of several steps. */
const MAX_DELAY_MS = 2 ** 31 - 1;
/** Delays of at least this length get an extra millisecond, which is cheaper than waking up too early and then again. */
const LONG_DELAY_MS = 500;

class OneShotTimer implements Timer {
  private readonly dueMs: number;
  private step: Timer;

  constructor(
    delayMs: number,
    private readonly callback: () => void,
    private readonly isBackground: boolean,
  ) {
    this.dueMs = uptimeMs() + delayMs;
    this.step = this.wait(delayMs);
  }

  cancel(): void {
    this.step.cancel();
  }

  private wait(delayMs: number): Timer {
    const stepMs = Math.min(Math.ceil(delayMs) + (delayMs >= LONG_DELAY_MS ? 1 : 0), MAX_DELAY_MS);
    return eventLoop.timeout(stepMs, () => this.fire(), this.isBackground);
  }

  private fire(): void {
    const remainingMs = this.dueMs - uptimeMs();
    if (remainingMs > 0) this.step = this.wait(remainingMs);
    else this.callback();
  }
}

export class NodeTimers implements Timers {
  /** Timers in the background do not keep the process alive. */
  private readonly isBackground: boolean;

  constructor({ isBackground = false } = {}) {
    this.isBackground = isBackground;
  }

  after(delayMs: number, callback: () => void): Timer {
    return new OneShotTimer(delayMs, callback, this.isBackground);
  }

  every(intervalMs: number, callback: () => void): Timer {
    return eventLoop.interval(Math.min(intervalMs, MAX_DELAY_MS), callback, this.isBackground);
  }

  endOfTurn(callback: TurnEnd, mayBeEarly = false): void {
    turnEnds.add(callback, mayBeEarly);
  }
}
