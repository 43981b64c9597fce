/**
 * Separates the traffic of applications from the group's internal traffic: replication, the users of `maxclients-exempt-users`, and the
 * tools that monitor the group. The counts are computed for INFO and when a client closes, so a command costs nothing extra.
 */
import { splitWords } from '../../../base/resp/ascii.js';
import { FAILOVER_CHANNEL, OBSERVER_NAME } from '../../../base/resp/observers.js';
import type { Command } from '../dispatch/command.js';
import type { Server } from '../server.js';
import type { Client } from './client.js';

const NO_USERS: readonly string[] = [];

export class Applications {
  /** The commands of the group's internal clients that have closed, and those that proxies have added to the commands of applications. */
  private pastOwnCommands = 0;
  /** The commands that are missing from `total_commands_processed`, because of CONFIG RESETSTAT or because they were hidden. */
  private forgottenCommands = 0;
  private parsed = { text: '', users: NO_USERS };

  constructor(private readonly server: Server) {}

  /** Null if the server does not know the users of its group. */
  count(): { readonly clients: number; readonly commands: number } | null {
    const users = this.ownUsers;
    if (users.length === 0) return null;
    let clients = 0;
    let ownCommands = this.pastOwnCommands;
    for (const client of this.server.clients.all()) {
      if (isOwn(client, users)) ownCommands += client.totalCommands;
      else clients++;
    }
    const allCommands = this.forgottenCommands + this.server.statistics.totalCommandsProcessed;
    return { clients, commands: allCommands - ownCommands };
  }

  onClose(client: Client): void {
    const users = this.ownUsers;
    if (users.length > 0 && isOwn(client, users)) this.pastOwnCommands += client.totalCommands;
  }

  /** A proxy sends commands of its own on the link of an application. */
  onProxyCommand(client: Client): void {
    if (this.server.config.values['maxclients-exempt-users'] !== '' && !isOwn(client, this.ownUsers))
      this.pastOwnCommands++;
  }

  onHiddenCommand(client: Client, command: Command): void {
    this.forgottenCommands++;
    // SESSION commands report themselves, on plain servers too.
    if (!client.isHidden && !client.isTrusted && command.parent === null) this.onProxyCommand(client);
  }

  beforeReset(): void {
    this.forgottenCommands += this.server.statistics.totalCommandsProcessed;
  }

  private get ownUsers(): readonly string[] {
    const text = this.server.config.values['maxclients-exempt-users'];
    if (text !== this.parsed.text) this.parsed = { text, users: splitWords(text) ?? NO_USERS };
    return this.parsed.users;
  }
}

function isOwn({ kind, name, user, subscriptions }: Client, users: readonly string[]): boolean {
  return (
    kind !== 'normal' ||
    name === OBSERVER_NAME ||
    users.includes(user.name) ||
    subscriptions?.channels.has(FAILOVER_CHANNEL) === true
  );
}
