/** Delays rewrites more and more while they keep failing (AOF_REWRITE_LIMITE_* in Redis). */
import type { Logger } from '../../../base/log/logger.js';

const TOLERATED_FAILURES = 3;
const MAX_DELAY_MINUTES = 60;
const MINUTE_MS = 60_000;
const URGENT_DELAY_MS = 5000;

export class RewriteBackoff {
  private delayMinutes = 0;
  private notBeforeMs: number | null = null;

  constructor(private readonly log: Logger) {}

  /**
   * Whether an automatic rewrite has to wait.
   * @param nowMs on a monotonic clock
   * @param isUrgent the delay does not grow
   */
  holds(failuresInARow: number, nowMs: number, isUrgent = false): boolean {
    if (failuresInARow < TOLERATED_FAILURES) {
      this.delayMinutes = 0;
      this.notBeforeMs = null;
      return false;
    }
    if (isUrgent) this.notBeforeMs = Math.min(this.notBeforeMs ?? Infinity, nowMs + URGENT_DELAY_MS);
    if (this.notBeforeMs !== null) {
      if (nowMs < this.notBeforeMs) return true;
      this.notBeforeMs = null;
      return false;
    }
    this.delayMinutes = Math.min(MAX_DELAY_MINUTES, Math.max(1, this.delayMinutes * 2));
    this.notBeforeMs = nowMs + this.delayMinutes * MINUTE_MS;
    this.log.warning(
      'Background AOF rewrite has repeatedly failed and triggered the limit, ' +
        `will retry in ${this.delayMinutes} minutes`,
    );
    return true;
  }
}
