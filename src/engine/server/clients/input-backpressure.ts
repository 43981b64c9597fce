/**
 * Limits the input that clients have sent and the server has not executed. A waiting client is paused, and TCP or the credit of its shared
 * link then slows the sender. But a client's close is visible only after all its input, so a limited number of queued clients are read
 * further.
 */
import type { Server } from '../server.js';
import type { Client } from './client.js';

type ServerParts = Pick<
  Server,
  'clients' | 'knobs' | 'log' | 'queryBufferLimitBytes' | 'runQueue' | 'statistics' | 'steadyNowMs'
>;

/** At most this many queued clients at a time immediately get this fraction of `clientReadAheadBytes`. */
const MAX_EAGER_CLIENTS = 64;
const EAGER_SHARE = 1 / 4;
/** A paused client without a slice for this long may have timed out. A limited number get another `clientReadAheadBytes`. */
const STARVED_MS = 100;
const MAX_EXTENDED_CLIENTS = 16;

export class InputBackpressure {
  private readonly eager = new Set<Client>();
  /** The unexecuted input at which each of the starved clients is paused. */
  private readonly extended = new Map<Client, number>();

  constructor(private readonly server: ServerParts) {}

  /** Called after a read that has left unexecuted input. */
  limit(client: Client): void {
    const { server } = this;
    const { transaction, waitList } = client;
    const { unreturnedBytes } = client.decoder;
    server.runQueue.barriers.recordUnexecutedInput();
    if (waitList !== null && transaction === null && !this.admitsQueued(client, unreturnedBytes)) {
      client.stopReading();
    } else if (
      unreturnedBytes + (transaction?.queuedBytes ?? 0) > server.queryBufferLimitBytes &&
      !client.isImportingSlots
    ) {
      server.statistics.queryLimitDisconnections++;
      server.log.warning(
        `Closing client that reached max query buffer length: ${server.clients.describe(client)}`,
      );
      server.clients.dismiss(client, 'client-query-buffer-limit');
    } else if (unreturnedBytes > server.knobs.clientReadAheadBytes && !client.needsInput()) {
      client.stopReading();
    }
  }

  /** Called when the client has left the run queue. */
  forget(client: Client): void {
    if (this.eager.size > 0) this.eager.delete(client);
    if (this.extended.size > 0) this.extended.delete(client);
  }

  /** Periodic work: reads more of the paused clients that get no slices, to find out whether they have closed. */
  detectClosedClients(): void {
    const { clients, runQueue, knobs, steadyNowMs } = this.server;
    if (!runQueue.isActive) return;
    let extendedBytes = 0;
    for (const client of this.extended.keys())
      extendedBytes += client.mayHaveClosed ? client.decoder.unreturnedBytes : knobs.clientReadAheadBytes;
    const count = Math.max(0, MAX_EXTENDED_CLIENTS - extendedBytes / knobs.clientReadAheadBytes);
    const starved = [...clients.all()].filter(
      (client) =>
        client.waitList !== null &&
        client.readingStopped &&
        !this.extended.has(client) &&
        steadyNowMs - client.lastInteractionMs >= STARVED_MS,
    );
    for (const client of starved.slice(0, count)) {
      this.extended.set(client, client.decoder.unreturnedBytes + this.extensionBytes);
      client.continueReading();
    }
  }

  private get extensionBytes(): number {
    return Math.min(this.server.knobs.clientReadAheadBytes, this.server.queryBufferLimitBytes / 2);
  }

  private admitsQueued(client: Client, bytes: number): boolean {
    if (bytes <= this.server.knobs.clientQueuedReadAheadBytes) return true;
    if (bytes <= (this.extended.get(client) ?? 0)) return true;
    if (bytes > this.extensionBytes * EAGER_SHARE) return false;
    if (this.eager.size < MAX_EAGER_CLIENTS) this.eager.add(client);
    return this.eager.has(client);
  }
}
