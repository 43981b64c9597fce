/** BUMPEPOCH, SET-CONFIG-EPOCH and SAVECONFIG: this node's configuration epoch and its nodes.conf. */
import { integerArgument } from '../../engine/commands/arguments.js';
import { NO_EPOCH, toEpoch } from '../../failover/epoch.js';
import type { Client } from '../../engine/server/clients/client.js';
import {
  CHANGE_FLAGS,
  NONDETERMINISTIC,
  SLOTS_ARE_GRANTED,
  subcommand,
  type SubcommandContext,
  type ClusterSubcommand,
} from './subcommand.js';

export const epochSubcommands: readonly ClusterSubcommand[] = [
  subcommand(
    {
      name: 'bumpepoch',
      arity: 2,
      summary: 'Takes a greater epoch without asking the others.',
      flags: CHANGE_FLAGS,
      tips: NONDETERMINISTIC,
    },
    ({ reply }, _args, { actions }) => {
      if (actions.slotMigrations.hasGranted) return reply.error(SLOTS_ARE_GRANTED);
      const epoch = actions.bumpEpoch();
      reply.simple(epoch === null ? `STILL ${actions.view.myself.configEpoch}` : `BUMPED ${epoch}`);
    },
  ),
  subcommand(
    {
      name: 'set-config-epoch',
      syntax: 'config-epoch:integer',
      arity: 3,
      summary: 'Sets the epoch of a new node.',
      flags: CHANGE_FLAGS,
    },
    setConfigEpoch,
  ),
  subcommand(
    { name: 'saveconfig', arity: 2, summary: "Writes the node's file.", flags: CHANGE_FLAGS },
    ({ reply }, _args, { actions }) => {
      const error = actions.saveConfiguration();
      if (error === null) reply.ok();
      else reply.error(`ERR error saving the cluster node config: ${error}`);
    },
  ),
];

function setConfigEpoch(client: Client, args: readonly string[], { actions }: SubcommandContext): void {
  const { reply } = client;
  const [, , text] = args;
  const { view } = actions;
  const number = integerArgument(client, text);
  if (Number.isNaN(number)) return;
  if (number < 0) {
    reply.error(`ERR Invalid config epoch specified: ${text}`);
  } else if (view.nodeCount > 1) {
    reply.error('ERR The user can assign a config epoch only when the node does not know any other node.');
  } else if (view.myself.configEpoch !== NO_EPOCH) {
    reply.error('ERR Node config epoch is already non-zero');
  } else {
    actions.setConfigEpoch(toEpoch(BigInt(text)));
    reply.ok();
  }
}
