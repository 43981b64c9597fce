/**
 * Schedules the periodic work. A supervised server runs it less often while no application uses the server, because waking up is most of an
 * idle server's cost.
 */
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
    /** {@link CRON_MS} while the server must not idle. */
    private readonly idleIntervalMs: () => number,
  ) {}

  get isIdle(): boolean {
    return this.unusedRuns >= RUNS_BEFORE_IDLE;
  }

  get intervalMs(): number {
    return this.isIdle ? this.idleIntervalMs() : CRON_MS;
  }

  start(intervalMs = CRON_MS): void {
    this.timer?.cancel();
    this.timer = this.timers.every(intervalMs, () => this.run());
  }

  /** Called when a command has run, or other work is expected. */
  recordActivity(): void {
    if (this.isIdle) this.start();
    this.unusedRuns = 0;
  }

  cancel(): void {
    this.timer?.cancel();
    this.unusedRuns = 0;
  }

  private run(): void {
    const idleMs = this.idleIntervalMs();
    if (idleMs === CRON_MS) this.recordActivity();
    else if (++this.unusedRuns === RUNS_BEFORE_IDLE) this.start(idleMs);
    this.work();
  }
}
