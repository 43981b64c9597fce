/** Times the periodic work. The server of a member does it less often while no application uses it, because waking up is most of its cost. */
import { HEARTBEAT_MS } from '../../failover/durable/times.js';
import type { Timer, Timers } from '../../base/platform/platform.js';

/** Redis's `hz 10`. */
export const CRON_MS = 100;
/** The work that a command leaves, such as an fsync or the sampling of rates, is done after so many runs. */
const RUNS_BEFORE_REST = 50;

export class CronTimer {
  private timer: Timer | null = null;
  private unusedRuns = 0;

  constructor(
    private readonly timers: Timers,
    private readonly work: () => void,
    private readonly mayRest: () => boolean,
  ) {}

  get isResting(): boolean {
    return this.unusedRuns >= RUNS_BEFORE_REST;
  }

  start(intervalMs = CRON_MS): void {
    this.timer?.cancel();
    this.timer = this.timers.every(intervalMs, () => this.run());
  }

  /** A command has run, or the group has changed. */
  noteUse(): void {
    if (this.isResting) this.start();
    this.unusedRuns = 0;
  }

  cancel(): void {
    this.timer?.cancel();
    this.unusedRuns = 0;
  }

  private run(): void {
    if (!this.mayRest()) this.noteUse();
    else if (++this.unusedRuns === RUNS_BEFORE_REST) this.start(HEARTBEAT_MS);
    this.work();
  }
}
