/** Tracks long work, such as a load: estimates the remaining time, and logs it periodically. */
import type { Logger } from '../../base/log/logger.js';
import type { Clock } from '../../base/platform/platform.js';

/** The estimate uses the pace of the last one or two periods, because a snapshot and the commands after it load at different speeds. */
const PERIOD_MS = 5000;

interface Sample {
  readonly atMs: number;
  readonly share: number;
}

export class ProgressTracker {
  /** The part that is done, from 0 to 1. */
  share = 0;
  private older: Sample;
  private newer: Sample;

  /** @param activity the prefix of the log lines */
  constructor(
    private readonly clock: Clock,
    private readonly log: Logger,
    private readonly activity: string,
  ) {
    this.older = this.newer = { atMs: clock.monotonicMs(), share: 0 };
  }

  /** -1 while the remaining time is unknown. */
  get secondsLeft(): number {
    const { share, older } = this;
    if (share <= older.share) return -1;
    const seconds = (this.clock.monotonicMs() - older.atMs) / 1000;
    return Math.ceil((seconds * (1 - share)) / (share - older.share));
  }

  /** @param total 0 while it is unknown */
  update(done: number, total: number): void {
    if (total === 0) return;
    this.share = Math.min(1, done / total);
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.newer.atMs < PERIOD_MS) return;
    this.older = this.newer;
    this.newer = { atMs: nowMs, share: this.share };
    const { secondsLeft } = this;
    const left = secondsLeft < 0 ? '' : `, about ${secondsLeft} s left`;
    this.log.notice(`${this.activity}: ${Math.floor(this.share * 100)}%${left}`);
  }
}
