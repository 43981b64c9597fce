/**
 * Schedules the periodic work. A member's server runs it less often while no application uses the server, because waking up is most of an
 * idle server's cost.
 */
import { HEARTBEAT_MS } from '../../failover/durable/timeouts.js';
import type { Timer, Timers } from '../../base/platform/platform.js';

/** Redis's `hz 10`. */
export const CRON_MS = 100;
/** The follow-up work of a command, such as an fsync or the sampling of rates, is finished after this many runs. */
const RUNS_BEFORE_IDLE = 50;

export class CronTimer {
  private timer: Timer | null = null;
  private unusedRuns = 0;

  constructor(
    private readonly timers: Timers,
    private readonly work: () => void,
    private readonly mayIdle: () => boolean,
  ) {}

  get isIdle(): boolean {
    return this.unusedRuns >= RUNS_BEFORE_IDLE;
  }

  get intervalMs(): number {
    return this.isIdle ? HEARTBEAT_MS : CRON_MS;
  }

  start(intervalMs = CRON_MS): void {
    this.timer?.cancel();
    this.timer = this.timers.every(intervalMs, () => this.run());
  }

  /** Called when a command has run, or the group has changed. */
  recordActivity(): void {
    if (this.isIdle) this.start();
    this.unusedRuns = 0;
  }

  cancel(): void {
    this.timer?.cancel();
    this.unusedRuns = 0;
  }

  private run(): void {
    if (!this.mayIdle()) this.recordActivity();
    else if (++this.unusedRuns === RUNS_BEFORE_IDLE) this.start(HEARTBEAT_MS);
    this.work();
  }
}
