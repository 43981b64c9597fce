/** Runs work that no client waits for in small portions, so that commands pass between them. */
import type { Timer, Timers } from '../../base/platform/platform.js';

const TASKS_PER_BATCH = 10;
const INTERVAL_MS = 10;

export class BackgroundWorkPacer {
  private readonly tasks = new Set<() => void>();
  private timer: Timer | null = null;

  constructor(private readonly timers: Timers) {}

  /** A task that is already queued keeps its position. */
  add(task: () => void): void {
    this.tasks.add(task);
    this.timer ??= this.timers.every(INTERVAL_MS, () => this.runBatch());
  }

  remove(task: () => void): void {
    if (!this.tasks.delete(task) || this.tasks.size > 0) return;
    this.timer?.cancel();
    this.timer = null;
  }

  private runBatch(): void {
    let count = 0;
    for (const task of this.tasks) {
      this.remove(task);
      task();
      if (++count === TASKS_PER_BATCH) return;
    }
  }
}
