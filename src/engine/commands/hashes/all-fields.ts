/** Commands about all fields of a hash. */
import type { Entry } from '../../../data/keyspace/entry.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import { expireEarliest, readerMayExpire } from '../../../data/value-types/hash/expiry.js';
import type { Hash } from '../../../data/value-types/hash/hash.js';
import { HASH } from '../../../data/value-types/hash/type.js';
import { commandsWith } from '../declaration.js';
import { readAs } from '../typed-key-lookup.js';
import { distinctPositions, pickRandom } from '../random-sampling.js';
import { cursorAt, isMatch, scanCollection, type ScanOptions } from '../scanning.js';

/** HRANDFIELD deletes at most this many expired fields, and leaves the rest to active expiry. */
const MAX_EXPIRED_PER_CALL = 1000;
const CANDIDATES_PER_PICK = 16;
/** With fewer fields per draw, sampling takes longer than one pass over all expire times. */
const MIN_FIELDS_PER_DRAW = 128;

const lists = commandsWith({
  group: 'hash',
  complexity: 'O(N) in the size of the hash',
  flags: ['readonly'],
  keys: [keyAt(1, 'RO', 'access')],
  tips: ['nondeterministic_output_order'],
});

export const allFieldsCommands = [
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

function countLive(hash: Hash): number {
  return hash.hasExpired ? hash.livePositions().length : hash.size;
}

function hgetall(client: Client, request: Request): void {
  const hash = readAs(client, request, 1, HASH);
  if (hash === null) return;
  client.reply.mapHeader(countLive(hash));
  writeAll(client, hash, true, true);
}

function hkeys(client: Client, request: Request): void {
  const hash = readAs(client, request, 1, HASH);
  if (hash === null) return;
  client.reply.arrayHeader(countLive(hash));
  writeAll(client, hash, true, false);
}

function hvals(client: Client, request: Request): void {
  const hash = readAs(client, request, 1, HASH);
  if (hash === null) return;
  client.reply.arrayHeader(countLive(hash));
  writeAll(client, hash, false, true);
}

function writeAll({ reply }: Client, hash: Hash, withFields: boolean, withValues: boolean): void {
  const { hasExpired } = hash;
  for (hash.rewind(); hash.next();) {
    if (hasExpired && hash.isExpired) continue;
    if (withFields) reply.bulkBuffer(hash.bytes, hash.fieldStart, hash.fieldEnd);
    if (withValues) reply.bulkBuffer(hash.bytes, hash.valueStart, hash.valueEnd);
  }
}

function hrandfield(client: Client, request: Request): void {
  pickRandom(client, request, HASH, 'withvalues', writeField, liveCandidates);
}

/** Deletes expired fields. If some are left, it returns a random sample of the others that is enough for the picks. */
function liveCandidates(client: Client, hash: Hash, picks: number): number[] | null {
  if (!hash.hasExpired) return null;
  const entry = hash.value as Entry;
  if (readerMayExpire(entry)) expireEarliest(entry, MAX_EXPIRED_PER_CALL);
  if (hash.earliestMs > entry.expiredUpToMs) return null;
  const { random } = client.server.platform;
  const { size } = hash;
  const isLive = (position: number): boolean => {
    hash.seek(position);
    return !hash.isExpired;
  };
  for (let drawn = CANDIDATES_PER_PICK * (picks + 1); drawn * MIN_FIELDS_PER_DRAW < size; drawn *= 4) {
    hash.rewind();
    const sample = distinctPositions(random, size, drawn).filter(isLive);
    if (sample.length >= (CANDIDATES_PER_PICK / 2) * picks) return sample;
  }
  return hash.livePositions();
}

function hscan(client: Client, request: Request): void {
  const cursor = cursorAt(client, request, 2);
  const hash = Number.isNaN(cursor) ? null : readAs(client, request, 1, HASH);
  if (hash !== null) scanCollection(client, request, cursor, hash, 'novalues', matchesField, writeField);
}

function matchesField(hash: Hash, options: ScanOptions): boolean {
  return !hash.isExpired && isMatch(options, hash.bytes, hash.fieldStart, hash.fieldEnd);
}
