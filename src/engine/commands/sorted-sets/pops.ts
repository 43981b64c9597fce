/** Commands that remove members from an end of a sorted set, and those that wait until there is one. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { keyEvent } from '../../../data/keyspace/key-events.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keyRange, keysCountedAt, type CommandHandler } from '../../server/dispatch/command.js';
import type { SortedSet } from '../../../data/value-types/sorted-set/sorted-set.js';
import { SORTED_SET } from '../../../data/value-types/sorted-set/type.js';
import { countAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { writeAs } from '../typed-key-lookup.js';
import { multiPop, blockingPop, type PopEnd } from '../multi-key-pops.js';
import { layoutFor, writeMember, writeRange, type Layout } from './result-output.js';

const MINIMUM = endOf('min');
const MAXIMUM = endOf('max');

const GROUP = { group: 'sorted-set', complexity: 'O(K+M*log(N)) in the keys and the members returned' };
const pops = commandsWith({ ...GROUP, flags: ['write', 'fast'], keys: [keyAt(1, 'RW', 'access', 'delete')] });
const waits = commandsWith({
  ...GROUP,
  flags: ['write', 'blocking', 'fast'],
  keys: [keyRange(1, -2, 1, 'RW', 'access', 'delete')],
  changes: ['6.0.0 fractions of a second in `timeout`'],
});
const MANY = 'numkeys:integer key@0... where<MIN|MAX> [COUNT=count:integer]';

export const popCommands = [
  pops('zpopmin key@0 [count:integer]', -2, '5.0.0', 'Removes the lowest members.', MINIMUM.handler),
  pops('zpopmax key@0 [count:integer]', -2, '5.0.0', 'Removes the highest members.', MAXIMUM.handler),
  waits('bzpopmin key@0... timeout:double', -3, '5.0.0', 'ZPOPMIN that waits.', blockingPop(MINIMUM)),
  waits('bzpopmax key@0... timeout:double', -3, '5.0.0', 'ZPOPMAX that waits.', blockingPop(MAXIMUM)),
  pops(
    `zmpop ${MANY}`,
    -4,
    '7.0.0',
    'Pops from the first sorted set with members.',
    multiPop(MINIMUM, MAXIMUM, false),
    {
      flags: ['write', 'movablekeys'],
      keys: [keysCountedAt(1, 'RW', 'access', 'delete')],
    },
  ),
  pops(`bzmpop timeout:double ${MANY}`, -5, '7.0.0', 'ZMPOP that waits.', multiPop(MINIMUM, MAXIMUM, true), {
    flags: ['write', 'blocking', 'movablekeys'],
    keys: [keysCountedAt(2, 'RW', 'access', 'delete')],
  }),
];

/** An end of sorted sets, with the handler of ZPOPMIN or ZPOPMAX. */
function endOf(word: 'min' | 'max'): PopEnd<SortedSet> & { readonly handler: CommandHandler } {
  const event = keyEvent('SortedSet', `zpop${word}`);
  const isMaximum = word === 'max';
  /** @param layout null for one member without an array */
  const popMembers = (
    { reply }: Client,
    entry: Entry,
    set: SortedSet,
    count: number,
    layout: Layout | null,
  ): void => {
    const rank = isMaximum ? set.size - count : 0;
    if (layout === null) writeMember(reply, set.rewind(), rank, 'flat');
    else writeRange(reply, set.rewind(), rank, count, isMaximum, layout);
    if (count === 0) return;
    set.removeRange(rank, count);
    entry.changed(event, count);
  };
  return {
    type: SORTED_SET,
    word,
    popCommand: event.name.toUpperCase(),
    repliesPerElement: 2,
    pop: (client, entry, set, count) =>
      popMembers(client, entry, set, count || 1, count === 0 ? null : 'pairs'),
    handler(client, request) {
      if (request.count > 3) return client.reply.error(SYNTAX_ERROR);
      const wanted = request.count === 3 ? countAt(client, request, 2) : 1;
      if (Number.isNaN(wanted)) return;
      const entry = client.database.at(request, 1);
      const set = writeAs(client, entry, SORTED_SET);
      const layout = request.count === 3 ? layoutFor(client.reply, true) : 'flat';
      if (set !== null) popMembers(client, entry, set, Math.min(wanted, set.size) | 0, layout);
    },
  };
}
