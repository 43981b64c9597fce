/** A timer as a promise, for tools. Server-side code has no promises. */
import type { Timers } from './platform.js';

/** Resolves after a time, or immediately when the signal is aborted. */
export function delay(timers: Timers, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = timers.after(delayMs, end);
    signal?.addEventListener('abort', end);
  });
}
