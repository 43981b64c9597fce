/** BITFIELD: integers of up to 64 bits at any offset of a string. One pass checks the arguments, and a second one executes them. */
import type { Value } from '../../../data/keyspace/value.js';
import { integerIn } from '../../../base/resp/in-buffer-numbers.js';
import type { ReplySink } from '../../../base/resp/reply-sink.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type KeySpecFlag } from '../../server/dispatch/command.js';
import { padTo } from '../../../data/value-types/string/string.js';
import { STRING } from '../../../data/value-types/string/type.js';
import { integerAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { asType } from '../typed-key-lookup.js';
import { mayGrow } from '../memory-check.js';
import { bitOffsetAt, byteOf, readBits, SETBIT, writeBits } from './offsets.js';

const declare = commandsWith({
  group: 'bitmap',
  complexity: 'O(1) per operation',
  flags: ['readonly', 'fast'],
  keys: [keyAt(1, 'RO', 'access')],
});
const FIELD = 'encoding offset:integer';

export const bitFieldCommands = [
  declare(
    `bitfield key@0 [operation<GET=get-block{${FIELD}}|write{[OVERFLOW=overflow-block<WRAP|SAT|FAIL>] write-operation<SET=set-block{${FIELD} value:integer}|INCRBY=incrby-block{${FIELD} increment:integer}>}>...]`,
    -2,
    '3.2.0',
    'Reads and changes integers of any width.',
    (client, request) => bitfield(client, request, false),
    { flags: ['write', 'denyoom'], keys: [keyAt(1, 'RW', 'access', 'update', 'variable_flags')], keyFlags },
  ),
  declare(
    `bitfield_ro key@0 [GET...=get-block{${FIELD}}]`,
    -2,
    '6.0.0',
    'Reads integers of any width.',
    (client, request) => bitfield(client, request, true),
  ),
];

type Overflow = 'wrap' | 'sat' | 'fail';

/** Wider fields, and operands beyond {@link MAX_NARROW_OPERAND}, are computed with bigints. */
const MAX_NARROW_BITS = 32;
const MAX_NARROW_OPERAND = 2 ** 52;

/** The operation that is being executed. */
const operation = { isSigned: false, bits: 0, offset: 0, isSet: false, overflow: 'wrap' as Overflow };

/** A BITFIELD that has only GET operations does not change its key. */
function keyFlags(request: Request): readonly KeySpecFlag[] {
  for (let i = 2; i < request.count; i += argumentsOf(request, i))
    if (!request.isWord(i, 'get') && !request.isWord(i, 'overflow')) return ['RW', 'access', 'update'];
  return ['RO', 'access'];
}

/** The number of arguments of the operation at an index, with its name; NaN if there is no such operation. */
function argumentsOf(request: Request, index: number): number {
  if (request.isWord(index, 'get')) return 3;
  if (request.isWord(index, 'set') || request.isWord(index, 'incrby')) return 4;
  return request.isWord(index, 'overflow') ? 2 : NaN;
}

/** Reads the operation at an index into {@link operation}. Returns its number of arguments; NaN after an error reply. */
function parse(client: Client, request: Request, index: number): number {
  const count = argumentsOf(request, index);
  if (!(index + count <= request.count)) return refuse(client, SYNTAX_ERROR);
  const next = index + 1;
  if (count === 2) {
    operation.overflow = request.isWord(next, 'sat') ? 'sat' : request.isWord(next, 'fail') ? 'fail' : 'wrap';
    return request.isWord(next, operation.overflow)
      ? count
      : refuse(client, 'ERR Invalid OVERFLOW type specified');
  }
  const isSigned = request.startsWith(next, 'i');
  const isTyped = isSigned || request.startsWith(next, 'u');
  const bits = isTyped ? integerIn(request.buffer, request.startOf(next) + 1, request.endOf(next)) : NaN;
  if (!(bits >= 1 && bits <= (isSigned ? 64 : 63)))
    return refuse(
      client,
      'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.',
    );
  operation.isSigned = isSigned;
  operation.bits = bits;
  operation.isSet = request.isWord(index, 'set');
  operation.offset = bitOffsetAt(client, request, index + 2, bits);
  if (Number.isNaN(operation.offset)) return NaN;
  return count === 4 && Number.isNaN(integerAt(client, request, index + 3)) ? NaN : count;
}

function refuse(client: Client, error: string): number {
  client.reply.error(error);
  return NaN;
}

function bitfield(client: Client, request: Request, isReadOnly: boolean): void {
  const { reply } = client;
  let replies = 0;
  let neededBytes = 0;
  for (let i = 2, count = 0; i < request.count; i += count) {
    count = parse(client, request, i);
    if (Number.isNaN(count)) return;
    if (count > 2) replies++;
    if (count === 4) neededBytes = Math.max(neededBytes, byteOf(operation.offset + operation.bits - 1) + 1);
  }
  if (isReadOnly && neededBytes > 0) return reply.error('ERR BITFIELD_RO only supports the GET subcommand');
  const entry = client.database.at(request, 1);
  if (asType(client, neededBytes > 0 ? entry.forWrite() : entry.forRead(), STRING) === null) return;
  if (neededBytes > 0 && !mayGrow(client, entry, neededBytes)) return;
  const grows = neededBytes > entry.length;
  if (neededBytes > 0) padTo(entry, neededBytes);
  reply.arrayHeader(replies);
  operation.overflow = 'wrap';
  let changes = 0;
  for (let i = 2, count = 0; i < request.count; i += count) {
    count = parse(client, request, i);
    if (count === 2) continue;
    const isNarrow = operation.bits <= MAX_NARROW_BITS;
    if (count === 3) {
      if (isNarrow) reply.integer(readNarrow(entry));
      else reply.bigInteger(readWide(entry));
      continue;
    }
    const operand = request.safeInteger(i + 3);
    const isChanged =
      isNarrow && Math.abs(operand) <= MAX_NARROW_OPERAND
        ? changeNarrow(reply, entry, operand)
        : changeWide(reply, entry, request.int64(i + 3) as bigint);
    if (isChanged || grows) changes++;
  }
  if (changes > 0) entry.changed(SETBIT, changes);
}

/** The lowest bits of a number as the value of a narrow field. */
function wrapNarrow(integer: number): number {
  const unused = 32 - operation.bits;
  return operation.isSigned ? (integer << unused) >> unused : (integer << unused) >>> unused;
}

function readNarrow(value: Value): number {
  return wrapNarrow(readBits(value, operation.offset, operation.bits));
}

/** Executes SET or INCRBY and replies. Returns true if the field has changed. */
function changeNarrow(reply: ReplySink, value: Value, operand: number): boolean {
  const { isSigned, bits, isSet, overflow } = operation;
  const before = readNarrow(value);
  const exact = isSet ? operand : before + operand;
  let after = wrapNarrow(exact);
  if (after !== exact && overflow === 'fail') {
    reply.nullBulk();
    return false;
  }
  if (after !== exact && overflow === 'sat') {
    const lowest = isSigned ? -1 << (bits - 1) : 0;
    after = isBelow(exact < 0) ? lowest : wrapNarrow(lowest - 1);
  }
  writeBits(value, operation.offset, bits, after);
  reply.integer(isSet ? before : after);
  return before !== after;
}

/** Whether a result that does not fit lies below the range. SET reads the operand for an unsigned field as unsigned. */
function isBelow(isNegative: boolean): boolean {
  return isNegative && (operation.isSigned || !operation.isSet);
}

function wrapWide(integer: bigint): bigint {
  return operation.isSigned
    ? BigInt.asIntN(operation.bits, integer)
    : BigInt.asUintN(operation.bits, integer);
}

function readWide(value: Value): bigint {
  const { offset, bits } = operation;
  const highBits = Math.max(0, bits - 32);
  const low = readBits(value, offset + highBits, bits - highBits);
  return wrapWide((BigInt(readBits(value, offset, highBits)) << 32n) | BigInt(low));
}

function changeWide(reply: ReplySink, value: Value, operand: bigint): boolean {
  const { isSigned, bits, offset, isSet, overflow } = operation;
  const before = readWide(value);
  const exact = isSet ? operand : before + operand;
  let after = wrapWide(exact);
  if (after !== exact && overflow === 'fail') {
    reply.nullBulk();
    return false;
  }
  if (after !== exact && overflow === 'sat') {
    const lowest = isSigned ? -1n << BigInt(bits - 1) : 0n;
    after = isBelow(exact < 0n) ? lowest : wrapWide(lowest - 1n);
  }
  const highBits = Math.max(0, bits - 32);
  writeBits(value, offset, highBits, Number(after >> 32n));
  writeBits(value, offset + highBits, bits - highBits, Number(after & 0xffff_ffffn));
  reply.bigInteger(isSet ? before : after);
  return before !== after;
}
