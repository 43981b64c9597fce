/**
 * Runs the work for each instance when it is due or when something has happened.
 *
 * Each instance has one alarm at the earliest time at which it needs work, so nothing is polled. Events lead to the same work by
 * {@link InstanceScheduler.runSoon}.
 *
 * With many instances the alarms get only a short time in each turn of the event loop. A failover needs a dozen turns for its writes and
 * messages, and would take many seconds if each turn also served all PINGs and reconnections.
 */
import type { Platform } from '../base/platform/platform.js';
import { Alarm } from '../base/platform/alarm.js';
import type { Instance } from './instances/instance.js';

/** Null means never. */
export function earlier(a: number | null, b: number | null): number | null {
  if (a === null) return b;
  return b === null || a < b ? a : b;
}

/** Up to this number of instances, all their work together is short enough to run without a time budget. */
const FEW_INSTANCES = 100;
const ALARM_TIME_PER_TURN_MS = 5;

export class InstanceScheduler<Scheduled extends Instance> {
  readonly #alarms = new Map<Scheduled, Alarm>();
  #waiting = new Set<Scheduled>();
  #scheduled = false;
  /** Instances whose alarms have rung and that wait for their turn, the earliest first. */
  readonly #overdue = new Set<Scheduled>();
  #isServingOverdue = false;

  /**
   * @param runDue does what is due for the instance
   * @param dueMs returns when something is due next; null if only an event can make something due
   * @param urgentMs as `dueMs`, for the work that must not wait behind other instances
   */
  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    private readonly runDue: (instance: Scheduled) => void,
    private readonly dueMs: (instance: Scheduled) => number | null,
    private readonly urgentMs: (instance: Scheduled) => number | null,
  ) {}

  add(instance: Scheduled): void {
    const { clock, timers } = this.platform;
    this.#alarms.set(instance, new Alarm(clock, timers, () => this.#ring(instance)));
    this.runSoon(instance);
  }

  remove(instance: Scheduled): void {
    this.#alarms.get(instance)?.cancel();
    this.#alarms.delete(instance);
    this.#waiting.delete(instance);
    this.#overdue.delete(instance);
  }

  get all(): Iterable<Scheduled> {
    return this.#alarms.keys();
  }

  has(instance: Scheduled): boolean {
    return this.#alarms.has(instance);
  }

  /** Runs the instance's work at the end of this turn of the event loop. */
  runSoon(instance: Scheduled): void {
    if (!this.#alarms.has(instance)) return;
    this.#waiting.add(instance);
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.platform.timers.endOfTurn(() => this.#runWaiting());
  }

  /** Called after a change of settings. */
  runAllSoon(): void {
    for (const instance of this.#alarms.keys()) this.runSoon(instance);
  }

  runNow(instance: Scheduled): void {
    if (!this.#alarms.has(instance)) return;
    this.runDue(instance);
    this.rearm(instance);
  }

  /** Sets the alarm again, because something may be due earlier now. */
  rearm(instance: Scheduled): void {
    const isOverdue = this.#overdue.has(instance);
    this.#alarms.get(instance)?.set(isOverdue ? this.urgentMs(instance) : this.dueMs(instance));
  }

  close(): void {
    for (const alarm of this.#alarms.values()) alarm.cancel();
    this.#alarms.clear();
    this.#waiting.clear();
    this.#overdue.clear();
  }

  #ring(instance: Scheduled): void {
    const urgentMs = this.#alarms.size <= FEW_INSTANCES ? -Infinity : this.urgentMs(instance);
    if (urgentMs !== null && urgentMs <= this.platform.clock.monotonicMs()) {
      this.runNow(instance);
      return;
    }
    this.#alarms.get(instance)?.set(urgentMs);
    this.#overdue.add(instance);
    if (!this.#isServingOverdue) this.#serveOverdue();
  }

  #serveOverdue(): void {
    const { clock, timers } = this.platform;
    this.#isServingOverdue = this.#overdue.size > 0;
    if (!this.#isServingOverdue) return;
    const endMs = clock.monotonicMs() + ALARM_TIME_PER_TURN_MS;
    for (const instance of this.#overdue) {
      this.#overdue.delete(instance);
      this.runNow(instance);
      if (clock.monotonicMs() >= endMs) break;
    }
    timers.endOfTurn(() => this.#serveOverdue());
  }

  #runWaiting(): void {
    this.#scheduled = false;
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const instance of waiting) this.runNow(instance);
  }
}
