/**
 * Delays the replies to GET-MASTER-ADDR-BY-NAME during a switchover, because the former master has just disconnected its clients, and they
 * would reconnect to it.
 */
import type { Timer, Timers } from '../../base/platform/platform.js';
import { ELECTION_MS } from '../timeouts.js';
import type { SentinelModel } from './sentinel-model.js';

/** The delay is short, because some client libraries give a sentinel only half a second. */
const MAX_DELAY_MS = ELECTION_MS / 4;

export class MasterAddressQueries {
  private readonly waiting: (() => void)[] = [];
  private timer: Timer | null = null;

  constructor(
    private readonly timers: Timers,
    private readonly group: SentinelModel,
  ) {}

  whenSettled(reply: () => void): void {
    const { delayMs } = this;
    if (delayMs <= 0) return reply();
    this.waiting.push(reply);
    this.timer ??= this.timers.after(delayMs, () => this.release());
  }

  update(): void {
    if (this.delayMs <= 0) this.release();
  }

  release(): void {
    this.timer?.cancel();
    this.timer = null;
    for (const reply of this.waiting.splice(0)) reply();
  }

  private get delayMs(): number {
    const { view, roleSinceMs } = this.group.master;
    return view === null || view.master === null ? 0 : MAX_DELAY_MS - this.group.ageOf(roleSinceMs);
  }
}
