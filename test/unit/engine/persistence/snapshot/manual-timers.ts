/** Timers that only run when the test calls them, so that the test can change the dataset between two slices. */
import type { Timer, Timers } from '../../../../../src/base/platform/platform.js';

export class ManualTimers implements Timers {
  private turnEnds: (() => void)[] = [];
  private readonly delayed: { callback: () => void; delayMs: number; cancelled: boolean }[] = [];
  /** The delays passed to `after`, in order. */
  readonly delaysMs: number[] = [];

  after(delayMs: number, callback: () => void): Timer {
    const timer = { callback, delayMs, cancelled: false };
    this.delayed.push(timer);
    this.delaysMs.push(delayMs);
    return { cancel: () => (timer.cancelled = true) };
  }

  every(): Timer {
    throw new Error('not used');
  }

  endOfTurn(callback: () => void): void {
    this.turnEnds.push(callback);
  }

  /** Runs the callbacks for the end of this turn and the timers that are set. Returns false if there were none. */
  turn(): boolean {
    const due = this.turnEnds;
    this.turnEnds = [];
    for (const callback of due) callback();
    const timers = this.delayed.splice(0);
    for (const timer of timers) if (!timer.cancelled) timer.callback();
    return due.length + timers.length > 0;
  }
}
