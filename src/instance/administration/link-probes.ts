/**
 * Replies to `MEMBER PROBE padding`, with which the other members measure their links to this server.
 *
 * The reply says how long ago the server's own work or traffic could last have delayed a probe, because load must not look like a bad link.
 */
import type { Timer } from '../../base/platform/platform.js';
import type { Client } from '../../engine/server/clients/client.js';
import { CRON_MS } from '../../engine/server/cron-timer.js';
import type { Server } from '../../engine/server/server.js';

type ServerParts = Pick<
  Server,
  'cronTasks' | 'cronTimer' | 'platform' | 'runQueue' | 'statistics' | 'steadyClock' | 'steadyNowMs'
>;

/** A server pause that could be mistaken for a retransmission delays the cron tick by at least this time. */
const LATE_TICK_MS = 50;
/** An idle server's cron is too slow to notice a pause. While probes come in a burst, it ticks normally this many times after each. */
const BURST_TICKS = 5;
/** From this rate on, client traffic can saturate a link. With large values it can saturate a slow link at the lower rate below. */
const HEAVY_BYTES_PER_SECOND = 4_000_000;
const SLOW_LINK_BYTES_PER_SECOND = 250_000;
const LARGE_COMMAND_BYTES = 8192;

export class LinkProbes {
  private tickedAtMs: number;
  private loadedAtMs: number;
  private probedAtMs = -Infinity;
  private burstTimer: Timer | null = null;
  private heavyAtMs: number;
  private heavyBytesPerSecond = 0;

  constructor(private readonly server: ServerParts) {
    this.tickedAtMs = this.loadedAtMs = this.heavyAtMs = server.steadyClock.nowMs();
    server.cronTasks.push(() => {
      this.tick();
      this.sampleTraffic();
    });
  }

  get isLoaded(): boolean {
    const { steadyClock, cronTimer, runQueue } = this.server;
    const intervalMs = this.burstTimer === null ? cronTimer.intervalMs : CRON_MS;
    return steadyClock.nowMs() - this.tickedAtMs > intervalMs + LATE_TICK_MS || runQueue.overload !== null;
  }

  respond({ reply }: Client, padding: string): void {
    const { steadyNowMs, cronTimer } = this.server;
    this.sampleTraffic();
    reply.arrayHeader(5);
    reply.integer(this.isLoaded ? 0 : steadyNowMs - this.loadedAtMs);
    reply.integer(Number(cronTimer.isIdle));
    reply.integer(steadyNowMs - this.heavyAtMs);
    reply.integer(this.heavyBytesPerSecond);
    reply.bulk(padding);
    if (cronTimer.isIdle && steadyNowMs - this.probedAtMs < BURST_TICKS * CRON_MS)
      this.tickInBurst(BURST_TICKS);
    this.probedAtMs = steadyNowMs;
  }

  private tick(): void {
    const nowMs = this.server.steadyClock.nowMs();
    if (this.isLoaded) this.loadedAtMs = nowMs;
    this.tickedAtMs = nowMs;
  }

  private tickInBurst(count: number): void {
    this.tick();
    this.burstTimer?.cancel();
    this.burstTimer =
      count === 0 ? null : this.server.platform.timers.after(CRON_MS, () => this.tickInBurst(count - 1));
  }

  private sampleTraffic(): void {
    const { statistics, steadyNowMs } = this.server;
    const { inputRate, outputRate, replicationInputRate, replicationOutputRate, commandRate } = statistics;
    const rate = inputRate.mean + outputRate.mean + replicationInputRate.mean + replicationOutputRate.mean;
    const isBulk = rate > Math.max(SLOW_LINK_BYTES_PER_SECOND, LARGE_COMMAND_BYTES * commandRate.mean);
    if (!isBulk && rate <= HEAVY_BYTES_PER_SECOND) return;
    this.heavyAtMs = steadyNowMs;
    this.heavyBytesPerSecond = Math.round(rate);
  }
}
