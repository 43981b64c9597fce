/** ADDSLOTS, DELSLOTS, their range forms and FLUSHSLOTS: the owners of slots in this node's view. */
import type { Client } from '../../engine/server/clients/client.js';
import { wrongArgumentCount } from '../../engine/commands/error-texts.js';
import type { ClusterActions } from '../cluster-actions.js';
import type { Slot } from '../view/slots.js';
import {
  CHANGE_FLAGS,
  slotArgument,
  subcommand,
  type SubcommandContext,
  whenCommitted,
  type ClusterSubcommand,
} from './subcommand.js';

type Change = 'add' | 'delete';

const PER_SLOT = 'O(N) in the slots given';

export const slotAssignmentSubcommands: readonly ClusterSubcommand[] = [
  subcommand(
    {
      name: 'addslots',
      syntax: 'slot:integer...',
      arity: -3,
      summary: 'Gives slots to this node.',
      flags: CHANGE_FLAGS,
      complexity: PER_SLOT,
    },
    (client, args, context) => change(client, context, 'add', slotList(client, args)),
  ),
  subcommand(
    {
      name: 'delslots',
      syntax: 'slot:integer...',
      arity: -3,
      summary: 'Makes this node forget who has slots.',
      flags: CHANGE_FLAGS,
      complexity: PER_SLOT,
    },
    (client, args, context) => change(client, context, 'delete', slotList(client, args)),
  ),
  subcommand(
    {
      name: 'addslotsrange',
      syntax: 'range{start-slot:integer end-slot:integer}...',
      arity: -4,
      since: '7.0.0',
      summary: 'Gives ranges of slots to this node.',
      flags: CHANGE_FLAGS,
      complexity: PER_SLOT,
    },
    (client, args, context) => change(client, context, 'add', rangeList(client, args)),
  ),
  subcommand(
    {
      name: 'delslotsrange',
      syntax: 'range{start-slot:integer end-slot:integer}...',
      arity: -4,
      since: '7.0.0',
      summary: 'Makes this node forget who has ranges of slots.',
      flags: CHANGE_FLAGS,
      complexity: PER_SLOT,
    },
    (client, args, context) => change(client, context, 'delete', rangeList(client, args)),
  ),
  subcommand(
    { name: 'flushslots', arity: 2, summary: 'Takes all slots from this node.', flags: CHANGE_FLAGS },
    ({ reply }, _args, { server, actions }) => {
      if (server.keyspace.databases[0].size > 0)
        return reply.error('ERR DB must be empty to perform CLUSTER FLUSHSLOTS.');
      actions.unassignSlots([...actions.view.myself.slots]);
      reply.ok();
    },
  ),
];

/** Returns null after replying with an error. */
function slotList(client: Client, args: readonly string[]): Slot[] | null {
  const slots: Slot[] = [];
  for (let i = 2; i < args.length; i++) {
    const slot = slotArgument(client, args[i]);
    if (slot === null) return null;
    slots.push(slot);
  }
  return slots;
}

/** Returns null after replying with an error. */
function rangeList(client: Client, args: readonly string[]): Slot[] | null {
  if (args.length % 2 === 1) {
    client.reply.error(wrongArgumentCount(`cluster|${client.command?.name ?? ''}`));
    return null;
  }
  return slotsOfRanges(client, args.slice(2));
}

/**
 * Expands ranges into slots. Returns null after replying with an error.
 * @param bounds the first and the last slot of each range
 */
export function slotsOfRanges(client: Client, bounds: readonly string[]): Slot[] | null {
  const slots: Slot[] = [];
  for (let i = 0; i < bounds.length; i += 2) {
    const first = slotArgument(client, bounds[i]);
    if (first === null) return null;
    const last = slotArgument(client, bounds[i + 1]);
    if (last === null) return null;
    if (first > last) {
      client.reply.error(`ERR start slot number ${first} is greater than end slot number ${last}`);
      return null;
    }
    for (let slot: number = first; slot <= last; slot++) slots.push(slot as Slot);
  }
  return slots;
}

/** Changes all slots, or none if one of them cannot be changed. */
function change(
  client: Client,
  context: SubcommandContext,
  what: Change,
  slots: readonly Slot[] | null,
): void {
  if (slots === null) return;
  const { actions, server } = context;
  const { view } = actions;
  const error = validationError(actions, what, slots);
  if (error !== null) return client.reply.error(error);
  for (const slot of slots) {
    view.importingFrom.delete(slot);
    // Finish deleting the keys left from an earlier ownership of the slot, so that they do not mix with new ones.
    if (what === 'add') server.slotDeletion.complete(slot);
  }
  if (what === 'add') actions.assignSlots(slots, view.myself);
  else actions.unassignSlots(slots);
  whenCommitted(client, context, () => client.reply.ok());
}

function validationError({ view }: ClusterActions, what: Change, slots: readonly Slot[]): string | null {
  const seen = new Set<Slot>();
  for (const slot of slots) {
    const isAssigned = view.ownerOf(slot) !== null;
    if (what === 'add' && isAssigned) return `ERR Slot ${slot} is already busy`;
    if (what === 'delete' && !isAssigned) return `ERR Slot ${slot} is already unassigned`;
    if (seen.has(slot)) return `ERR Slot ${slot} specified multiple times`;
    seen.add(slot);
  }
  return null;
}
