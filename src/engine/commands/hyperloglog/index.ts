/** The HyperLogLog commands. A HyperLogLog is a string, and its registers are read and changed in place. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { keyEvent } from '../../../data/keyspace/key-events.js';
import { DetachedValue, TypeCode, type Value } from '../../../data/keyspace/value.js';
import { allocateBytes, scratchBytesOf } from '../../../base/resp/buffer-operations.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keyRange } from '../../server/dispatch/command.js';
import { padTo } from '../../../data/value-types/string/string.js';
import { STRING } from '../../../data/value-types/string/type.js';
import { commandsWith } from '../declaration.js';
import { asType } from '../typed-key-lookup.js';
import { mayGrow } from '../memory-check.js';
import { raiseDense, registerAt } from './dense.js';
import { hashElement } from './hash.js';
import {
  cacheCardinality,
  cachedCardinality,
  DENSE_BYTES,
  HEADER_BYTES,
  INDEX_BITS,
  isHyperLogLog,
  isSparse,
  isStale,
  markStale,
  REGISTERS,
} from './header.js';
import { describeRuns, Raise, raiseSparse, setEmpty, setSparse } from './sparse.js';
import { Union } from './union.js';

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

/** The union of the values that the running command has read. */
const union = new Union();

/** Whether a key is missing or has a HyperLogLog. Otherwise the client gets an error. */
function isUsable(client: Client, entry: Entry): boolean {
  if (asType(client, entry, STRING) === null) return false;
  if (!entry.exists || isHyperLogLog(entry)) return true;
  client.reply.error('WRONGTYPE Key is not a valid HyperLogLog string value.');
  return false;
}

/** Prepares a usable key for a change in place. A missing key gets an empty HyperLogLog. Returns false after an error reply. */
function prepare(client: Client, entry: Entry): boolean {
  if (!mayGrow(client, entry.forWrite(), 0)) return false;
  if (!entry.exists) setEmpty(entry);
  padTo(entry, 0);
  return true;
}

/** Returns false after an error reply. */
function uniteKeys(client: Client, request: Request): boolean {
  const { database } = client;
  union.clear();
  for (let i = 1; i < request.count; i++) {
    database.keyspace.reuseEntries();
    const entry = database.at(request, i).forRead();
    if (!isUsable(client, entry)) return false;
    if (!entry.exists || union.add(entry)) continue;
    client.reply.error(CORRUPTED);
    return false;
  }
  return true;
}

function add(value: Value, hash: number, maxSparseBytes: number): Raise {
  const index = hash & (REGISTERS - 1);
  const wanted = hash >> INDEX_BITS;
  if (isSparse(value)) {
    const result = raiseSparse(value, index, wanted, maxSparseBytes);
    if (result !== Raise.NeedsDense) return result;
    if (!union.clear().add(value)) return Raise.Corrupt;
    union.storeDense(value);
  }
  return raiseDense(value.bytes, value.start + HEADER_BYTES, index, wanted) < wanted
    ? Raise.Raised
    : Raise.Unchanged;
}

function pfadd(client: Client, request: Request): void {
  const entry = client.database.at(request, 1).forPeek();
  if (!isUsable(client, entry)) return;
  let changes = entry.exists ? 0 : 1;
  if (!prepare(client, entry)) return;
  const maxSparseBytes = client.server.config.values['hll-sparse-max-bytes'];
  let result = Raise.Unchanged;
  for (let i = 2; i < request.count && result !== Raise.Corrupt; i++) {
    result = add(entry, hashElement(request.buffer, request.startOf(i), request.endOf(i)), maxSparseBytes);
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
    if (uniteKeys(client, request)) writeCardinality(client, union.estimate());
    return;
  }
  const entry = client.database.at(request, 1).forRead();
  if (!isUsable(client, entry)) return;
  if (!entry.exists) return client.reply.integer(0);
  if (isStale(entry)) {
    if (!union.clear().add(entry)) return client.reply.error(CORRUPTED);
    // The cached cardinality is part of the value, so the replicas receive this command.
    if (!prepare(client, entry)) return;
    cacheCardinality(entry, union.estimate());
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
  if (!uniteKeys(client, request)) return;
  const entry = client.database.at(request, 1);
  if (!prepare(client, entry)) return;
  // As in Redis, a value that does not grow stays sparse.
  const maxBytes = Math.max(client.server.config.values['hll-sparse-max-bytes'], entry.length);
  if (union.hasDense || !setSparse(entry, union, maxBytes)) union.storeDense(entry);
  markStale(entry);
  entry.changed(PFADD);
  client.reply.ok();
}

function pfdebug(client: Client, request: Request): void {
  const { reply } = client;
  const entry = client.database.at(request, 2).forPeek();
  if (!entry.exists) return reply.error('ERR The specified key does not exist');
  if (!isUsable(client, entry)) return;
  if (!prepare(client, entry)) return;
  const wasSparse = isSparse(entry);
  if (request.isWord(1, 'encoding')) return reply.simple(wasSparse ? 'sparse' : 'dense');
  if (!['decode', 'getreg', 'todense'].some((word) => request.isWord(1, word)))
    return reply.error(`ERR Unknown PFDEBUG subcommand '${request.text(1)}'`);
  if (!union.clear().add(entry)) return reply.error(CORRUPTED);
  if (request.isWord(1, 'decode'))
    return wasSparse ? reply.bulk(describeRuns(entry)) : reply.error('ERR HLL encoding is not sparse');
  if (wasSparse) {
    union.storeDense(entry);
    entry.keyspace.dirty++;
    entry.touch();
  }
  if (request.isWord(1, 'todense')) return reply.integer(wasSparse ? 1 : 0);
  reply.arrayHeader(REGISTERS);
  for (let i = 0; i < REGISTERS; i++) reply.integer(registerAt(union.registers, 0, i));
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
  const agrees = union.clear().add(value) && union.registers.equals(dense);
  const error = Math.abs(union.estimate() / SELF_TEST_ELEMENTS - 1);
  value.free();
  if (!agrees) reply.error('TESTFAILED dense/sparse disagree');
  else if (error > (6 * 1.04) / Math.sqrt(REGISTERS)) reply.error('TESTFAILED Too big error.');
  else reply.ok();
}
