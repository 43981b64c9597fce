/** Commands that read, count, store or remove a range of a sorted set. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type CommandHandler } from '../../server/dispatch/command.js';
import { SORTED_SET } from '../../../data/value-types/sorted-set/type.js';
import { commandsWith } from '../declaration.js';
import { readAs, writeAs } from '../typed-key-lookup.js';
import { storeResult } from '../store-result.js';
import { RangeQuery, type RangeKind } from './ranges.js';
import { collect, layoutFor, writeRange } from './result-output.js';

const ZRANGESTORE = keyEvent('SortedSet', 'zrangestore');

const LIMIT = '[LIMIT=limit{offset:integer count:integer}]';
const READS = {
  group: 'sorted-set',
  complexity: 'O(log(N)+M) in the members of the range',
  flags: ['readonly'],
  keys: [keyAt(1, 'RO', 'access')],
} as const;
const lists = commandsWith(READS);
const counts = commandsWith({ ...READS, complexity: 'O(log(N))', flags: ['readonly', 'fast'] });
const removes = commandsWith({
  ...READS,
  complexity: 'O(log(N)*M) in the members removed',
  flags: ['write'],
  keys: [keyAt(1, 'RW', 'delete')],
});
const replaced = (options: string) => ({
  deprecatedSince: '6.2.0',
  replacedBy: `\`ZRANGE\` with the ${options}`,
});

export const rangeCommands = [
  lists(
    'zrange key@0 start stop [sortby<BYSCORE|BYLEX>^6.2.0] [REV^6.2.0] [LIMIT=limit{offset:integer count:integer}^6.2.0] [WITHSCORES]',
    -4,
    '1.2.0',
    'Lists a range of members, by rank, score or member.',
    listing(null, false),
    { changes: ['6.2.0 the options `BYSCORE`, `BYLEX`, `REV` and `LIMIT`'] },
  ),
  lists(
    `zrangebyscore key@0 min:double max:double [WITHSCORES^2.0.0] ${LIMIT}`,
    -4,
    '1.0.5',
    'Lists the members with scores in a range.',
    listing('score', false),
    { ...replaced('`BYSCORE` argument'), changes: ['2.0.0 the option `WITHSCORES`'] },
  ),
  lists(
    `zrangebylex key@0 min max ${LIMIT}`,
    -4,
    '2.8.9',
    'Lists the members of one score in a range.',
    listing('member', false),
    replaced('`BYLEX` argument'),
  ),
  lists(
    'zrevrange key@0 start:integer stop:integer [WITHSCORES]',
    -4,
    '1.2.0',
    'Lists a range of members, highest score first.',
    listing('rank', true),
    replaced('`REV` argument'),
  ),
  lists(
    `zrevrangebyscore key@0 max:double min:double [WITHSCORES] ${LIMIT}`,
    -4,
    '2.2.0',
    'Lists the members with scores in a range, highest first.',
    listing('score', true),
    { ...replaced('`REV` and `BYSCORE` arguments'), changes: ['2.1.6 exclusive ranges'] },
  ),
  lists(
    `zrevrangebylex key@0 max min ${LIMIT}`,
    -4,
    '2.8.9',
    'Lists the members of one score in a range, last first.',
    listing('member', true),
    replaced('`REV` and `BYLEX` arguments'),
  ),
  lists(
    `zrangestore dst@0 src@1 min max [sortby<BYSCORE|BYLEX>] [REV] ${LIMIT}`,
    -5,
    '6.2.0',
    'Stores a range of members in another sorted set.',
    zrangestore,
    { flags: ['write', 'denyoom'], keys: [keyAt(1, 'OW', 'update'), keyAt(2, 'RO', 'access')] },
  ),
  counts('zcount key@0 min:double max:double', 4, '2.0.0', 'Counts a range of scores.', counting('score')),
  counts('zlexcount key@0 min max', 4, '2.8.9', 'Counts a range of members.', counting('member')),
  removes(
    'zremrangebyrank key@0 start:integer stop:integer',
    4,
    '2.0.0',
    'Removes a range of ranks.',
    removing('rank', 'zremrangebyrank'),
  ),
  removes(
    'zremrangebyscore key@0 min:double max:double',
    4,
    '1.2.0',
    'Removes a range of scores.',
    removing('score', 'zremrangebyscore'),
  ),
  removes(
    'zremrangebylex key@0 min max',
    4,
    '2.8.9',
    'Removes a range of members.',
    removing('member', 'zremrangebylex'),
  ),
];

const query = new RangeQuery();

/** ZRANGE (without a kind), and the older commands whose names give the kind and the direction. */
function listing(kind: RangeKind | null, isReversed: boolean): CommandHandler {
  return (client, request) => {
    const set = query.read(client, request, 2, kind, isReversed)
      ? readAs(client, request, 1, SORTED_SET)
      : null;
    if (set === null) return;
    const { rank, count, withScores } = query.locate(set, request);
    writeRange(client.reply, set, rank, count, query.isReversed, layoutFor(client.reply, withScores));
  };
}

function zrangestore(client: Client, request: Request): void {
  const set = query.read(client, request, 3, null, false) ? readAs(client, request, 2, SORTED_SET) : null;
  if (set === null) return;
  const { rank, count } = query.locate(set, request);
  const result = collect(client, set, rank, count);
  if (result !== null) storeResult(client, request, 1, result, ZRANGESTORE);
}

function counting(kind: RangeKind): CommandHandler {
  return (client, request) => {
    const set = query.read(client, request, 2, kind, false) ? readAs(client, request, 1, SORTED_SET) : null;
    if (set !== null) client.reply.integer(query.locate(set, request).count);
  };
}

function removing(kind: RangeKind, name: string): CommandHandler {
  const event = keyEvent('SortedSet', name);
  return (client, request) => {
    if (!query.read(client, request, 2, kind, false)) return;
    const entry = client.database.at(request, 1);
    const set = writeAs(client, entry, SORTED_SET);
    if (set === null) return;
    const { rank, count } = query.locate(set, request);
    client.reply.integer(count);
    if (count === 0) return;
    set.removeRange(rank, count);
    entry.changed(event, count);
  };
}
