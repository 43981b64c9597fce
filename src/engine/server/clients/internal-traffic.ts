/**
 * Hides the traffic of a group of `vedette serve` from MONITOR, CLIENT LIST, the logs of commands and the counts of INFO.
 *
 * Only the login of a member hides a connection. On other connections only commands that touch no data are hidden: the
 * heartbeats of a master's stream, and those that a proxy adds to its clients' commands.
 */
import { FAILOVER_CHANNEL, INTERNAL_USER_PREFIX, PROXY_PING } from '../../../base/resp/well-known-names.js';
import type { Request } from '../../../base/resp/request.js';
import { withSubcommands, type Command } from '../dispatch/command.js';
import { HELLO_CHANNEL } from '../hello-channel.js';
import type { Server } from '../server.js';
import { Statistics } from '../statistics/statistics.js';
import type { Client } from './client.js';

const MIXED_COMMANDS = ['ping', 'hello', 'replconf', 'session'];

export function isProxyPing({ mayBeHidden, name }: Command, request: Request): boolean {
  return mayBeHidden && name === 'ping' && request.count === 2 && request.is(1, PROXY_PING);
}

export class InternalTraffic {
  /** The connections with a member's login, and the link to the master. */
  private readonly connections = new Set<Client>();
  /** Receives the counts of hidden clients, so that counting needs no condition. Null on a plain server. */
  private hiddenStatistics: Statistics | null = null;
  private readonly clientsWithReportedId = new WeakSet<Client>();

  constructor(private readonly server: Pick<Server, 'clients' | 'commands' | 'pubsub' | 'statistics'>) {}

  /** Called when all commands are registered. */
  hide(): void {
    const { commands, pubsub } = this.server;
    this.hiddenStatistics = new Statistics();
    pubsub.internalChannels = [HELLO_CHANNEL, FAILOVER_CHANNEL];
    const mixed = MIXED_COMMANDS.flatMap((name) => commands.find(name) ?? []);
    for (const command of withSubcommands(mixed)) command.mayBeHidden = true;
  }

  has(client: Client): boolean {
    return this.connections.has(client);
  }

  count(matches: (client: Client) => boolean): number {
    let count = 0;
    for (const client of this.connections) if (matches(client)) count++;
    return count;
  }

  /** Called when a client has got its user, or is registered as the link to the master. */
  classify(client: Client): void {
    if (this.hiddenStatistics === null) return;
    const { statistics } = this.server;
    const isHidden = client.user.name.startsWith(INTERNAL_USER_PREFIX);
    if (isHidden && client.totalCommands === 0) statistics.uncountConnection(client.totalBytesIn);
    if (isHidden) this.server.clients.admission.forget(client);
    client.isHidden = isHidden;
    client.statistics = isHidden ? this.hiddenStatistics : statistics;
    if (isHidden || client.kind === 'master') this.connections.add(client);
    else this.forget(client);
  }

  forget(client: Client): void {
    this.connections.delete(client);
  }

  /** Called once for each call of a command that {@link Command.mayBeHidden}, by a client that is not hidden. */
  hides(client: Client, command: Command, request: Request): boolean {
    if (client.kind === 'master' || command.parent !== null) return true;
    if (command.name === 'ping') return isProxyPing(command, request);
    if (client.proxiedAddress === null) return false;
    // A proxy requests the id of its link once, with a bare HELLO.
    if (command.name !== 'hello' || request.count > 1 || this.clientsWithReportedId.has(client)) return false;
    this.clientsWithReportedId.add(client);
    return true;
  }
}
