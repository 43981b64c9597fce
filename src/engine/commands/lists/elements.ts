/** Commands about the elements at any position of a list. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import { INT64_MIN } from '../../../base/resp/numbers.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import { LIST } from '../../../data/value-types/list/type.js';
import { integerAt, integerFrom } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { INDEX_OUT_OF_RANGE, NO_SUCH_KEY, SYNTAX_ERROR } from '../error-texts.js';
import { readAs, sizeOf, writeAs } from '../typed-key-lookup.js';

const LSET = keyEvent('List', 'lset');
const LINSERT = keyEvent('List', 'linsert');
const LREM = keyEvent('List', 'lrem');
const LTRIM = keyEvent('List', 'ltrim');

const BY_INDEX = { group: 'list', complexity: 'O(log N) in the length of the list' };
const COMPARES = { complexity: 'O(N) in the elements compared' };
const reads = commandsWith({ ...BY_INDEX, flags: ['readonly'], keys: [keyAt(1, 'RO', 'access')] });
const writes = commandsWith({ ...BY_INDEX, flags: ['write', 'denyoom'], keys: [keyAt(1, 'RW', 'update')] });
const removes = commandsWith({
  ...BY_INDEX,
  ...COMPARES,
  flags: ['write'],
  keys: [keyAt(1, 'RW', 'delete')],
});

export const elementCommands = [
  reads('llen key@0', 2, '1.0.0', 'Tells the length of a list.', sizeOf(LIST), {
    complexity: 'O(1)',
    flags: ['readonly', 'fast'],
    keys: [keyAt(1, 'RO')],
  }),
  reads('lindex key@0 index:integer', 3, '1.0.0', 'Reads the element at an index.', lindex),
  reads('lrange key@0 start:integer stop:integer', 4, '1.0.0', 'Reads a range of elements.', lrange, {
    complexity: 'O(log N + M) in the length of the list and the elements returned',
  }),
  reads(
    'lpos key@0 element [RANK=rank:integer] [COUNT=num-matches:integer] [MAXLEN=len:integer]',
    -3,
    '6.0.6',
    'Finds the positions of elements that equal a value.',
    lpos,
    COMPARES,
  ),
  writes('lset key@0 index:integer element', 4, '1.0.0', 'Replaces the element at an index.', lset),
  writes('linsert key@0 where<BEFORE|AFTER> pivot element', 5, '2.2.0', 'Inserts an element.', linsert, {
    ...COMPARES,
    keys: [keyAt(1, 'RW', 'insert')],
  }),
  removes('lrem key@0 count:integer element', 4, '1.0.0', 'Removes elements that equal a value.', lrem),
  removes('ltrim key@0 start:integer stop:integer', 4, '1.0.0', 'Keeps only a range of elements.', ltrim, {
    complexity: 'O(N) in the elements removed',
  }),
];

/** A negative index counts from the tail. */
function fromHead(index: number, size: number): number {
  return index < 0 ? size + index : index;
}

/** The number of elements in the range of LRANGE or LTRIM, from the index of its first element. */
function countUpTo(first: number, stop: number, size: number): number {
  return Math.max(0, Math.min(fromHead(stop, size) + 1, size) - first);
}

function lindex(client: Client, request: Request): void {
  const { reply } = client;
  const list = readAs(client, request, 1, LIST);
  if (list === null) return;
  const { size } = list;
  const index = size === 0 ? 0 : fromHead(integerAt(client, request, 2), size);
  if (Number.isNaN(index)) return;
  if (index < 0 || index >= size) return reply.nullBulk();
  list.seek(index);
  reply.bulkBuffer(list.bytes, list.start, list.end);
}

function lrange(client: Client, request: Request): void {
  const { reply } = client;
  const start = integerAt(client, request, 2);
  const stop = Number.isNaN(start) ? NaN : integerAt(client, request, 3);
  const list = Number.isNaN(stop) ? null : readAs(client, request, 1, LIST);
  if (list === null) return;
  const first = Math.max(0, fromHead(start, list.size));
  const count = countUpTo(first, stop, list.size);
  reply.arrayHeader(count);
  if (count === 0) return;
  list.seek(first);
  list.writeTo(reply, count);
}

function lpos(client: Client, request: Request): void {
  const { reply } = client;
  let rank = 1;
  // Without COUNT the reply is one position and no array.
  let count = -1;
  let maxCompared = 0;
  for (let i = 3; i < request.count; i += 2) {
    if (i + 1 === request.count) return reply.error(SYNTAX_ERROR);
    if (request.isWord(i, 'rank')) rank = rankAt(client, request, i + 1);
    else if (request.isWord(i, 'count'))
      count = integerFrom(client, request, i + 1, 0, "ERR COUNT can't be negative");
    else if (request.isWord(i, 'maxlen'))
      maxCompared = integerFrom(client, request, i + 1, 0, "ERR MAXLEN can't be negative");
    else return reply.error(SYNTAX_ERROR);
    if (Number.isNaN(rank + count + maxCompared)) return;
  }
  const list = readAs(client, request, 1, LIST);
  if (list === null) return;
  const positions: number[] = [];
  const wanted = count === 0 ? list.size : Math.abs(count);
  let skipped = Math.abs(rank) - 1;
  let left = maxCompared === 0 ? list.size : Math.min(maxCompared, list.size);
  if (left > 0) list.seek(rank > 0 ? 0 : list.size - 1);
  const start = request.startOf(2);
  const end = request.endOf(2);
  for (; left > 0 && positions.length < wanted; left--) {
    if (list.equals(request.buffer, start, end) && skipped-- <= 0) positions.push(list.index);
    if (rank > 0) list.next();
    else list.previous();
  }
  if (count >= 0) reply.arrayHeader(positions.length);
  else if (positions.length === 0) reply.nullBulk();
  for (const position of positions) reply.integer(position);
}

/** A number whose sign is a direction; NaN after an error reply. The lowest 64-bit integer has no positive counterpart. */
function directedCountAt(client: Client, request: Request, index: number): number {
  const count = integerAt(client, request, index);
  if (!(count < Number.MIN_SAFE_INTEGER) || request.int64(index) !== INT64_MIN) return count;
  client.reply.error(
    'ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807',
  );
  return NaN;
}

/** NaN after an error reply. */
function rankAt(client: Client, request: Request, index: number): number {
  const rank = directedCountAt(client, request, index);
  if (rank !== 0) return rank;
  client.reply.error(
    "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
      'or use negative to start from the end of the list',
  );
  return NaN;
}

function lset(client: Client, request: Request): void {
  const { reply } = client;
  const entry = client.database.at(request, 1);
  const list = writeAs(client, entry, LIST);
  if (list === null) return;
  if (!entry.exists) return reply.error(NO_SUCH_KEY);
  const index = fromHead(integerAt(client, request, 2), list.size);
  if (Number.isNaN(index)) return;
  if (index < 0 || index >= list.size) return reply.error(INDEX_OUT_OF_RANGE);
  list.replace(index, request.buffer, request.startOf(3), request.endOf(3));
  reply.ok();
  entry.changed(LSET);
}

function linsert(client: Client, request: Request): void {
  const { reply } = client;
  const { buffer } = request;
  const isAfter = request.isWord(2, 'after');
  if (!isAfter && !request.isWord(2, 'before')) return reply.error(SYNTAX_ERROR);
  const entry = client.database.at(request, 1);
  const list = writeAs(client, entry, LIST);
  if (list === null) return;
  const pivotStart = request.startOf(3);
  const pivotEnd = request.endOf(3);
  for (list.rewind(); list.next();) {
    if (!list.equals(buffer, pivotStart, pivotEnd)) continue;
    list.insert(isAfter ? list.index + 1 : list.index, buffer, request.startOf(4), request.endOf(4));
    entry.changed(LINSERT);
    return reply.integer(list.size);
  }
  reply.integer(entry.exists ? -1 : 0);
}

function lrem(client: Client, request: Request): void {
  // The replication stream or the AOF of an older server may contain the minimum 64-bit integer.
  const count = client.isTrusted ? integerAt(client, request, 2) : directedCountAt(client, request, 2);
  if (Number.isNaN(count)) return;
  const entry = client.database.at(request, 1);
  const list = writeAs(client, entry, LIST);
  if (list === null) return;
  const limit = count === 0 ? list.size : Math.abs(count);
  const removed = list.removeEqual(count >= 0, limit, request.buffer, request.startOf(3), request.endOf(3));
  if (removed > 0) entry.changed(LREM, removed);
  client.reply.integer(removed);
}

function ltrim(client: Client, request: Request): void {
  const start = integerAt(client, request, 2);
  const stop = Number.isNaN(start) ? NaN : integerAt(client, request, 3);
  if (Number.isNaN(stop)) return;
  const entry = client.database.at(request, 1);
  const list = writeAs(client, entry, LIST);
  if (list === null) return;
  if (entry.exists) {
    const { size } = list;
    const first = Math.min(Math.max(0, fromHead(start, size)), size);
    const kept = countUpTo(first, stop, size);
    list.trim(first, size - first - kept);
    entry.changed(LTRIM, size - kept);
  }
  client.reply.ok();
}
