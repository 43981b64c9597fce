/** Finds the clients that do not read their output. A client that keeps sending may still not be reading. */
import type { Client } from '../clients/client.js';
import type { Server } from '../server.js';

/** Closing a client with less unread output would gain little. */
const MIN_UNREAD_BYTES = 1024 * 1024;
/** A client that reads less than this while it is observed counts as stalled. */
const MIN_PROGRESS_BYTES = 64 * 1024;
/** A longer time between two observations is a stall of this server, in which it could not write. */
const MAX_STEP_MS = 250;

interface Progress {
  readonly sentBytes: number;
  stalledMs: number;
}

export class StalledReaders {
  private progress = new Map<Client, Progress>();
  private observedAtMs = 0;

  constructor(private readonly server: Pick<Server, 'clients' | 'steadyNowMs'>) {}

  observe(): void {
    const { clients, steadyNowMs } = this.server;
    const stepMs = Math.min(steadyNowMs - this.observedAtMs, MAX_STEP_MS);
    const before = this.progress;
    this.observedAtMs = steadyNowMs;
    if (before.size === 0 && clients.slowReaders.size === 0) return;
    this.progress = new Map();
    for (const client of clients.slowReaders) {
      if (!hasUnreadOutput(client)) continue;
      const sentBytes = sentBytesOf(client);
      const last = before.get(client);
      const isStalled = last !== undefined && sentBytes - last.sentBytes < MIN_PROGRESS_BYTES;
      if (isStalled) last.stalledMs += stepMs;
      this.progress.set(client, isStalled ? last : { sentBytes, stalledMs: 0 });
    }
  }

  /** The client with the most output among those that have read next to nothing for this time. */
  largestStalled(stalledMs: number): Client | undefined {
    return [...this.progress]
      .filter(([client, progress]) => progress.stalledMs >= stalledMs && hasUnreadOutput(client))
      .map(([client]) => client)
      .sort((a, b) => b.pendingOutputBytes - a.pendingOutputBytes)
      .at(0);
  }
}

function hasUnreadOutput(client: Client): boolean {
  return (
    client.evictableOutputBytes > 0 &&
    client.isStalled &&
    client.pendingOutputBytes - client.heldBytes >= MIN_UNREAD_BYTES
  );
}

function sentBytesOf({ connection, totalBytesOut }: Client): number {
  return connection?.drainedBytes ?? totalBytesOut - (connection?.bufferedBytes ?? 0);
}
