/** CLUSTER with its subcommands, TRIMSLOTS, ASKING, READONLY and READWRITE. */
import type { CommandHandler, CommandSpec } from '../../engine/server/dispatch/command.js';
import { clientModeCommands } from './client-modes.js';
import { epochSubcommands } from './epochs.js';
import { clusterHelp } from './help.js';
import { inspectionSubcommands } from './inspection.js';
import { membershipSubcommands } from './membership.js';
import { slotAssignmentSubcommands } from './slot-assignment.js';
import { flushSlotSubcommand, trimSlotsCommand } from './slot-flush.js';
import { slotKeySubcommands } from './slot-keys.js';
import { slotMigrationSubcommands } from './slot-migration.js';
import { slotMoveSubcommands } from './setslot-and-syncslots.js';
import { slotStatisticsSubcommand } from './slot-statistics.js';
import {
  QUERY_WHILE_LOADING_FLAGS,
  replyingWhenSaved,
  subcommand,
  type SubcommandContext,
  type ClusterSubcommand,
} from './subcommand.js';
import { topologySubcommands } from './topology.js';

const CLUSTER_DISABLED = 'ERR This instance has cluster support disabled';

const refuse: CommandHandler = ({ reply }) => reply.error(CLUSTER_DISABLED);

const SUBCOMMANDS: readonly ClusterSubcommand[] = [
  ...inspectionSubcommands,
  ...topologySubcommands,
  ...slotKeySubcommands,
  flushSlotSubcommand,
  slotStatisticsSubcommand,
  ...slotAssignmentSubcommands,
  ...slotMoveSubcommands,
  ...slotMigrationSubcommands,
  ...membershipSubcommands,
  ...epochSubcommands,
  subcommand(
    {
      name: 'help',
      arity: 2,
      since: '5.0.0',
      summary: 'Describes the subcommands.',
      flags: QUERY_WHILE_LOADING_FLAGS,
    },
    clusterHelp,
  ),
];

/**
 * @param context null outside cluster mode, where each command replies with an error
 */
export function clusterCommands(context: SubcommandContext | null): CommandSpec[] {
  const specOf = ({ declaration, run }: ClusterSubcommand): CommandSpec => ({
    ...declaration,
    handler:
      context === null
        ? refuse
        : (client, request) =>
            replyingWhenSaved(client, context, () => run(client, request.texts(), context)),
  });
  return [
    {
      name: 'cluster',
      summary: 'A container for Redis Cluster commands.',
      since: '3.0.0',
      group: 'cluster',
      complexity: 'Depends on the subcommand',
      arity: -2,
      flags: [],
      subcommands: SUBCOMMANDS.map(specOf),
    },
    specOf(trimSlotsCommand),
    ...clientModeCommands.map((command) => (context === null ? outsideCluster(command) : command)),
  ];
}

/** As in Redis these commands are refused, except READONLY and READWRITE after Valkey's CLIENT CAPA REDIRECT. */
function outsideCluster(command: CommandSpec): CommandSpec {
  const { name, handler = refuse } = command;
  if (name === 'asking') return { ...command, handler: refuse };
  return {
    ...command,
    handler: (client, request) => (client.followsRedirects ? handler : refuse)(client, request),
  };
}
