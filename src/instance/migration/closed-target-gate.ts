/**
 * Closes the target of a migration while the source has the current data. It refuses reads and messages as well as writes, because the
 * copy may be incomplete or stale, and the publishers are at the source. A connection that has sent `MIGRATION READ` may read the copy.
 */
import type { Request } from '../../base/resp/request.js';
import { INTERNAL_USER_PREFIX } from '../../base/resp/well-known-names.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command, CommandSpec } from '../../engine/server/dispatch/command.js';
import { GateRank, type Gate } from '../../engine/server/dispatch/command-gates.js';
import type { Server } from '../../engine/server/server.js';
import { writesKeys } from '../../replication/role/role-command-gates.js';
import { MIGRATION_COMMAND, SLOT_MOVES } from './migration-record.js';

/** Failovers and monitoring depend on these channels. */
const SYSTEM_CHANNEL = /^__(?:sentinel|vedette)__:/;
const SUBSCRIPTIONS: ReadonlySet<string> = new Set(['subscribe', 'psubscribe', 'ssubscribe']);

export class ClosedTargetGate implements Gate {
  readonly rank = GateRank.Migration;
  private readonly readers = new WeakSet<Client>();

  /** @param errorText returns the error for the current state of the migration */
  constructor(
    private readonly server: Server,
    private readonly errorText: () => string,
  ) {}

  /** Also dismisses the clients that wait for an element or a message, because they have already passed the gate. */
  close(): void {
    const { gates, clients, blocking } = this.server;
    gates.add(this);
    for (const client of [...clients.all()]) {
      const mayRead = this.mayRead(client);
      if (client.blocked?.kind === 'keys' && (client.command?.isWrite === true || !mayRead))
        blocking.unblock(client, this.errorText());
      if (!mayRead && hasApplicationChannel(client))
        clients.dismiss(client, 'a migration has closed the server');
    }
  }

  open(): void {
    this.server.gates.remove(this);
  }

  refusal(client: Client, command: Command, request: Request): string | null {
    if (command.parent?.name === MIGRATION_COMMAND) return null;
    if (writesKeys(client, command) || SLOT_MOVES.has(command.fullName)) return this.errorText();
    if (this.mayRead(client.caller ?? client)) return null;
    const queued = command.name === 'exec' ? client.transaction : null;
    const isRefused =
      queued === null
        ? usesDataOrMessages(command, request)
        : queued.commands.some((each, at) => usesDataOrMessages(each, queued.requestAt(at)));
    return isRefused ? this.errorText() : null;
  }

  commandSpec(): CommandSpec {
    return {
      name: 'read',
      summary: 'Lets this connection read a copy that may be incomplete or stale.',
      since: '7.2.0',
      group: 'server',
      arity: 2,
      flags: ['noscript', 'no_multi', 'loading', 'stale'],
      categories: ['read'],
      handler: (client) => {
        this.readers.add(client);
        client.reply.ok();
      },
    };
  }

  private mayRead(client: Client): boolean {
    return client.isTrusted || this.readers.has(client) || client.user.name.startsWith(INTERNAL_USER_PREFIX);
  }
}

function usesDataOrMessages(command: Command, request: Request): boolean {
  if (command.name === 'publish' || command.name === 'spublish') return !SYSTEM_CHANNEL.test(request.text(1));
  if (SUBSCRIPTIONS.has(command.name)) return !request.texts(1).every((name) => SYSTEM_CHANNEL.test(name));
  return !command.isPubSub && (command.hasKeys || command.isReadOnly);
}

function hasApplicationChannel({ subscriptions }: Client): boolean {
  if (subscriptions === null) return false;
  const { channels, patterns, shardChannels } = subscriptions;
  return [...channels, ...patterns, ...shardChannels].some((name) => !SYSTEM_CHANNEL.test(name));
}
