/**
 * Replies to `MEMBER PROBE padding`, with which the other members measure their links to this server.
 *
 * The reply says how long ago the server's own work or traffic could last have delayed a probe, because load must not look like a bad link.
 */
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';

type ServerParts = Pick<
  Server,
  'cronTasks' | 'cronTimer' | 'runQueue' | 'statistics' | 'steadyClock' | 'steadyNowMs'
>;

/** A server pause that could be mistaken for a retransmission delays the cron tick by at least this time. */
const LATE_TICK_MS = 50;
/** From this rate on, client traffic can saturate a link. With large values it can saturate a slow link at the lower rate below. */
const HEAVY_BYTES_PER_SECOND = 4_000_000;
const SLOW_LINK_BYTES_PER_SECOND = 250_000;
const LARGE_COMMAND_BYTES = 8192;

export class LinkProbes {
  private tickedAtMs: number;
  private loadedAtMs: number;
  private heavyAtMs: number;
  private heavyBytesPerSecond = 0;

  constructor(private readonly server: ServerParts) {
    this.tickedAtMs = this.loadedAtMs = this.heavyAtMs = server.steadyClock.nowMs();
    server.cronTasks.push(() => {
      if (this.isLoaded) this.loadedAtMs = server.steadyNowMs;
      this.tickedAtMs = server.steadyNowMs;
      this.sampleTraffic();
    });
  }

  get isLoaded(): boolean {
    const { steadyClock, cronTimer, runQueue } = this.server;
    return (
      steadyClock.nowMs() - this.tickedAtMs > cronTimer.intervalMs + LATE_TICK_MS ||
      runQueue.overload !== null
    );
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
