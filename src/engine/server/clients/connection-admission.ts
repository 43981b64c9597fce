/**
 * Decides whether the server has room for a connection.
 *
 * The users of `maxclients-exempt-users` always have room. But the user of a connection is known only after its login. So a full server
 * accepts a connection on probation, and refuses it at its first command unless that is the login of such a user. It also has room for a
 * few connections of `vedette status` and backups, which name themselves in their login.
 */
import { isWord, splitArgs } from '../../../base/resp/ascii.js';
import { OBSERVER_NAME } from '../../../base/resp/well-known-names.js';
import type { Request } from '../../../base/resp/request.js';
import type { Command } from '../dispatch/command.js';
import { GateRank, type Gate } from '../dispatch/command-gates.js';
import type { Server } from '../server.js';
import type { Client } from './client.js';

type ServerParts = Pick<
  Server,
  'clients' | 'config' | 'gates' | 'ports' | 'proxyLinks' | 'statistics' | 'steadyNowMs'
>;

/** A connection on probation has this time for its login. */
const PROBATION_MS = 2000;
/** The descriptors that are kept for exempt users. At most half of them are for connections on probation. */
const MAX_RESERVED_DESCRIPTORS = 512;
const RESERVED_SHARE = 1 / 8;
/** Any client can use the name of an observer, so their number is limited. Each tool needs two to four connections. */
const MAX_OBSERVERS = 32;

export class ConnectionAdmission implements Gate {
  readonly rank = GateRank.Admission;
  /**
   * Descriptors from this number on are reserved for files. The system assigns the lowest free one, so reaching it means that all lower
   * ones are in use.
   */
  firstSpareDescriptor = Infinity;
  /** The clients on probation, the oldest first. */
  private readonly onProbation = new Set<Client>();
  private readonly observers = new Set<Client>();

  constructor(private readonly server: ServerParts) {}

  get refusalText(): string {
    return `ERR max number of ${this.server.ports.cluster === null ? 'clients' : 'clients + cluster connections'} reached`;
  }

  /** @param descriptor the file descriptor of the new connection */
  judge(descriptor: number): 'admit' | 'probation' | 'refuse' {
    const { clients, ports, config } = this.server;
    if (descriptor >= this.firstSpareDescriptor) return 'refuse';
    const isFull =
      clients.shownCount - this.onProbation.size + (ports.cluster?.busConnections() ?? 0) >=
      config.values.maxclients;
    if (isFull) this.server.proxyLinks.probe();
    if (config.values['maxclients-exempt-users'] === '') return isFull ? 'refuse' : 'admit';
    return isFull || descriptor >= this.firstSpareDescriptor - this.reservedDescriptors
      ? 'probation'
      : 'admit';
  }

  /** The oldest connection on probation is closed to make room, because an exempt user logs in immediately. */
  beginProbation(client: Client): void {
    this.onProbation.add(client);
    this.server.gates.add(this);
    for (const oldest of this.onProbation) {
      if (2 * this.onProbation.size <= this.reservedDescriptors || oldest === client) return;
      this.endProbation(oldest);
    }
  }

  forget(client: Client): void {
    this.observers.delete(client);
    if (this.onProbation.delete(client) && this.onProbation.size === 0) this.server.gates.remove(this);
  }

  cron(): void {
    const sinceMs = this.server.steadyNowMs - PROBATION_MS;
    for (const client of this.onProbation) if (client.createdAtMs < sinceMs) this.endProbation(client);
  }

  refusal(client: Client, command: Command, request: Request): string | null {
    if (!this.onProbation.has(client) || this.admits(client)) return null;
    // A replica sends PING before its login.
    if (command.name === 'ping' || this.isExempt(userInLogin(command, request))) return null;
    if (command.name === 'hello' && this.hasRoomFor(request.text(request.count - 1))) return null;
    this.server.statistics.rejectedConnections++;
    client.closeAfterReply = true;
    return this.refusalText;
  }

  private get reservedDescriptors(): number {
    return Math.min(MAX_RESERVED_DESCRIPTORS, Math.floor(this.firstSpareDescriptor * RESERVED_SHARE));
  }

  private isExempt(user: string | null): boolean {
    return (
      user !== null &&
      splitArgs(this.server.config.values['maxclients-exempt-users'])?.includes(user) === true
    );
  }

  private hasRoomFor(clientName: string): boolean {
    return (
      clientName === OBSERVER_NAME &&
      this.observers.size < Math.min(MAX_OBSERVERS, this.reservedDescriptors / 4)
    );
  }

  /** Ends the probation of a client that may stay. */
  private admits(client: Client): boolean {
    const isExempt = this.isExempt(client.user.name);
    if (client.needsAuthentication || !(isExempt || this.hasRoomFor(client.name))) return false;
    this.forget(client);
    if (!isExempt) this.observers.add(client);
    return true;
  }

  private endProbation(client: Client): void {
    if (this.admits(client)) return;
    this.forget(client);
    if (client.closeAfterReply) return client.close();
    this.server.statistics.rejectedConnections++;
    client.closeWithError(this.refusalText);
  }
}

/** The user that a login command names; null for any other command. */
function userInLogin({ name }: Command, request: Request): string | null {
  if (name === 'auth') return request.count === 3 ? request.text(1) : 'default';
  if (name !== 'hello') return null;
  const args = request.texts();
  const at = args.findIndex((word) => isWord(word, 'auth'));
  return at < 0 ? null : (args[at + 1] ?? null);
}
