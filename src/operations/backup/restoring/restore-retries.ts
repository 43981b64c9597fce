/** Repeats the writes of a restore after a failover, because the new master may lack acknowledged ones. */
import { delay } from '../../../base/platform/delay.js';
import type { Platform } from '../../../base/platform/platform.js';
import { RestoreError } from './errors.js';
import { TargetMasters, type MasterFinder, type RestoreTarget } from './target-masters.js';
import type { RestoreObserver } from './request.js';

const MAX_ATTEMPTS = 5;
const RETRY_PAUSE_MS = 1000;
const RETRY_LIMIT_MS = 60_000;

export class RestoreRetries {
  constructor(
    private readonly platform: Platform,
    private readonly finder: MasterFinder,
    private readonly target: RestoreTarget,
    private readonly observer: RestoreObserver,
  ) {}

  /**
   * Connects to the current masters, and waits for those that are unreachable.
   * @throws RestoreError
   */
  async open(firstPauseMs = 0): Promise<TargetMasters> {
    const { clock, timers } = this.platform;
    const endMs = clock.monotonicMs() + RETRY_LIMIT_MS;
    for (let pauseMs = firstPauseMs; ; pauseMs = RETRY_PAUSE_MS) {
      await delay(timers, pauseMs);
      try {
        return await TargetMasters.open(this.finder, this.target);
      } catch (error) {
        if (!isTransient(error) || clock.monotonicMs() > endMs) throw error;
      }
    }
  }

  /**
   * Runs the writes with retries, and closes the masters of each attempt.
   * @param onFailure receives the error of the last attempt
   */
  async run<Result>(
    first: TargetMasters,
    write: (masters: TargetMasters) => Promise<Result>,
    onFailure?: (error: unknown) => Promise<void>,
  ): Promise<Result> {
    let masters = first;
    for (let attempt = 1; ; attempt++) {
      try {
        return await write(masters);
      } catch (error) {
        if (!isTransient(error) || attempt === MAX_ATTEMPTS) {
          await onFailure?.(error);
          throw error;
        }
        this.observer.onWarning(`${error.message}. Restarting the restore.`);
      } finally {
        masters.close();
      }
      masters = await this.open(attempt * RETRY_PAUSE_MS);
    }
  }
}

export function closing<Open extends { close(): void }, Result>(
  open: Open,
  use: (open: Open) => Promise<Result>,
): Promise<Result> {
  return use(open).finally(() => open.close());
}

function isTransient(error: unknown): error is RestoreError {
  return error instanceof RestoreError && error.code === 'UNAVAILABLE';
}
