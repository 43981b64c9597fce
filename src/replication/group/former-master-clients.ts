/**
 * Clients that connected while this server was the master of a durable group. They must reconnect to find the new master, or they would
 * read stale data here. So must the clients of a proxy that has not learned of the change yet, although they connect later. In a cluster
 * they are redirected instead.
 */
import { maxOf } from '../../base/platform/arrays.js';
import type { Client } from '../../engine/server/clients/client.js';
import { GateRank, type Gate } from '../../engine/server/dispatch/command-gates.js';
import { revealsData } from '../../engine/server/clients/data-independent-replies.js';
import type { Server } from '../../engine/server/server.js';
import { READONLY } from '../role/role-command-gates.js';
import { isSentinel } from './write-quorum-gate.js';

const NOTLEADING = 'NOTLEADING This server is not the master any more.';

/**
 * Disconnects the clients that have used data, including subscribers and blocked clients, which send no further command.
 * Clients whose command is postponed keep waiting. Sentinels stay connected, because they use no data.
 */
export function disconnectDataClients({ mode, clients }: Server): void {
  if (mode !== 'standalone') return;
  for (const client of clients.all()) {
    const isUser = client.connection !== null && (client.kind === 'normal' || client.kind === 'pubsub');
    if (!isUser || !client.usesData || client.postponed !== null || client.isReplying) continue;
    client.closeAfterReply = true;
    client.scheduleFlush();
  }
}

export class FormerMasterClients {
  /** The clients up to this id connected while this server was the master. */
  private lastId = 0;
  /** The client that has made this server a replica. It stays connected. */
  private demotingClientId = 0;
  /** The clients up to this id connected before the promotion; null unless this server is a promoted master. */
  private lastReaderId: number | null = null;

  /** A client that has only queried the role is disconnected at its first data command. */
  private readonly gate: Gate = {
    rank: GateRank.NotLeading,
    refusal: (client, command, request) => {
      const isFormer =
        client.expectsMaster || (client.id <= this.lastId && client.id !== this.demotingClientId);
      if (!isFormer || client.kind !== 'normal' || !revealsData(client, command, request)) return null;
      client.closeAfterReply = true;
      return NOTLEADING;
    },
  };

  constructor(private readonly server: Server) {}

  /**
   * This server starts to follow a master. The gate is needed without a demotion too, because a restart can make a master a replica, and
   * proxies may miss that.
   */
  onFollowing(): void {
    this.lastReaderId = null;
    if (this.isDurable) this.server.gates.add(this.gate);
  }

  onDemoted(): void {
    const clients = this.clientsOfMaster();
    this.lastId = lastIdOf(clients);
    this.demotingClientId = clients.find(({ isReplying }) => isReplying)?.id ?? 0;
    this.server.gates.add(this.gate);
    disconnectDataClients(this.server);
  }

  onPromoted(): void {
    const { gates, clients } = this.server;
    gates.remove(this.gate);
    this.lastReaderId = lastIdOf([...clients.all()]);
  }

  /**
   * A sentinel disconnects the clients of a promoted replica, so that its readers look for another one. In a durable group that command
   * comes after the promotion, and must not hit the replicas and proxies that the first write is waiting for.
   */
  sparesFromKill(sender: Client, { id, usesData }: Client): boolean {
    const { lastReaderId } = this;
    return lastReaderId !== null && this.isDurable && isSentinel(sender) && (id > lastReaderId || !usesData);
  }

  /**
   * Replies READONLY to the clients whose command has waited for the end of a switchover, and disconnects them.
   * @param whom proxies find the new master without a sentinel, so they need not wait for one
   */
  refuseWaiting(whom: 'all' | 'proxies' = 'all'): void {
    for (const client of this.clientsOfMaster()) {
      if (client.postponed !== null && (whom === 'all' || client.session !== null))
        client.closeWithError(READONLY);
    }
  }

  private get isDurable(): boolean {
    const { mode, config } = this.server;
    return mode === 'standalone' && config.isDurable;
  }

  private clientsOfMaster(): readonly Client[] {
    const { mode, clients } = this.server;
    if (mode !== 'standalone') return [];
    return [...clients.all()].filter(({ kind, connection }) => kind === 'normal' && connection !== null);
  }
}

function lastIdOf(clients: readonly Client[]): number {
  return maxOf(
    clients.map(({ id }) => id),
    0,
  );
}
