/** Commands that set, read and remove single fields of hashes. */
import { keyEvent } from '../../keyspace/key-events.js';
import { ByteRange } from '../../resp/byte-range.js';
import { integerIn, LONGEST_INTEGER } from '../../resp/number-bytes.js';
import { INT64_MAX, INT64_MIN, parseInt64 } from '../../resp/numbers.js';
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import type { Hash } from '../../value-types/hash/hash.js';
import { HASH } from '../../value-types/hash/type.js';
import { commandsWith } from '../declaration.js';
import {
  NOT_A_FLOAT,
  NOT_AN_INTEGER,
  WOULD_BE_INFINITE,
  WOULD_OVERFLOW,
  wrongArgumentCount,
} from '../error-texts.js';
import { sliceBytes } from '../../resp/short-bytes.js';
import { addLongDoubles, formatLongDouble, LONGEST_FLOAT, parseLongDouble } from '../long-double.js';
import { readAs, sizeOf, writeAs } from '../lookups.js';

const HSET = keyEvent('Hash', 'hset');
const HDEL = keyEvent('Hash', 'hdel');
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

/** The result of an increment. */
const sum = new ByteRange();

function findField(hash: Hash, request: Request, index: number): boolean {
  return hash.find(request.buffer, request.startOf(index), request.endOf(index));
}

/** Sets the field in an argument to the next argument. */
function setField(hash: Hash, request: Request, index: number): boolean {
  const { buffer } = request;
  const valueStart = request.startOf(index + 1);
  return hash.set(
    buffer,
    request.startOf(index),
    request.endOf(index),
    buffer,
    valueStart,
    request.endOf(index + 1),
  );
}

function hset(client: Client, request: Request): void {
  const created = setFields(client, request, 'hset');
  if (created !== null) client.reply.integer(created);
}

function hmset(client: Client, request: Request): void {
  if (setFields(client, request, 'hmset') !== null) client.reply.ok();
}

/** Returns the number of new fields; null after an error. */
function setFields(client: Client, request: Request, name: string): number | null {
  const { count } = request;
  if (count % 2 === 1) {
    client.reply.error(wrongArgumentCount(name));
    return null;
  }
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null) return null;
  let created = 0;
  for (let i = 2; i < count; i += 2) if (setField(hash, request, i)) created++;
  entry.changed(HSET, (count - 2) / 2);
  return created;
}

function hsetnx(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null) return;
  if (findField(hash, request, 2)) return client.reply.integer(0);
  setField(hash, request, 2);
  entry.changed(HSET);
  client.reply.integer(1);
}

function writeField({ reply }: Client, hash: Hash, request: Request, index: number): void {
  if (findField(hash, request, index)) reply.bulkBuffer(hash.bytes, hash.valueStart, hash.valueEnd);
  else reply.nullBulk();
}

function hget(client: Client, request: Request): void {
  const hash = readAs(client, request, 1, HASH);
  if (hash !== null) writeField(client, hash, request, 2);
}

function hmget(client: Client, request: Request): void {
  const hash = readAs(client, request, 1, HASH);
  if (hash === null) return;
  client.reply.arrayHeader(request.count - 2);
  for (let i = 2; i < request.count; i++) writeField(client, hash, request, i);
}

function hexists(client: Client, request: Request): void {
  const hash = readAs(client, request, 1, HASH);
  if (hash !== null) client.reply.integer(findField(hash, request, 2) ? 1 : 0);
}

function hstrlen(client: Client, request: Request): void {
  const hash = readAs(client, request, 1, HASH);
  if (hash !== null) client.reply.integer(findField(hash, request, 2) ? hash.valueEnd - hash.valueStart : 0);
}

function hdel(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null) return;
  let deleted = 0;
  for (let i = 2; i < request.count; i++)
    if (hash.remove(request.buffer, request.startOf(i), request.endOf(i))) deleted++;
  if (deleted > 0) entry.changed(HDEL, deleted);
  client.reply.integer(deleted);
}

function hincrby(client: Client, request: Request): void {
  const { reply } = client;
  const amount = request.safeInteger(3);
  if (Number.isNaN(amount) && request.int64(3) === null) return reply.error(NOT_AN_INTEGER);
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null) return;
  const exists = findField(hash, request, 2);
  const result = (exists ? integerIn(hash.bytes, hash.valueStart, hash.valueEnd) : 0) + amount;
  if (Number.isSafeInteger(result)) {
    sum.setInteger(result);
    reply.integer(result);
  } else {
    const current = exists ? parseInt64(textOfValue(hash, LONGEST_INTEGER)) : 0n;
    if (current === null) return reply.error('ERR hash value is not an integer');
    const wide = current + (request.int64(3) as bigint);
    if (wide > INT64_MAX || wide < INT64_MIN) return reply.error(WOULD_OVERFLOW);
    sum.setText(wide.toString());
    reply.bigInteger(wide);
  }
  hash.set(request.buffer, request.startOf(2), request.endOf(2), sum.bytes, sum.start, sum.end);
  entry.changed(HINCRBY);
}

/** Replicas receive the result, because their floating-point arithmetic may differ. */
function hincrbyfloat(client: Client, request: Request): void {
  const { reply } = client;
  const amount = parseLongDouble(request.text(3));
  if (amount === null) return reply.error(NOT_A_FLOAT);
  if (amount === 'infinite') return reply.error('ERR value is NaN or Infinity');
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null) return;
  const current = parseLongDouble(findField(hash, request, 2) ? textOfValue(hash, LONGEST_FLOAT) : '0');
  if (current === null) return reply.error('ERR hash value is not a float');
  const result = addLongDoubles(current, amount);
  if (result === 'infinite') return reply.error(WOULD_BE_INFINITE);
  const { bytes, start, end } = sum.setText(formatLongDouble(result));
  hash.set(request.buffer, request.startOf(2), request.endOf(2), bytes, start, end);
  entry.changed(HINCRBYFLOAT);
  reply.bulkBuffer(bytes, start, end);
  client.server.dispatcher.propagateAs(client, 4)?.text('HSET').copy(request, 1, 3).bytes(bytes, start, end);
}

/** The current value for parsing; empty, and thus no number, if it is too long. */
function textOfValue({ bytes, valueStart, valueEnd }: Hash, longest: number): string {
  return valueEnd - valueStart > longest ? '' : sliceBytes(bytes, valueStart, valueEnd - valueStart);
}
