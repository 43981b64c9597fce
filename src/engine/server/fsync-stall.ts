/**
 * Detects that an fsync of the AOF hangs while the server has to wait for it.
 *
 * Redis blocks in such an fsync, so sentinels and other nodes see a failure. Here the event loop continues, and the server has to show the
 * failure itself. The timeouts of the failure detectors begin only then, so a slow disk causes no failover that it would not cause in
 * Redis.
 */
import type { Logger } from '../../base/log/logger.js';
import { CRON_MS } from './cron-timer.js';

/** Longer than the period of a sentinel's PING, so that one PING gets its reply during each of many slow fsyncs. */
export const STALL_MS = 2000;
/** After the process was frozen, the completion of the fsync may be waiting to be read, so a long gap counts only in part. */
const MAX_GAP_MS = STALL_MS / 2;
/** No working disk needs this long for an fsync. */
const OVERDUE_MS = 10_000;
/** Without writes there are no fsyncs, and after this time the last ones say nothing about the disk. */
const REMEMBERED_MS = 60_000;

export class FsyncStall {
  /** Called when a stall begins or ends. */
  readonly listeners: (() => void)[] = [];
  isStalled = false;
  /** Whether an fsync hangs. Even if no reply waits for it, this server could not save a vote. */
  isOverdue = false;
  private runningSinceMs: number | null = null;
  private waitedMs = 0;
  private seenRunningAtMs = -Infinity;
  private runningMs = 0;
  /** The durations of the last three fsyncs, as far as the periodic work has seen them. */
  private readonly durationsMs = [0, 0, 0];
  /** The time of the last check during the current wait; null without a wait. */
  private checkedAtMs: number | null = null;
  private readonly postponed: (() => void)[] = [];

  constructor(private readonly log: Logger) {}

  /** The minimum duration of the last fsyncs. */
  usualFsyncMs(nowMs: number): number {
    const [first, second, third] = this.durationsMs;
    return nowMs - this.seenRunningAtMs > REMEMBERED_MS ? 0 : Math.min(first, second, third);
  }

  /** Periodic work during any fsync. */
  recordRunning(nowMs: number): void {
    // A long command delays the notice of the fsync's completion, and that is not the fault of the disk.
    if (this.runningSinceMs !== null) this.runningMs += Math.min(nowMs - this.seenRunningAtMs, CRON_MS);
    this.seenRunningAtMs = nowMs;
    this.runningSinceMs ??= nowMs;
    this.isOverdue = nowMs - this.runningSinceMs >= OVERDUE_MS;
  }

  /** Periodic work while the server waits for an fsync. */
  recordWaiting(nowMs: number): void {
    this.waitedMs += Math.min(nowMs - (this.checkedAtMs ?? nowMs), MAX_GAP_MS);
    this.checkedAtMs = nowMs;
    if (this.isStalled || this.waitedMs < STALL_MS) return;
    this.isStalled = true;
    this.log.warning('An fsync of the AOF is hanging. Until it completes, this server counts as failed.');
    for (const listener of this.listeners) listener();
  }

  recordProgress(): void {
    this.durationsMs.shift();
    this.durationsMs.push(this.runningMs);
    this.runningMs = 0;
    this.isOverdue = false;
    this.runningSinceMs = null;
    this.waitedMs = 0;
    this.checkedAtMs = null;
    if (!this.isStalled) return;
    this.isStalled = false;
    this.log.notice('The fsync of the AOF has completed.');
    for (const run of this.postponed.splice(0)) run();
    for (const listener of this.listeners) listener();
  }

  /** Calls back at the end of the stall, or immediately if there is none. Keeps the order of the calls. */
  afterwards(run: () => void): void {
    if (this.isStalled) this.postponed.push(run);
    else run();
  }
}
