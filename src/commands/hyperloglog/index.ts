/** The HyperLogLog commands. A HyperLogLog is a string, and its registers are read and changed where they lie. */
import type { Entry } from '../../keyspace/entry.js';
import { keyEvent } from '../../keyspace/key-events.js';
import { DetachedValue, TypeCode, type Value } from '../../keyspace/value.js';
import { allocateBytes, copyBytes, scratchBytesOf } from '../../resp/byte-ranges.js';
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keyRange } from '../../server/dispatch/command.js';
import { padTo } from '../../value-types/string/string.js';
import { STRING } from '../../value-types/string/type.js';
import { commandsWith } from '../declaration.js';
import { asType, writeAs } from '../lookups.js';
import { histogramOf, mergeDense, raiseDense, registerAt } from './dense.js';
import { estimate } from './estimate.js';
import { hashElement } from './hash.js';
import {
  cacheCardinality,
  cachedCardinality,
  DENSE_BYTES,
  Encoding,
  HEADER_BYTES,
  INDEX_BITS,
  isHyperLogLog,
  isSparse,
  isStale,
  markStale,
  REGISTERS,
  setEncoding,
} from './header.js';
import { describeRuns, mergeSparse, Raise, raiseSparse, setEmpty, setSparse } from './sparse.js';

const PFADD = keyEvent('String', 'pfadd');
const CORRUPTED = 'INVALIDOBJ Corrupted HLL object detected';
const SELF_TEST_ELEMENTS = 20_000;

const declare = commandsWith({ group: 'hyperloglog', complexity: 'N/A', flags: ['write', 'denyoom'] });

export const hyperLogLogCommands = [
  declare('pfadd key@0 [element...]', -2, '2.8.9', 'Adds elements to a HyperLogLog.', pfadd, {
    complexity: 'O(1) per element',
    flags: ['write', 'denyoom', 'fast'],
    keys: [keyAt(1, 'RW', 'insert')],
  }),
  declare('pfcount key@0...', -2, '2.8.9', 'Estimates how many different elements were added.', pfcount, {
    complexity: 'O(1) for one key, O(N) in the keys given',
    flags: ['readonly', 'may_replicate'],
    keys: [keyRange(1, -1, 1, 'RW', 'access')],
  }),
  declare('pfmerge destkey@0 [sourcekey@1...]', -2, '2.8.9', 'Merges HyperLogLogs into one.', pfmerge, {
    complexity: 'O(N) in the keys given',
    keys: [keyAt(1, 'RW', 'access', 'insert'), keyRange(2, -1, 1, 'RO', 'access')],
  }),
  declare('pfdebug subcommand key@0', 3, '2.8.9', 'Shows or changes the inside of a HyperLogLog.', pfdebug, {
    flags: ['write', 'denyoom', 'admin'],
    keys: [keyAt(2, 'RW', 'access')],
  }),
  declare('pfselftest', 1, '2.8.9', 'Checks the implementation of HyperLogLogs.', pfselftest, {
    flags: ['admin'],
  }),
];

/** The dense registers of the values that the running command has read. */
const union = allocateBytes(DENSE_BYTES);

/** Whether a key is missing or has a HyperLogLog. Otherwise the client gets an error. */
function isUsable(client: Client, entry: Entry): boolean {
  if (asType(client, entry, STRING) === null) return false;
  if (!entry.exists || isHyperLogLog(entry)) return true;
  client.reply.error('WRONGTYPE Key is not a valid HyperLogLog string value.');
  return false;
}

/** Prepares a usable key for a change in place. A missing key gets an empty HyperLogLog. */
function prepare(client: Client, entry: Entry): void {
  writeAs(client, entry, STRING);
  if (!entry.exists) setEmpty(entry);
  padTo(entry, 0);
}

/** Adds a value to {@link union}. Returns false if it is corrupt. */
function unite(value: Value, isFirst: boolean): boolean {
  if (isSparse(value)) return mergeSparse(isFirst ? union.fill(0) : union, value);
  if (isFirst) copyBytes(value.bytes, value.start + HEADER_BYTES, union, 0, DENSE_BYTES);
  else mergeDense(union, 0, value.bytes, value.start + HEADER_BYTES);
  return true;
}

/** Makes the union of all keys. Returns the dense encoding if one of them has it; null after an error. */
function uniteKeys(client: Client, request: Request): Encoding | null {
  const { database } = client;
  let encoding = Encoding.Sparse;
  let isFirst = true;
  for (let i = 1; i < request.count; i++) {
    database.keyspace.reuseEntries();
    const entry = database.at(request, i).forRead();
    if (!isUsable(client, entry)) return null;
    if (!entry.exists) continue;
    if (!unite(entry, isFirst)) {
      client.reply.error(CORRUPTED);
      return null;
    }
    isFirst = false;
    if (!isSparse(entry)) encoding = Encoding.Dense;
  }
  if (isFirst) union.fill(0);
  return encoding;
}

function storeDenseUnion(value: Value): void {
  const at = setEncoding(value, Encoding.Dense, DENSE_BYTES);
  copyBytes(union, 0, value.bytes, at, DENSE_BYTES);
}

function add(value: Value, hash: number, mostSparseBytes: number): Raise {
  const index = hash & (REGISTERS - 1);
  if (isSparse(value)) {
    const result = raiseSparse(value, index, hash >> INDEX_BITS, mostSparseBytes);
    if (result !== Raise.NeedsDense) return result;
    if (!unite(value, true)) return Raise.Corrupt;
    storeDenseUnion(value);
  }
  return raiseDense(value.bytes, value.start + HEADER_BYTES, index, hash >> INDEX_BITS)
    ? Raise.Raised
    : Raise.Unchanged;
}

function pfadd(client: Client, request: Request): void {
  const entry = client.database.at(request, 1).forPeek();
  if (!isUsable(client, entry)) return;
  let changes = entry.exists ? 0 : 1;
  prepare(client, entry);
  const mostSparseBytes = client.server.config.values['hll-sparse-max-bytes'];
  let result = Raise.Unchanged;
  for (let i = 2; i < request.count && result !== Raise.Corrupt; i++) {
    result = add(entry, hashElement(request.buffer, request.startOf(i), request.endOf(i)), mostSparseBytes);
    if (result === Raise.Raised) changes++;
  }
  if (changes > 0) {
    markStale(entry);
    entry.changed(PFADD, changes);
  }
  if (result === Raise.Corrupt) client.reply.error(CORRUPTED);
  else client.reply.integer(changes > 0 ? 1 : 0);
}

function pfcount(client: Client, request: Request): void {
  if (request.count > 2) {
    if (uniteKeys(client, request) !== null) writeCardinality(client, estimate(histogramOf(union, 0)));
    return;
  }
  const entry = client.database.at(request, 1).forRead();
  if (!isUsable(client, entry)) return;
  if (!entry.exists) return client.reply.integer(0);
  if (isStale(entry)) {
    if (!unite(entry, true)) return client.reply.error(CORRUPTED);
    // The cache is a part of the value, so the replicas receive this command.
    prepare(client, entry);
    cacheCardinality(entry, estimate(histogramOf(union, 0)));
    entry.keyspace.dirty++;
    entry.touch();
  }
  writeCardinality(client, cachedCardinality(entry));
}

function writeCardinality({ reply }: Client, cardinality: number): void {
  if (Number.isSafeInteger(cardinality)) reply.integer(cardinality);
  else reply.bigInteger(BigInt(cardinality) - (cardinality === 2 ** 63 ? 1n : 0n));
}

function pfmerge(client: Client, request: Request): void {
  const encoding = uniteKeys(client, request);
  if (encoding === null) return;
  const entry = client.database.at(request, 1);
  prepare(client, entry);
  // As in Redis, a value that does not grow stays sparse.
  const mostBytes = Math.max(client.server.config.values['hll-sparse-max-bytes'], entry.length);
  if (encoding === Encoding.Dense || !setSparse(entry, union, mostBytes)) storeDenseUnion(entry);
  markStale(entry);
  entry.changed(PFADD);
  client.reply.ok();
}

function pfdebug(client: Client, request: Request): void {
  const { reply } = client;
  const entry = client.database.at(request, 2).forPeek();
  if (!entry.exists) return reply.error('ERR The specified key does not exist');
  if (!isUsable(client, entry)) return;
  prepare(client, entry);
  const wasSparse = isSparse(entry);
  if (request.isWord(1, 'encoding')) return reply.simple(wasSparse ? 'sparse' : 'dense');
  if (!['decode', 'getreg', 'todense'].some((word) => request.isWord(1, word)))
    return reply.error(`ERR Unknown PFDEBUG subcommand '${request.text(1)}'`);
  if (!unite(entry, true)) return reply.error(CORRUPTED);
  if (request.isWord(1, 'decode'))
    return wasSparse ? reply.bulk(describeRuns(entry)) : reply.error('ERR HLL encoding is not sparse');
  if (wasSparse) {
    storeDenseUnion(entry);
    entry.keyspace.dirty++;
    entry.touch();
  }
  if (request.isWord(1, 'todense')) return reply.integer(wasSparse ? 1 : 0);
  reply.arrayHeader(REGISTERS);
  for (let i = 0; i < REGISTERS; i++) reply.integer(registerAt(union, 0, i));
}

/** Checks that both encodings keep the same registers, and that the estimate is within six standard errors. */
function pfselftest({ reply, server, database }: Client): void {
  const prefix = server.platform.random.hex(16);
  const value = new DetachedValue(TypeCode.String, database.keyspace.limits);
  const dense = allocateBytes(DENSE_BYTES).fill(0);
  setEmpty(value);
  for (let i = 0; i < SELF_TEST_ELEMENTS; i++) {
    const element = `${prefix}${i}`;
    const hash = hashElement(scratchBytesOf(element), 0, element.length);
    add(value, hash, server.config.values['hll-sparse-max-bytes']);
    raiseDense(dense, 0, hash & (REGISTERS - 1), hash >> INDEX_BITS);
  }
  const error = Math.abs(estimate(histogramOf(dense, 0)) / SELF_TEST_ELEMENTS - 1);
  if (!unite(value, true) || !union.equals(dense)) reply.error('TESTFAILED dense/sparse disagree');
  else if (error > (6 * 1.04) / Math.sqrt(REGISTERS)) reply.error('TESTFAILED Too big error.');
  else reply.ok();
}
