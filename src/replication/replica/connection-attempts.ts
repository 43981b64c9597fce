/** Counts a link's failed attempts since it was last up. They decide when it tries again, and what it logs. */
import type { Logger } from '../../base/log/logger.js';
import { delayAfterRefusalMs, isRetryQuick, retryDelayMs } from './retry-schedule.js';

export class ConnectionAttempts {
  private failures = 0;
  private refusedSnapshots = 0;
  private lastWarning = '';

  constructor(private readonly log: Logger) {}

  get areQuick(): boolean {
    return isRetryQuick(this.failures);
  }

  recordSuccess(): void {
    this.failures = 0;
    this.refusedSnapshots = 0;
    this.lastWarning = '';
  }

  /**
   * Returns the milliseconds until the next attempt.
   * @param isRefusal the attempt has cost the master a snapshot that this replica cannot load
   */
  recordFailure(isRefusal: boolean): number {
    this.failures++;
    return isRefusal ? delayAfterRefusalMs(++this.refusedSnapshots) : retryDelayMs(this.failures);
  }

  /** Restarts the quick retries. Returns the milliseconds until the first one. */
  resetBackoff(): number {
    this.failures = 1;
    return retryDelayMs(this.failures);
  }

  forgetRefusals(): void {
    this.refusedSnapshots = 0;
  }

  /** After a failed attempt only new warnings are logged, so that an unreachable master does not fill the log. */
  logNotice(text: string): void {
    if (this.failures === 0) this.log.notice(text);
  }

  logWarning(text: string): void {
    if (this.lastWarning === text) return;
    this.lastWarning = text;
    this.log.warning(text);
  }
}
