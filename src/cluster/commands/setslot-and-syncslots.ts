/**
 * CLUSTER SETSLOT: the steps of a key-by-key slot migration. CLUSTER SYNCSLOTS: the steps of an atomic migration between Redis or Valkey
 * masters, as their replicas receive them.
 */
import { timeoutMsArgument } from '../../engine/commands/arguments.js';
import { isWord } from '../../base/resp/ascii.js';
import type { Client } from '../../engine/server/clients/client.js';
import { setSlotRecords, syncSlotsRecords } from '../slot-migration/slot-migration-translation.js';
import type { KnownNode } from '../view/node.js';
import type { Slot } from '../view/slots.js';
import {
  CHANGE_FLAGS,
  nodeArgument,
  slotArgument,
  SLOTS_ARE_GRANTED,
  subcommand,
  whenCommitted,
  whenConfirmed,
  type SubcommandContext,
  type ClusterSubcommand,
} from './subcommand.js';

const NOT_A_MASTER = 'ERR Target node is not a master';
const FAILING_OVER = 'TRYAGAIN A replica is taking over from this node';
const RECEIVING = 'TRYAGAIN This node is receiving the whole slot from another one';
const UNSUPPORTED_PROTOCOL = 'ERR This node moves whole slots only with Vedette. Move the slots key by key.';
const INVALID = 'ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP';

export const slotMoveSubcommands: readonly ClusterSubcommand[] = [
  subcommand(
    {
      name: 'setslot',
      syntax:
        'slot:integer subcommand<IMPORTING=importing/node-id|MIGRATING=migrating/node-id|NODE=node/node-id|STABLE> [TIMEOUT=timeout:integer]',
      arity: -4,
      summary: 'Sets the state or the owner of a slot.',
      flags: CHANGE_FLAGS,
    },
    setSlot,
  ),
  subcommand(
    {
      name: 'syncslots',
      syntax: 'step [argument...]',
      arity: -3,
      since: '8.4.0',
      summary: 'Tells a replica how a move of whole slots goes at its master.',
      flags: CHANGE_FLAGS,
    },
    (client, args, context) => {
      if (client.isTrusted) applyRecords(client, context, syncSlotsRecords(args.slice(2)));
      else client.reply.error(UNSUPPORTED_PROTOCOL);
    },
  ),
];

function applyRecords(client: Client, { actions }: SubcommandContext, records: readonly string[]): void {
  for (const record of records) actions.records.receive(record, client.kind === 'master');
  client.reply.ok();
}

/** Strips Valkey's TIMEOUT option, which limits its wait for replicas. Returns null after replying with an error. */
function withoutTimeout(client: Client, args: readonly string[]): readonly string[] | null {
  const at = args.length - 2;
  if (at < 4 || !isWord(args[at], 'timeout')) return args;
  return Number.isNaN(timeoutMsArgument(client, args[at + 1])) ? null : args.slice(0, at);
}

function setSlot(client: Client, given: readonly string[], context: SubcommandContext): void {
  const { actions } = context;
  const { reply } = client;
  const { myself } = actions.view;
  const isFromMaster = client.kind === 'master';
  if (!myself.isMaster && !isFromMaster) return reply.error('ERR Please use SETSLOT only with masters.');
  const args = withoutTimeout(client, given);
  if (args === null) return;
  const slot = slotArgument(client, args[2]);
  if (slot === null) return;
  const action = args[3];
  if (isFromMaster) {
    applyRecords(client, context, setSlotRecords(myself.master?.id ?? '', slot, action, args[4] ?? ''));
    return;
  }
  if (!mayChange(client, context, slot, action)) return;
  const hasNode = args.length === 5;
  if (isWord(action, 'migrating') && hasNode) setMigrating(client, context, slot, args[4]);
  else if (isWord(action, 'importing') && hasNode) setImporting(client, context, slot, args[4]);
  else if (isWord(action, 'node') && hasNode) setSlotNode(client, context, slot, args[4]);
  else if (isWord(action, 'stable') && args.length === 4) {
    actions.setStable(slot);
    // Clients may be blocked on keys of the import that has ended.
    actions.view.notifyChange();
    whenConfirmed(client, context, () => reply.ok());
  } else {
    reply.error(INVALID);
  }
}

/** Whether the slot's state may change now. Replies with an error if not. */
function mayChange({ reply }: Client, { actions }: SubcommandContext, slot: Slot, action: string): boolean {
  const { view } = actions;
  // A cluster manager tells all masters about the new owner of a slot.
  const isOnlyNotification =
    isWord(action, 'node') && view.ownerOf(slot) !== view.myself && !view.importingFrom.has(slot);
  // The replica that is taking over would not learn of the change.
  if (view.isPausedForFailover && !isOnlyNotification) reply.error(FAILING_OVER);
  else if (view.slotsInDoubt?.has(slot) === true) reply.error(SLOTS_ARE_GRANTED);
  else return true;
  return false;
}

/**
 * Refuses a slot that is being imported atomically, because its keys may be incomplete or outdated until that migration ends. Returns false
 * after replying with an error.
 */
function mayAcquire({ reply }: Client, { actions }: SubcommandContext, slot: Slot): boolean {
  const isReceiving = actions.slotMigrations.imports.isReceiving(slot);
  if (isReceiving) reply.error(RECEIVING);
  return !isReceiving;
}

function setMigrating(client: Client, context: SubcommandContext, slot: Slot, id: string): void {
  const { view } = context.actions;
  if (view.ownerOf(slot) !== view.myself)
    return client.reply.error(`ERR I'm not the owner of hash slot ${slot}`);
  const target = masterArgument(client, context, id, `ERR I don't know about node ${id}`);
  if (target === null) return;
  context.actions.setMigrating(slot, target);
  whenConfirmed(client, context, () => client.reply.ok());
}

function setImporting(client: Client, context: SubcommandContext, slot: Slot, id: string): void {
  const { view } = context.actions;
  if (view.ownerOf(slot) === view.myself)
    return client.reply.error(`ERR I'm already the owner of hash slot ${slot}`);
  const source = masterArgument(client, context, id, `ERR I don't know about node ${id}`);
  if (source === null || !mayAcquire(client, context, slot)) return;
  context.server.slotDeletion.complete(slot);
  context.actions.setImporting(slot, source);
  whenConfirmed(client, context, () => client.reply.ok());
}

function setSlotNode(client: Client, context: SubcommandContext, slot: Slot, id: string): void {
  const { view } = context.actions;
  const owner = masterArgument(client, context, id, `ERR Unknown node ${id}`);
  if (owner === null || (owner === view.myself && !mayAcquire(client, context, slot))) return;
  if (view.ownerOf(slot) === view.myself && owner !== view.myself && context.slotIndex.countIn(slot) > 0) {
    return client.reply.error(
      `ERR Can't assign hashslot ${slot} to a different node while I still hold keys for this hash slot.`,
    );
  }
  if (owner === view.myself && view.importingFrom.has(slot)) {
    acquireImportedSlot(client, context, slot);
    return;
  }
  const affectsThisNode = owner === view.myself || view.ownerOf(slot) === view.myself;
  context.actions.setSlotOwner(slot, owner);
  if (affectsThisNode) whenCommitted(client, context, () => client.reply.ok());
  else client.reply.ok();
}

/**
 * Makes this master the owner of an imported slot. The source releases the slot as soon as it sees the claim, so every possible successor
 * of this master must learn of it first.
 */
function acquireImportedSlot(client: Client, context: SubcommandContext, slot: Slot): void {
  const { actions } = context;
  const { reply } = client;
  if (actions.slotMigrations.hasGranted) return reply.error(SLOTS_ARE_GRANTED);
  actions.announceSlotAcquisition(slot);
  whenConfirmed(client, context, () => {
    // The new epoch must not take slots back from the target of a grant or from a successor.
    if (actions.slotMigrations.hasGranted) return reply.error(SLOTS_ARE_GRANTED);
    if (!mayChange(client, context, slot, 'node')) return;
    actions.setSlotOwner(slot, actions.view.myself);
    reply.ok();
  });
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
