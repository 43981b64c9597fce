/** SLOT-STATS: the number of keys in each slot of this node's shard. It is the only metric that this server has. */
import { parseInteger } from '../../engine/commands/arguments.js';
import { SYNTAX_ERROR } from '../../engine/commands/error-texts.js';
import { subcommandError } from '../../engine/commands/subcommand-error.js';
import { isWord } from '../../base/resp/ascii.js';
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Slot } from '../view/slots.js';
import {
  NONDETERMINISTIC,
  QUERY_WHILE_LOADING_FLAGS,
  slotArgument,
  subcommand,
  type SubcommandContext,
} from './subcommand.js';

interface SlotCount {
  readonly slot: number;
  readonly keys: number;
}

interface SortOptions {
  readonly limit: number;
  readonly isAscending: boolean;
}

const REPEATED = 'ERR Multiple filters of the same type are disallowed.';

export const slotStatisticsSubcommand = subcommand(
  {
    name: 'slot-stats',
    syntax:
      'filter<SLOTSRANGE=slotsrange{start-slot:integer end-slot:integer}|ORDERBY=orderby{metric [LIMIT=limit:integer] [order<ASC|DESC>]}>',
    arity: -4,
    since: '8.2.0',
    summary: 'Counts the keys in the slots of this shard.',
    flags: QUERY_WHILE_LOADING_FLAGS,
    complexity: 'O(N) in the slots; O(N*log(N)) with ORDERBY',
    tips: [...NONDETERMINISTIC, 'request_policy:all_shards'],
  },
  (client, args, context) => {
    if (isWord(args[2], 'slotsrange') && args.length === 5) writeRange(client, args, context);
    else if (isWord(args[2], 'orderby')) writeOrdered(client, args, context);
    else client.reply.error(subcommandError('cluster', args[1]));
  },
);

function writeRange(client: Client, args: readonly string[], context: SubcommandContext): void {
  const first = slotArgument(client, args[3]);
  const last = first === null ? null : slotArgument(client, args[4]);
  if (first === null || last === null) return;
  if (first <= last) writeCounts(client, countsIn(first, last, context));
  else client.reply.error(`ERR Start slot number ${first} is greater than end slot number ${last}`);
}

function writeOrdered(client: Client, args: readonly string[], context: SubcommandContext): void {
  const order = isWord(args[3], 'key-count')
    ? parseSortOptions(args.slice(4))
    : 'ERR Unrecognized sort metric for ORDERBY.';
  if (typeof order === 'string') return client.reply.error(order);
  // The sort is stable, so slots with equal counts stay in ascending order.
  const counts = countsIn(0, SLOT_COUNT - 1, context).sort((a, b) =>
    order.isAscending ? a.keys - b.keys : b.keys - a.keys,
  );
  writeCounts(client, counts.slice(0, order.limit));
}

/** Returns the error text if the options of ORDERBY are invalid. */
function parseSortOptions(args: readonly string[]): SortOptions | string {
  let limit: number | null = null;
  let isAscending: boolean | null = null;
  for (let at = 0; at < args.length; at++) {
    if (isWord(args[at], 'limit') && at + 1 < args.length) {
      const given = parseInteger(args[++at]);
      if (!(given >= 1 && given <= SLOT_COUNT)) {
        return `ERR Limit has to lie in between 1 and ${SLOT_COUNT} (maximum number of slots).`;
      }
      if (limit !== null) return REPEATED;
      limit = given;
    } else if (isWord(args[at], 'asc') || isWord(args[at], 'desc')) {
      if (isAscending !== null) return REPEATED;
      isAscending = isWord(args[at], 'asc');
    } else return SYNTAX_ERROR;
  }
  return { limit: limit ?? SLOT_COUNT, isAscending: isAscending ?? false };
}

function countsIn(first: number, last: number, { actions, slotIndex }: SubcommandContext): SlotCount[] {
  const owned = actions.view.myMaster?.slots;
  const counts: SlotCount[] = [];
  for (let slot = first; slot <= last; slot++) {
    if (owned?.has(slot as Slot) === true) counts.push({ slot, keys: slotIndex.countIn(slot) });
  }
  return counts;
}

function writeCounts({ reply }: Client, counts: readonly SlotCount[]): void {
  reply.arrayHeader(counts.length);
  for (const { slot, keys } of counts) {
    reply.arrayHeader(2);
    reply.integer(slot);
    reply.mapHeader(1);
    reply.bulk('key-count');
    reply.integer(keys);
  }
}
