/** Commands about all fields of a hash. */
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import type { Hash } from '../../value-types/hash/hash.js';
import { HASH } from '../../value-types/hash/type.js';
import { commandsWith } from '../declaration.js';
import { readAs } from '../lookups.js';
import { pickRandom } from '../random-picks.js';
import { cursorAt, isMatch, scanCollection, type ScanOptions } from '../scanning.js';

const lists = commandsWith({
  group: 'hash',
  complexity: 'O(N) in the size of the hash',
  flags: ['readonly'],
  keys: [keyAt(1, 'RO', 'access')],
  tips: ['nondeterministic_output_order'],
});

export const wholeHashCommands = [
  lists('hgetall key@0', 2, '2.0.0', 'Reads a whole hash.', hgetall),
  lists('hkeys key@0', 2, '2.0.0', 'Lists the fields of a hash.', hkeys),
  lists('hvals key@0', 2, '2.0.0', 'Lists the values of a hash.', hvals),
  lists('hrandfield key@0 [options{count:integer [WITHVALUES]}]', -2, '6.2.0', 'Picks fields.', hrandfield, {
    complexity: 'O(N) in the fields returned',
    tips: ['nondeterministic_output'],
  }),
  lists(
    'hscan key@0 cursor:integer [MATCH=pattern:pattern] [COUNT=count:integer] [NOVALUES]',
    -3,
    '2.8.0',
    'Lists fields and values of a hash, some at a time.',
    hscan,
    { complexity: 'O(1) per call, O(N) for the whole hash', tips: ['nondeterministic_output'] },
  ),
];

function writeField({ reply }: Client, hash: Hash, withValue: boolean): void {
  reply.bulkBuffer(hash.bytes, hash.fieldStart, hash.fieldEnd);
  if (withValue) reply.bulkBuffer(hash.bytes, hash.valueStart, hash.valueEnd);
}

function hgetall(client: Client, request: Request): void {
  const hash = readAs(client, request, 1, HASH);
  if (hash === null) return;
  client.reply.mapHeader(hash.size);
  for (hash.rewind(); hash.next();) writeField(client, hash, true);
}

function hkeys(client: Client, request: Request): void {
  const hash = readAs(client, request, 1, HASH);
  if (hash === null) return;
  client.reply.arrayHeader(hash.size);
  for (hash.rewind(); hash.next();) writeField(client, hash, false);
}

function hvals(client: Client, request: Request): void {
  const hash = readAs(client, request, 1, HASH);
  if (hash === null) return;
  client.reply.arrayHeader(hash.size);
  for (hash.rewind(); hash.next();) client.reply.bulkBuffer(hash.bytes, hash.valueStart, hash.valueEnd);
}

function hrandfield(client: Client, request: Request): void {
  pickRandom(client, request, HASH, 'withvalues', writeField);
}

function hscan(client: Client, request: Request): void {
  const cursor = cursorAt(client, request, 2);
  const hash = Number.isNaN(cursor) ? null : readAs(client, request, 1, HASH);
  if (hash !== null) scanCollection(client, request, cursor, hash, 'novalues', matchesField, writeField);
}

function matchesField(hash: Hash, options: ScanOptions): boolean {
  return isMatch(options, hash.bytes, hash.fieldStart, hash.fieldEnd);
}
