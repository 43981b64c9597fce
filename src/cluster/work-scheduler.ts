/**
 * Runs a node's due work without a tick: at the end of each turn of the event loop in which something happened, and
 * when the earliest deadline comes.
 */
import { Alarm } from '../base/platform/alarm.js';
import type { Platform } from '../base/platform/platform.js';
import type { SteadyClock } from '../base/platform/steady-clock.js';

export class WorkScheduler {
  private readonly alarm: Alarm;
  private isScheduled = false;
  private isRunning = false;

  /** @param work does everything that is due and returns the next deadline; Infinity: none */
  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    private readonly clock: SteadyClock,
    private readonly work: () => number,
  ) {
    this.alarm = new Alarm(platform.clock, platform.timers, () => this.run());
  }

  start(): void {
    this.isRunning = true;
    this.wake();
  }

  /** Schedules a run at the end of this turn, because an event may have made work due. */
  wake(): void {
    if (this.isScheduled || !this.isRunning) return;
    this.isScheduled = true;
    this.platform.timers.endOfTurn(() => {
      this.isScheduled = false;
      this.run();
    });
  }

  close(): void {
    this.isRunning = false;
    this.alarm.cancel();
  }

  private run(): void {
    if (!this.isRunning) return;
    const dueMs = this.work();
    if (dueMs !== Infinity) this.alarm.set(this.clock.toMonotonic(dueMs));
  }
}
