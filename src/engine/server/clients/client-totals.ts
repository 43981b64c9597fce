/**
 * The figures of INFO that need a pass over all clients. Many libraries send INFO when they connect, so a pass for each call would make
 * a reconnect storm quadratic. With many clients a recent result is reused.
 */
import type { Server } from '../server.js';
import type { ApplicationTraffic } from './application-traffic.js';

const MANY_CLIENTS = 500;
const MAX_AGE_MS = 100;

/** The totals over all clients. Only `outputBytes` includes the group's internal connections. */
class Totals {
  replicas = 0;
  subscribers = 0;
  watchers = 0;
  blockedWithTimeout = 0;
  maxInputBytes = 0;
  maxOutputBytes = 0;
  outputBytes = 0;

  constructor(readonly applications: ReturnType<ApplicationTraffic['count']>) {}
}

export class ClientTotals {
  private totals = new Totals(null);
  private countedAtMs = -Infinity;
  private measuredAtMs = -Infinity;

  constructor(private readonly server: Pick<Server, 'clients' | 'steadyNowMs'>) {}

  read(): Readonly<Totals> {
    if (this.isReusable(this.countedAtMs)) return this.totals;
    const { clients, steadyNowMs } = this.server;
    const totals = new Totals(clients.applications.count());
    for (const client of clients.all()) {
      const { kind, pendingOutputBytes } = client;
      if (kind === 'normal' || kind === 'pubsub') totals.outputBytes += pendingOutputBytes;
      if (clients.internalTraffic.has(client)) continue;
      if (kind === 'replica') totals.replicas++;
      if (client.subscriptions !== null) totals.subscribers++;
      if (client.watched !== null) totals.watchers++;
      if ((client.blocked?.timer ?? null) !== null) totals.blockedWithTimeout++;
      totals.maxInputBytes = Math.max(totals.maxInputBytes, client.decoder.heldBytes);
      totals.maxOutputBytes = Math.max(totals.maxOutputBytes, pendingOutputBytes);
    }
    this.countedAtMs = steadyNowMs;
    return (this.totals = totals);
  }

  refreshMemory(): void {
    if (this.isReusable(this.measuredAtMs)) return;
    this.measuredAtMs = this.server.steadyNowMs;
    this.server.clients.measure();
  }

  private isReusable(sampledAtMs: number): boolean {
    const { clients, steadyNowMs } = this.server;
    return clients.count >= MANY_CLIENTS && steadyNowMs - sampledAtMs < MAX_AGE_MS;
  }
}
