/** CLUSTER SETSLOT: the steps of a slot's migration from one node to another. */
import { isWord } from '../../resp/ascii.js';
import type { Client } from '../../server/client.js';
import type { KnownNode } from '../view/node.js';
import type { Slot } from '../view/slots.js';
import {
  CHANGE_FLAGS,
  nodeArgument,
  slotArgument,
  SLOTS_ARE_GRANTED,
  subcommand,
  type SubcommandContext,
  type ClusterSubcommand,
} from './subcommand.js';

const NOT_A_MASTER = 'ERR Target node is not a master';
const INVALID = 'ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP';

export const slotMoveSubcommands: readonly ClusterSubcommand[] = [
  subcommand(
    {
      name: 'setslot',
      syntax:
        'slot:integer subcommand<IMPORTING=importing/node-id|MIGRATING=migrating/node-id|NODE=node/node-id|STABLE>',
      arity: -4,
      summary: 'Sets the state or the owner of a slot.',
      flags: CHANGE_FLAGS,
    },
    setSlot,
  ),
];

function setSlot(client: Client, args: readonly string[], context: SubcommandContext): void {
  const { actions } = context;
  const { reply } = client;
  if (!actions.view.myself.isMaster) {
    reply.error('ERR Please use SETSLOT only with masters.');
    return;
  }
  const slot = slotArgument(client, args[2]);
  if (slot === null) return;
  const action = args[3];
  const hasNode = args.length === 5;
  if (isWord(action, 'migrating') && hasNode) setMigrating(client, context, slot, args[4]);
  else if (isWord(action, 'importing') && hasNode) setImporting(client, context, slot, args[4]);
  else if (isWord(action, 'node') && hasNode) settle(client, context, slot, args[4]);
  else if (isWord(action, 'stable') && args.length === 4) {
    actions.setStable(slot);
    // Clients may be blocked on keys of the import that has ended.
    actions.view.onChange();
    reply.ok();
  } else {
    reply.error(INVALID);
  }
}

function setMigrating(client: Client, context: SubcommandContext, slot: Slot, id: string): void {
  const { view } = context.actions;
  if (view.ownerOf(slot) !== view.myself) {
    client.reply.error(`ERR I'm not the owner of hash slot ${slot}`);
    return;
  }
  const target = masterArgument(client, context, id, `ERR I don't know about node ${id}`);
  if (target === null) return;
  context.actions.setMigrating(slot, target);
  client.reply.ok();
}

function setImporting(client: Client, context: SubcommandContext, slot: Slot, id: string): void {
  const { view } = context.actions;
  if (view.ownerOf(slot) === view.myself) {
    client.reply.error(`ERR I'm already the owner of hash slot ${slot}`);
    return;
  }
  const source = masterArgument(client, context, id, `ERR I don't know about node ${id}`);
  if (source === null) return;
  context.server.slotDeletion.complete(slot);
  context.actions.setImporting(slot, source);
  client.reply.ok();
}

function settle(client: Client, context: SubcommandContext, slot: Slot, id: string): void {
  const { view } = context.actions;
  const owner = masterArgument(client, context, id, `ERR Unknown node ${id}`);
  if (owner === null) return;
  if (view.ownerOf(slot) === view.myself && owner !== view.myself && context.slotIndex.countIn(slot) > 0) {
    client.reply.error(
      `ERR Can't assign hashslot ${slot} to a different node while I still hold keys for this hash slot.`,
    );
    return;
  }
  if (owner === view.myself && view.importingFrom.has(slot) && context.actions.slotMigrations.hasGranted) {
    client.reply.error(SLOTS_ARE_GRANTED);
    return;
  }
  context.actions.setSlotOwner(slot, owner);
  client.reply.ok();
}

function masterArgument(
  client: Client,
  context: SubcommandContext,
  id: string,
  unknownNode: string,
): KnownNode | null {
  const node = nodeArgument(client, context, id, unknownNode);
  if (node === undefined) return null;
  if (node.isMaster) return node;
  client.reply.error(NOT_A_MASTER);
  return null;
}
