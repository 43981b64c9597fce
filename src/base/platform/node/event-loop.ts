/**
 * Schedules callbacks on Node's event loop, also in a test runner.
 *
 * Fake timers replace the global functions and `process.nextTick`, and Jest's jsdom environment has no `setImmediate`.
 * Sockets work in real time in any case, so the code that serves them must not depend on these functions. No other file
 * uses them.
 */
import { clearTimeout, setImmediate, setInterval, setTimeout } from 'node:timers';
import { scheduler } from 'node:timers/promises';
import type { Timer } from '../platform.js';

export interface EventLoop {
  /** As `setTimeout`. A timer in the background does not keep the process alive. */
  timeout(delayMs: number, callback: () => void, isBackground: boolean): Timer;
  interval(intervalMs: number, callback: () => void, isBackground: boolean): Timer;
  immediate(callback: () => void): void;
}

/** The functions as they are when this module is loaded. Fake timers that are switched on later do not change them. */
const loaded = { clearTimeout, setImmediate, setInterval, setTimeout };

class TimeoutTimer implements Timer {
  constructor(
    private readonly timeout: NodeJS.Timeout,
    isBackground: boolean,
  ) {
    if (isBackground) timeout.unref();
  }

  cancel(): void {
    loaded.clearTimeout(this.timeout);
  }
}

const timersLoop: EventLoop = {
  timeout: (delayMs, callback, isBackground) =>
    new TimeoutTimer(loaded.setTimeout(callback, delayMs), isBackground),
  interval: (intervalMs, callback, isBackground) =>
    new TimeoutTimer(loaded.setInterval(callback, intervalMs), isBackground),
  immediate: (callback) => void loaded.setImmediate(callback),
};

class SchedulerTimer implements Timer {
  private readonly cancellation = new AbortController();

  constructor(
    private readonly delayMs: number,
    private readonly callback: () => void,
    private readonly isBackground: boolean,
    private readonly isRepeating: boolean,
  ) {
    this.wait();
  }

  cancel(): void {
    this.cancellation.abort();
  }

  private wait(): void {
    const { signal } = this.cancellation;
    const options = { signal, ref: !this.isBackground };
    // node:test hides the method of the prototype behind a fake one.
    const { wait } = Object.getPrototypeOf(scheduler) as typeof scheduler;
    wait.call(scheduler, this.delayMs, options).then(
      () => {
        if (signal.aborted) return;
        if (this.isRepeating) this.wait();
        this.callback();
      },
      (error: unknown) => {
        if (!signal.aborted) throw error;
      },
    );
  }
}

/** Costs a promise for each callback, but no test runner replaces the scheduler's timers. */
const schedulerLoop: EventLoop = {
  timeout: (delayMs, callback, isBackground) => new SchedulerTimer(delayMs, callback, isBackground, false),
  interval: (intervalMs, callback, isBackground) =>
    new SchedulerTimer(intervalMs, callback, isBackground, true),
  immediate: (callback) => void scheduler.yield().then(callback),
};

/** The fake functions of Vitest, Jest and Sinon have their clock as a property. Those of node:test are bound methods. */
function isFake(timerFunction: { readonly name: string }): boolean {
  return 'clock' in timerFunction || timerFunction.name.startsWith('bound ');
}

/** Vitest and node:test also replace the functions of `node:timers`, and may do so before this module is loaded. */
export const eventLoop: EventLoop = Object.values(loaded).some(isFake) ? schedulerLoop : timersLoop;

/** Calls back when the running code has returned, before any other event. It replaces `process.nextTick`. */
export function soon<Args extends unknown[]>(callback: (...args: Args) => void, ...args: Args): void {
  void Promise.resolve().then(() => callback(...args));
}

/** Monotonic milliseconds that no test runner fakes, unlike `performance.now`. */
export function uptimeMs(): number {
  return process.uptime() * 1000;
}
