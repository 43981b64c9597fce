/** Commands that set, read and remove single fields of hashes. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import { NEVER } from '../../../data/keyspace/store/expiry-queue.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { integerIn, MAX_INTEGER_LENGTH } from '../../../base/resp/in-buffer-numbers.js';
import { INT64_MAX, INT64_MIN, parseInt64 } from '../../../base/resp/numbers.js';
import type { Request } from '../../../base/resp/request.js';
import { sliceBytes } from '../../../base/resp/bytes-to-string.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import { prefetchAhead } from '../../server/dispatch/prefetch.js';
import type { Hash } from '../../../data/value-types/hash/hash.js';
import { HASH } from '../../../data/value-types/hash/type.js';
import { commandsWith } from '../declaration.js';
import {
  NOT_A_FLOAT,
  NOT_AN_INTEGER,
  WOULD_BE_INFINITE,
  WOULD_OVERFLOW,
  wrongArgumentCount,
} from '../error-texts.js';
import { addFloats, floatKind } from '../long-double.js';
import { sizeOf, writeAs } from '../typed-key-lookup.js';
import {
  findField,
  HDEL,
  HSET,
  prepareFields,
  readFields,
  removeField,
  setField,
  writeValue,
} from './field-access.js';

const HINCRBY = keyEvent('Hash', 'hincrby');
const HINCRBYFLOAT = keyEvent('Hash', 'hincrbyfloat');

const ONE_FIELD = { group: 'hash', complexity: 'O(1)' };
const MANY = { complexity: 'O(N) in the fields given' };
const READS = { ...ONE_FIELD, flags: ['readonly', 'fast'] } as const;
const reads = commandsWith({ ...READS, keys: [keyAt(1, 'RO', 'access')] });
const inspects = commandsWith({ ...READS, keys: [keyAt(1, 'RO')] });
const WRITES = { ...ONE_FIELD, flags: ['write', 'denyoom', 'fast'] } as const;
const sets = commandsWith({ ...WRITES, ...MANY, keys: [keyAt(1, 'RW', 'update')] });
const adds = commandsWith({ ...WRITES, keys: [keyAt(1, 'RW', 'access', 'update')] });

export const fieldCommands = [
  sets('hset key@0 data{field value}...', -4, '2.0.0', 'Sets fields of a hash.', hset, {
    changes: ['4.0.0 several fields'],
  }),
  sets('hmset key@0 data{field value}...', -4, '2.0.0', 'Sets fields of a hash.', hmset, {
    deprecatedSince: '4.0.0',
    replacedBy: '`HSET` with multiple field-value pairs',
  }),
  adds('hsetnx key@0 field value', 4, '2.0.0', 'Sets a field of a hash if it does not exist.', hsetnx, {
    keys: [keyAt(1, 'RW', 'insert')],
  }),
  reads('hget key@0 field', 3, '2.0.0', 'Reads a field of a hash.', hget),
  reads('hmget key@0 field...', -3, '2.0.0', 'Reads several fields of a hash.', hmget, MANY),
  inspects('hlen key@0', 2, '2.0.0', 'Counts the fields of a hash.', sizeOf(HASH)),
  inspects('hexists key@0 field', 3, '2.0.0', 'Tells whether a hash has a field.', hexists),
  inspects('hstrlen key@0 field', 3, '3.2.0', 'Tells the length of the value of a field.', hstrlen),
  sets('hdel key@0 field...', -3, '2.0.0', 'Deletes fields of a hash.', hdel, {
    changes: ['2.4.0 several fields'],
    flags: ['write', 'fast'],
    keys: [keyAt(1, 'RW', 'delete')],
  }),
  adds('hincrby key@0 field increment:integer', 4, '2.0.0', 'Adds to an integer in a field.', hincrby),
  adds('hincrbyfloat key@0 field increment:double', 4, '2.6.0', 'Adds to a float in a field.', hincrbyfloat),
];

/** The operands and the result of an increment. */
const current = new ByteRange();
const amount = new ByteRange();
const sum = new ByteRange();

function hset(client: Client, request: Request): void {
  const created = setFields(client, request, 'hset');
  if (created !== null) client.reply.integer(created);
}

function hmset(client: Client, request: Request): void {
  if (setFields(client, request, 'hmset') !== null) client.reply.ok();
}

/** Returns the number of new fields; null after an error reply. */
function setFields(client: Client, request: Request, name: string): number | null {
  const { count } = request;
  if (count % 2 === 1) {
    client.reply.error(wrongArgumentCount(name));
    return null;
  }
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null) return null;
  // A packed element has a byte for its length.
  if (!entry.exists)
    entry.expectBytes(request.argumentBytes - request.lengthOf(0) - request.lengthOf(1) + count - 2);
  let created = 0;
  for (let i = 2; i < count; i += 2) {
    if (setField(hash, request, i)) created++;
    else if (hash.hasTimes) hash.setExpiry(NEVER);
  }
  entry.trim();
  entry.changed(HSET, (count - 2) / 2);
  return created;
}

function hsetnx(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null) return;
  prepareFields(entry, hash, request, 2);
  if (findField(hash, request, 2)) return client.reply.integer(0);
  setField(hash, request, 2);
  entry.changed(HSET);
  client.reply.integer(1);
}

function hget(client: Client, request: Request): void {
  const hash = readFields(client, request);
  if (hash !== null) writeValue(client, hash, request, 2);
}

function hmget(client: Client, request: Request): void {
  const hash = readFields(client, request);
  if (hash === null) return;
  client.reply.arrayHeader(request.count - 2);
  for (let i = 2; i < request.count; i++) {
    prefetchAhead(hash.dictionary, request, i);
    writeValue(client, hash, request, i);
  }
}

function hexists(client: Client, request: Request): void {
  const hash = readFields(client, request);
  if (hash !== null) client.reply.integer(findField(hash, request, 2) ? 1 : 0);
}

function hstrlen(client: Client, request: Request): void {
  const hash = readFields(client, request);
  if (hash !== null) client.reply.integer(findField(hash, request, 2) ? hash.valueEnd - hash.valueStart : 0);
}

function hdel(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null) return;
  let deleted = 0;
  const { dictionary } = hash;
  dictionary?.beginRemoval();
  for (let i = 2; i < request.count; i++) {
    prefetchAhead(dictionary, request, i);
    if (removeField(hash, request, i)) deleted++;
  }
  dictionary?.endRemoval();
  if (deleted > 0) entry.changed(HDEL, deleted);
  client.reply.integer(deleted);
}

function hincrby(client: Client, request: Request): void {
  const { reply } = client;
  const step = request.safeInteger(3);
  if (Number.isNaN(step) && request.int64(3) === null) return reply.error(NOT_AN_INTEGER);
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null) return;
  prepareFields(entry, hash, request, 2);
  const exists = findField(hash, request, 2);
  const result = (exists ? integerIn(hash.bytes, hash.valueStart, hash.valueEnd) : 0) + step;
  if (Number.isSafeInteger(result)) {
    sum.setInteger(result);
    reply.integer(result);
  } else {
    // Reading one character more than the longest integer is enough to show that the text is not an integer.
    const length = Math.min(hash.valueEnd - hash.valueStart, MAX_INTEGER_LENGTH + 1);
    const old = exists ? parseInt64(sliceBytes(hash.bytes, hash.valueStart, length)) : 0n;
    if (old === null) return reply.error('ERR hash value is not an integer');
    const wide = old + (request.int64(3) as bigint);
    if (wide > INT64_MAX || wide < INT64_MIN) return reply.error(WOULD_OVERFLOW);
    sum.setText(wide.toString());
    reply.bigInteger(wide);
  }
  storeSum(hash, request, exists);
  entry.changed(HINCRBY);
}

/** Replicas receive the result, because their floating-point arithmetic may differ. */
function hincrbyfloat(client: Client, request: Request): void {
  const { reply } = client;
  const kind = floatKind(amount.set(request.buffer, request.startOf(3), request.endOf(3)));
  if (kind !== 'finite')
    return reply.error(kind === 'invalid' ? NOT_A_FLOAT : 'ERR value is NaN or Infinity');
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null) return;
  prepareFields(entry, hash, request, 2);
  const exists = findField(hash, request, 2);
  const expires = exists && hash.expiresAtMs !== NEVER;
  if (exists) current.set(hash.bytes, hash.valueStart, hash.valueEnd);
  const result = addFloats(exists ? current : current.setInteger(0), amount, sum);
  if (result !== 'finite')
    return reply.error(result === 'invalid' ? 'ERR hash value is not a float' : WOULD_BE_INFINITE);
  storeSum(hash, request, exists);
  entry.changed(HINCRBYFLOAT);
  reply.bulkBuffer(sum.bytes, sum.start, sum.end);
  const writer = client.server.dispatcher.propagateAs(client, expires ? 7 : 4);
  if (expires) writer?.text('HSETEX').copy(request, 1).text('KEEPTTL').text('FIELDS').integer(1);
  else writer?.text('HSET').copy(request, 1);
  writer?.copy(request, 2).bytes(sum.bytes, sum.start, sum.end);
}

/** @param exists the field is the current one */
function storeSum(hash: Hash, request: Request, exists: boolean): void {
  if (exists && hash.overwrite(sum.bytes, sum.start, sum.end)) return;
  hash.set(request.buffer, request.startOf(2), request.endOf(2), sum.bytes, sum.start, sum.end);
}
