/**
 * Registers the client side of the cluster with a server: commands, redirections, and PUBLISH over the bus.
 */
import { BeforeRepliesRank } from '../engine/server/pre-reply-hooks.js';
import type { ClusterPort } from '../engine/server/ports.js';
import type { Server } from '../engine/server/server.js';
import type { ClusterActions } from './cluster-actions.js';
import { dropMessages, killLinks } from './commands/debugging.js';
import { clusterCommands } from './commands/index.js';
import type { SubcommandContext } from './commands/subcommand.js';
import { NodeMessaging } from './messaging/pubsub-ordering.js';
import { BlockedClientRedirector } from './redirection/blocked-client-redirector.js';
import { Redirections } from './redirection/redirections.js';

export type NodePort = Omit<ClusterPort, 'slotRules' | 'messaging'>;

/** The server's keyspace must have a slot index. */
export function registerClusterCommands(server: Server, actions: ClusterActions, node: NodePort): void {
  const { slotIndex } = server.keyspace;
  if (slotIndex === null) throw new Error('a node of a cluster keeps its keys by slot');
  const context: SubcommandContext = { server, actions, slotIndex };
  server.commands.register(clusterCommands(context));
  registerDebugging(server, context);
  const redirections = new Redirections(server, actions.view, (slot) =>
    actions.openSlots.targetOfMaster(slot),
  );
  server.gates.add(redirections);
  server.portTable.install('cluster', {
    ...node,
    slotRules: redirections,
    messaging: new NodeMessaging(server, actions),
  });
  const redirector = new BlockedClientRedirector(server, actions.view, redirections);
  server.beforeReplies.add(BeforeRepliesRank.SlotRedirection, redirector.check);
}

/** Outside cluster mode the commands reply with an error. */
export function registerCommandsWithoutCluster(server: Server): void {
  server.commands.register(clusterCommands(null));
  registerDebugging(server, null);
}

function registerDebugging(server: Server, context: SubcommandContext | null): void {
  server.debugSubcommands.set('clusterlink', (client, request) =>
    killLinks(client, context, request.texts()),
  );
  server.debugSubcommands.set('drop-cluster-packet-filter', (client, request) =>
    dropMessages(client, context, request.texts()),
  );
}
