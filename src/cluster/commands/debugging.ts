/** DEBUG CLUSTERLINK and DEBUG DROP-CLUSTER-PACKET-FILTER: faults of the bus for tests. */
import { integerArgument } from '../../engine/commands/arguments.js';
import { subcommandError } from '../../engine/commands/subcommand-error.js';
import { isWord } from '../../base/resp/ascii.js';
import type { Client } from '../../engine/server/clients/client.js';
import { nodeArgument, type SubcommandContext } from './subcommand.js';

const NO_CLUSTER = 'ERR Debug option only available for cluster mode enabled setup!';

/** @param context null outside cluster mode */
export function killLinks(client: Client, context: SubcommandContext | null, args: readonly string[]): void {
  const { reply } = client;
  if (args.length !== 5 || !isWord(args[2], 'kill')) return reply.error(subcommandError('debug', args[1]));
  if (context === null) return reply.error(NO_CLUSTER);
  const node = nodeArgument(client, context, args[4]);
  if (node === undefined) return;
  const direction = (['to', 'from', 'all'] as const).find((word) => isWord(args[3], word));
  if (direction === undefined) return reply.error(`ERR Unknown direction ${args[3]}`);
  context.actions.killLinks(direction, node);
  reply.ok();
}

/** @param context null outside cluster mode, where the command has no effect */
export function dropMessages(
  client: Client,
  context: SubcommandContext | null,
  args: readonly string[],
): void {
  const { reply } = client;
  if (args.length !== 3) return reply.error(subcommandError('debug', args[1]));
  const type = integerArgument(client, args[2]);
  if (Number.isNaN(type)) return;
  context?.actions.dropMessagesOfType(type < 0 ? null : type);
  reply.ok();
}
