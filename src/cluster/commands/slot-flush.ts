/** CLUSTER FLUSHSLOT of Valkey and TRIMSLOTS of Redis: delete all keys of slots. Replicas get one deletion for each key. */
import { integerArgument } from '../../engine/commands/arguments.js';
import { SYNTAX_ERROR } from '../../engine/commands/error-texts.js';
import { isWord } from '../../base/resp/ascii.js';
import type { Client } from '../../engine/server/clients/client.js';
import { SlotSet, type Slot } from '../view/slots.js';
import { slotsOfRanges } from './slot-assignment.js';
import { slotArgument, subcommand, type ClusterSubcommand, type SubcommandContext } from './subcommand.js';

const PER_KEY = 'O(N) in the keys of the slots';

export const flushSlotSubcommand = subcommand(
  {
    name: 'flushslot',
    syntax: 'slot:integer [flush-type<ASYNC|SYNC>]',
    arity: -3,
    since: '9.0.0',
    summary: 'Deletes all keys of a slot.',
    flags: ['write', 'admin', 'no_async_loading', 'touches_arbitrary_keys'],
    categories: ['keyspace'],
    complexity: PER_KEY,
  },
  flushSlot,
);

/** TRIMSLOTS is a command of its own, but needs the same context as a subcommand. */
export const trimSlotsCommand: ClusterSubcommand = {
  declaration: {
    name: 'trimslots',
    syntax: 'RANGES=ranges{numranges:integer slots{startslot:integer endslot:integer}...}',
    arity: -5,
    since: '8.4.0',
    group: 'server',
    summary: 'Deletes the keys of slots that belong to other nodes.',
    flags: ['write', 'touches_arbitrary_keys'],
    categories: ['keyspace', 'dangerous'],
    complexity: PER_KEY,
  },
  run: trimSlots,
};

function flushSlot(client: Client, args: readonly string[], context: SubcommandContext): void {
  const slot = slotArgument(client, args[2]);
  if (slot === null) return;
  const mode = args[3] ?? 'sync';
  if (args.length > 4 || !(isWord(mode, 'sync') || isWord(mode, 'async'))) client.reply.error(SYNTAX_ERROR);
  else deleteKeysOf(client, context, [slot]);
}

function trimSlots(client: Client, args: readonly string[], context: SubcommandContext): void {
  const { reply } = client;
  const { view } = context.actions;
  if (!isWord(args[1], 'ranges')) return reply.error('ERR missing ranges argument');
  const count = integerArgument(client, args[2]);
  if (Number.isNaN(count)) return;
  if (args.length !== 3 + 2 * count) return reply.error('ERR invalid number of ranges');
  const slots = slotsOfRanges(client, args.slice(3));
  if (slots === null) return;
  const seen = new SlotSet();
  for (const slot of slots) {
    if (seen.has(slot)) return reply.error(`ERR Slot ${slot} specified multiple times`);
    seen.add(slot);
  }
  // Skip the check for trusted clients, because a command replayed from the AOF can predate the current owners of the slots.
  const served = client.isTrusted ? undefined : slots.find((slot) => view.ownerOf(slot) === view.myself);
  if (served === undefined) deleteKeysOf(client, context, slots);
  else reply.error(`ERR the slot ${served} is served by this node`);
}

function deleteKeysOf(client: Client, { server }: SubcommandContext, slots: readonly Slot[]): void {
  // Refuse slots that are being imported, because their source would delete its keys after the move although some are missing here.
  const arriving = client.isTrusted
    ? undefined
    : slots.find((slot) => server.keyspace.hiddenSlots?.has(slot));
  if (arriving !== undefined)
    return client.reply.error(`TRYAGAIN Slot ${arriving} is being moved as a whole`);
  for (const slot of slots) server.slotDeletion.deleteFor(client, slot);
  client.reply.ok();
}
