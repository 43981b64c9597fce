/** Gives a server replication, with its commands and its INFO section. */
import { INFO_ORDER } from '../engine/server/info.js';
import { failoverCommand } from './commands/failover-command.js';
import { roleCommands } from './commands/role-commands.js';
import { syncCommands } from './commands/sync-commands.js';
import { waitCommands } from './commands/wait-commands.js';
import { replicationDebugSubcommands } from './debug.js';
import { replicationSection } from './info-section.js';
import { Replication, type ReplicationDependencies } from './replication.js';

export function installReplication(dependencies: ReplicationDependencies): Replication {
  const { server } = dependencies;
  const replication = new Replication(dependencies);
  server.commands.register([
    ...roleCommands(replication),
    ...syncCommands(replication),
    ...waitCommands(replication),
    failoverCommand(replication),
  ]);
  server.info.add(INFO_ORDER.replication, replicationSection(server, replication));
  for (const [name, handler] of replicationDebugSubcommands(replication.history))
    server.debugSubcommands.set(name, handler);
  return replication;
}
