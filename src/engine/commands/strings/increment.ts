/** INCR and its relatives. They compute with numbers while these are safe integers, otherwise with bigints. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { copyBytes } from '../../../base/resp/buffer-operations.js';
import { INT64_MAX, INT64_MIN } from '../../../base/resp/numbers.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import {
  int64Of,
  safeIntegerOf,
  setInteger,
  setText,
  StringVariant,
  writeString,
} from '../../../data/value-types/string/string.js';
import { commandsWith } from '../declaration.js';
import { NOT_A_FLOAT, NOT_AN_INTEGER, WOULD_BE_INFINITE, WOULD_OVERFLOW } from '../error-texts.js';
import { addFloats } from '../long-double.js';
import { replaceAsString } from '../typed-key-lookup.js';

export const INCRBY = keyEvent('String', 'incrby');
export const INCRBYFLOAT = keyEvent('String', 'incrbyfloat');

export const adds = commandsWith({
  group: 'string',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [keyAt(1, 'RW', 'access', 'update')],
});

export const incrementCommands = [
  adds('incr key@0', 2, '1.0.0', 'Adds one to an integer.', (client, request) => add(client, request, 1)),
  adds('decr key@0', 2, '1.0.0', 'Subtracts one from an integer.', (client, request) =>
    add(client, request, -1),
  ),
  adds('incrby key@0 increment:integer', 3, '1.0.0', 'Adds to an integer.', incrby),
  adds('decrby key@0 decrement:integer', 3, '1.0.0', 'Subtracts from an integer.', decrby),
  adds('incrbyfloat key@0 increment:double', 3, '2.6.0', 'Adds to a floating-point number.', incrbyfloat),
];

/** The operands and the result of INCRBYFLOAT. */
const current = new ByteRange();
const step = new ByteRange();
const result = new ByteRange();

function incrby(client: Client, request: Request): void {
  const amount = request.safeInteger(2);
  add(client, request, Number.isNaN(amount) ? request.int64(2) : amount);
}

function decrby(client: Client, request: Request): void {
  const amount = request.safeInteger(2);
  if (!Number.isNaN(amount)) return add(client, request, 0 - amount);
  const wide = request.int64(2);
  if (wide === INT64_MIN) client.reply.error('ERR decrement would overflow');
  else add(client, request, wide === null ? null : -wide);
}

/** @param amount null if the argument is no integer */
function add(client: Client, request: Request, amount: number | bigint | null): void {
  const { reply } = client;
  if (amount === null) return reply.error(NOT_AN_INTEGER);
  const entry = client.database.at(request, 1);
  if (!replaceAsString(client, entry)) return;
  const sum = typeof amount === 'number' ? (entry.exists ? safeIntegerOf(entry) : 0) + amount : NaN;
  if (Number.isSafeInteger(sum)) {
    setInteger(entry, sum);
    reply.integer(sum);
  } else {
    const old = entry.exists ? int64Of(entry) : 0n;
    if (old === null) return reply.error(NOT_AN_INTEGER);
    const wide = old + BigInt(amount);
    if (wide > INT64_MAX || wide < INT64_MIN) return reply.error(WOULD_OVERFLOW);
    setText(entry, wide.toString());
    reply.bigInteger(wide);
  }
  entry.changed(INCRBY);
}

/** Replicas receive the result, because their floating-point arithmetic may differ. */
function incrbyfloat(client: Client, request: Request): void {
  const { reply } = client;
  const entry = client.database.at(request, 1);
  if (!replaceAsString(client, entry)) return;
  if (entry.exists) current.set(entry.bytes, entry.start, entry.end);
  step.set(request.buffer, request.startOf(2), request.endOf(2));
  const kind = addFloats(entry.exists ? current : current.setInteger(0), step, result);
  if (kind !== 'finite') return reply.error(kind === 'invalid' ? NOT_A_FLOAT : WOULD_BE_INFINITE);
  entry.reset(TypeCode.String, StringVariant.Text, result.length, 0);
  copyBytes(result.bytes, result.start, entry.bytes, entry.start, result.length);
  entry.changed(INCRBYFLOAT);
  writeString(reply, entry);
  const writer = client.server.dispatcher.propagateAs(client, 4);
  writer?.text('SET').copy(request, 1).bytes(entry.bytes, entry.start, entry.end).text('KEEPTTL');
}
