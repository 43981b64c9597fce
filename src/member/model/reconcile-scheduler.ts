/**
 * Decides when a reconciliation runs: after an event, at a deadline, and as a resync whose interval grows while nothing happens.
 * The resync retries failed work, so that work needs no timer of its own.
 */
import { Alarm } from '../../base/platform/alarm.js';
import type { Platform } from '../../base/platform/platform.js';
import { MAX_RESYNC_MS, MIN_RESYNC_MS } from '../timeouts.js';

/** A clock with optional wake-ups. A plain clock suffices for a caller that polls. */
export interface Deadlines {
  monotonicMs(): number;
  /** Only the earliest deadline is kept, so each reconciliation sets its deadlines again. */
  wakeAt?(dueMs: number): void;
}

/** Returns whether the time has come, and otherwise makes it a deadline. */
export function hasReached(deadlines: Deadlines, dueMs: number): boolean {
  if (deadlines.monotonicMs() >= dueMs) return true;
  deadlines.wakeAt?.(dueMs);
  return false;
}

export class ReconcileScheduler implements Deadlines {
  private readonly alarm: Alarm;
  private eventAtMs = 0;
  private deadlineMs = Infinity;
  private resyncAtMs = Infinity;
  private lastSample = '';
  private isRequested = false;
  private isClosed = false;

  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    private readonly reconcile: () => void,
  ) {
    this.alarm = new Alarm(platform.clock, platform.timers, () => this.onAlarm());
  }

  monotonicMs(): number {
    return this.platform.clock.monotonicMs();
  }

  /** All events of one event loop turn share one reconciliation. */
  readonly onEvent = (): void => {
    this.resetBackoff();
    if (this.isRequested) return;
    this.isRequested = true;
    this.platform.timers.endOfTurn(() => {
      this.isRequested = false;
      this.run();
    });
  };

  resetBackoff(): void {
    this.eventAtMs = this.monotonicMs();
  }

  /** Schedules a reconciliation if the polled inputs differ from the last sample. */
  sample(inputs: unknown): void {
    const text = JSON.stringify(inputs);
    if (text !== this.lastSample) this.onEvent();
    this.lastSample = text;
  }

  wakeAt(dueMs: number): void {
    this.deadlineMs = Math.min(this.deadlineMs, dueMs);
    this.setAlarm();
  }

  close(): void {
    this.isClosed = true;
    this.alarm.cancel();
  }

  private setAlarm(): void {
    // At least 1 ms, because a timer may round a shorter delay to zero.
    this.alarm.set(Math.max(Math.min(this.deadlineMs, this.resyncAtMs), this.monotonicMs() + 1));
  }

  /** The alarm may be early, because a reconciliation after an event postpones the resync for which it was set. */
  private onAlarm(): void {
    const nowMs = this.monotonicMs();
    if (nowMs < Math.min(this.deadlineMs, this.resyncAtMs)) return this.setAlarm();
    this.deadlineMs = Infinity;
    this.run();
  }

  private run(): void {
    if (this.isClosed) return;
    this.reconcile();
    const nowMs = this.monotonicMs();
    this.resyncAtMs = nowMs + Math.min(MAX_RESYNC_MS, Math.max(MIN_RESYNC_MS, nowMs - this.eventAtMs));
    this.setAlarm();
  }
}
