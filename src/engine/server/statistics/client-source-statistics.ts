/**
 * `CLIENT LIST SOURCES`: the commands and the time of clients, summed by host, name and user, so that a pool or a stream of short
 * connections is one line. Summing starts with the first query, and stops when the queries stop. A reader computes the differences between
 * two replies.
 */
import { BytesMap } from '../../../base/resp/bytes-map.js';
import { OBSERVER_NAME } from '../../../base/resp/well-known-names.js';
import type { Client } from '../clients/client.js';
import type { Server } from '../server.js';

/** Summing stops after this time without a query, and a source is forgotten after this time without a command. */
const KEPT_MS = 60_000;
const MAX_SOURCES = 1000;
const OTHER_SOURCES = 'host=* name= user=*';
const MAX_NAME_BYTES = 128;

interface Work {
  commands: number;
  ms: number;
}

export class ClientSourceStatistics {
  private sums = new BytesMap<Work & { activeAtMs: number }>();
  /** For each client, the work that is already in the sums or that preceded them. */
  private readonly counted = new WeakMap<Client, Work>();
  private queriedAtMs = -Infinity;

  constructor(
    private readonly server: Pick<Server, 'clients' | 'steadyNowMs'>,
    private readonly addressOf: (client: Client) => string,
  ) {}

  onClose(client: Client): void {
    if (this.isWatched && isApplication(client)) this.add(client, this.sourceOf(client));
  }

  describe(): string {
    const { clients, steadyNowMs } = this.server;
    const connections = new BytesMap<number>();
    for (const client of clients.all()) {
      if (!isApplication(client)) continue;
      const source = this.sourceOf(client);
      this.add(client, source);
      connections.set(source, (connections.get(source) ?? 0) + 1);
    }
    if (!this.isWatched) this.sums = new BytesMap();
    this.queriedAtMs = steadyNowMs;
    let text = '';
    for (const [source, { commands, ms, activeAtMs }] of [...this.sums]) {
      if (steadyNowMs - activeAtMs > KEPT_MS) this.sums.delete(source);
      else
        text += `${source} connections=${connections.get(source) ?? 0} cmds=${commands} usec=${Math.round(ms * 1000)}\n`;
    }
    return text;
  }

  private get isWatched(): boolean {
    return this.server.steadyNowMs - this.queriedAtMs <= KEPT_MS;
  }

  private sourceOf(client: Client): string {
    // A socket that was reset no longer knows its peer.
    const host = this.addressOf(client).replace(/:\d+$/, '') || 'unknown';
    const source = `host=${host} name=${client.name.slice(0, MAX_NAME_BYTES)} user=${client.user.name}`;
    return this.sums.size < MAX_SOURCES || this.sums.has(source) ? source : OTHER_SOURCES;
  }

  private add(client: Client, source: string): void {
    const { commands, ms } = this.counted.get(client) ?? { commands: 0, ms: 0 };
    if (client.totalCommands === commands) return;
    this.counted.set(client, { commands: client.totalCommands, ms: client.commandMs });
    const sum = this.sums.get(source);
    this.sums.set(source, {
      commands: (sum?.commands ?? 0) + client.totalCommands - commands,
      ms: (sum?.ms ?? 0) + client.commandMs - ms,
      activeAtMs: this.server.steadyNowMs,
    });
  }
}

function isApplication({ kind, isHidden, name }: Client): boolean {
  return (kind === 'normal' || kind === 'pubsub') && !isHidden && name !== OBSERVER_NAME;
}
