/** KEYSLOT, COUNTKEYSINSLOT and GETKEYSINSLOT: slots and the keys in them. */
import { integerArgument } from '../../engine/commands/arguments.js';
import { keySlot } from '../../base/resp/key-slot.js';
import { writeBulks } from '../../base/resp/reply-sink.js';
import { isSlot } from '../view/slots.js';
import {
  QUERY_FLAGS,
  QUERY_WHILE_LOADING_FLAGS,
  NONDETERMINISTIC,
  subcommand,
  type ClusterSubcommand,
} from './subcommand.js';

/** A cluster manager that reconnects to a restarted source would take an empty reply for the end of its move, and hide the remaining keys. */
const NOT_SYNCHRONIZED = 'LOADING This replica has not synchronized with its master yet';

export const slotKeySubcommands: readonly ClusterSubcommand[] = [
  subcommand(
    {
      name: 'keyslot',
      syntax: 'key',
      arity: 3,
      summary: 'Tells the slot of a key.',
      flags: QUERY_WHILE_LOADING_FLAGS,
      complexity: 'O(N) in the bytes of the key',
    },
    ({ reply }, args) => reply.integer(keySlot(args[2])),
  ),
  subcommand(
    {
      name: 'countkeysinslot',
      syntax: 'slot:integer',
      arity: 3,
      summary: 'Counts the keys in a slot.',
      flags: QUERY_FLAGS,
    },
    (client, args, { slotIndex, actions }) => {
      const slot = integerArgument(client, args[2]);
      if (Number.isNaN(slot)) return;
      if (!isSlot(slot)) return client.reply.error('ERR Invalid slot');
      if (actions.mayLackKeys) return client.reply.error(NOT_SYNCHRONIZED);
      client.reply.integer(
        slotIndex.countIn(slot) + actions.openSlots.targetCopies.deletedKeysIn(slot).length,
      );
    },
  ),
  subcommand(
    {
      name: 'getkeysinslot',
      syntax: 'slot:integer count:integer',
      arity: 4,
      summary: 'Lists keys in a slot.',
      flags: QUERY_FLAGS,
      complexity: 'O(N) in the keys asked for',
      tips: NONDETERMINISTIC,
    },
    (client, args, { slotIndex, actions }) => {
      const slot = integerArgument(client, args[2]);
      if (Number.isNaN(slot)) return;
      const limit = integerArgument(client, args[3]);
      if (Number.isNaN(limit)) return;
      if (!isSlot(slot) || limit < 0) return client.reply.error('ERR Invalid slot or number of keys');
      if (actions.mayLackKeys) return client.reply.error(NOT_SYNCHRONIZED);
      const keys = slotIndex.keysIn(slot, limit);
      const deleted = keys.length < limit ? actions.openSlots.targetCopies.deletedKeysIn(slot) : [];
      writeBulks(client.reply, keys.concat(deleted.slice(0, limit - keys.length)));
    },
  ),
];
