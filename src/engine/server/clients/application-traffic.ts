/**
 * Separates the traffic of applications from the group's internal traffic: replication, the users of `maxclients-exempt-users`, and the
 * tools that monitor the group. The counts are computed for INFO and when a client closes, so a command costs nothing extra.
 */
import { splitArgs } from '../../../base/resp/ascii.js';
import { FAILOVER_CHANNEL, OBSERVER_NAME } from '../../../base/resp/well-known-names.js';
import type { Command } from '../dispatch/command.js';
import type { Server } from '../server.js';
import type { Client } from './client.js';

const NO_USERS: readonly string[] = [];

export class ApplicationTraffic {
  /** The commands of the group's internal clients that have closed, and those that proxies have added to the commands of applications. */
  private pastInternalCommands = 0;
  /** The commands that are missing from `total_commands_processed`, because of CONFIG RESETSTAT or because they were hidden. */
  private forgottenCommands = 0;
  private parsed = { text: '', users: NO_USERS };

  constructor(private readonly server: Pick<Server, 'clients' | 'config' | 'statistics'>) {}

  /** Null if the server does not know the users of its group. */
  count(): { readonly clients: number; readonly commands: number } | null {
    const users = this.internalUsers;
    if (users.length === 0) return null;
    let clients = 0;
    let internalCommands = this.pastInternalCommands;
    for (const client of this.server.clients.all()) {
      if (isInternal(client, users)) internalCommands += client.totalCommands;
      else clients++;
    }
    const allCommands = this.forgottenCommands + this.server.statistics.totalCommandsProcessed;
    return { clients, commands: allCommands - internalCommands };
  }

  onClose(client: Client): void {
    const users = this.internalUsers;
    if (users.length > 0 && isInternal(client, users)) this.pastInternalCommands += client.totalCommands;
  }

  /** A proxy sends commands of its own on the link of an application. */
  onProxyCommand(client: Client): void {
    if (
      this.server.config.values['maxclients-exempt-users'] !== '' &&
      !isInternal(client, this.internalUsers)
    )
      this.pastInternalCommands++;
  }

  onHiddenCommand(client: Client, command: Command): void {
    this.forgottenCommands++;
    // SESSION commands report themselves, on plain servers too.
    if (!client.isHidden && !client.isTrusted && command.parent === null) this.onProxyCommand(client);
  }

  beforeReset(): void {
    this.forgottenCommands += this.server.statistics.totalCommandsProcessed;
  }

  private get internalUsers(): readonly string[] {
    const text = this.server.config.values['maxclients-exempt-users'];
    if (text !== this.parsed.text) this.parsed = { text, users: splitArgs(text) ?? NO_USERS };
    return this.parsed.users;
  }
}

function isInternal({ kind, name, user, subscriptions }: Client, users: readonly string[]): boolean {
  return (
    kind !== 'normal' ||
    name === OBSERVER_NAME ||
    users.includes(user.name) ||
    subscriptions?.channels.has(FAILOVER_CHANNEL) === true
  );
}
