/** BITOP. The result takes in one source after the other, and zeros follow the end of each string. */
import { DELETED, keyEvent } from '../../keyspace/key-events.js';
import { DetachedValue, TypeCode, type Value } from '../../keyspace/value.js';
import { allocateBytes, copyBytes, viewOf } from '../../resp/byte-ranges.js';
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keyRange } from '../../server/dispatch/command.js';
import { padTo, setRange } from '../../value-types/string/string.js';
import { STRING } from '../../value-types/string/type.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { readAs } from '../lookups.js';
import { mayTake } from '../memory-room.js';

const SET = keyEvent('String', 'set');

export const bitOperationCommands = [
  commandsWith({
    group: 'bitmap',
    complexity: 'O(N) in the bytes of all strings',
    flags: ['write', 'denyoom'],
    keys: [keyAt(2, 'OW', 'update'), keyRange(3, -1, 1, 'RO', 'access')],
  })(
    'bitop operation<AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE> destkey@0 key@1...',
    -4,
    '2.6.0',
    'Combines strings bit by bit and stores the result.',
    bitop,
  ),
];

/** A function of two bits, as the exclusive or of some terms: 1 stands for the first bit, 2 for the second, 4 for both. */
const enum Gate {
  Xor = 3,
  And = 4,
  OnlyFirst = 5,
  OnlySecond = 6,
  Or = 7,
}

const CLASSIC = ['and', 'or', 'xor', 'not'] as const;
const OPERATIONS = [...CLASSIC, 'diff', 'diff1', 'andor', 'one'] as const;
type Operation = (typeof OPERATIONS)[number];

/** From this length on, words of 64 bits save more time than their views cost. */
const FEWEST_LONG_BYTES = 256;
/** A source may begin at any byte, so its pieces are copied to where they can be read as such words. */
const piece = allocateBytes(16 * 1024);
const pieceWords = new BigInt64Array(piece.buffer, piece.byteOffset, piece.length / 8);
const terms = new BigInt64Array(3);
const COPIES_OF_NEWER_OPERATIONS = 2;

function bitop(client: Client, request: Request): void {
  const { reply, database } = client;
  let index = 0;
  while (index < OPERATIONS.length && !request.isWord(1, OPERATIONS[index])) index++;
  if (index === OPERATIONS.length) return reply.error(SYNTAX_ERROR);
  const operation = OPERATIONS[index];
  const isClassic = index < CLASSIC.length;
  if (operation === 'not' && request.count !== 4)
    return reply.error('ERR BITOP NOT must be called with a single source key.');
  if (!isClassic && operation !== 'one' && request.count === 4)
    return reply.error(`ERR BITOP ${operation.toUpperCase()} must be called with at least two source keys.`);
  const result = new DetachedValue(TypeCode.String, database.keyspace.limits);
  if (!compute(client, request, operation, result)) return result.free();
  const { length } = result;
  const target = database.at(request, 2).forWrite();
  if (length > 0) {
    target.replace(result);
    target.changed(SET);
  } else if (target.exists) {
    target.remove();
    target.changed(DELETED);
  } else return reply.integer(0);
  reply.integer(length);
  if (isClassic) return;
  // Only Redis 8 has the other operations, so replicas receive the result.
  const writer = client.server.dispatcher.propagateAs(client, length > 0 ? 3 : 2);
  if (length > 0) writer?.text('SET').copy(request, 2).bytes(target.bytes, target.start, target.end);
  else writer?.text('DEL').copy(request, 2);
}

/** Returns false after an error. */
function compute(client: Client, request: Request, operation: Operation, result: DetachedValue): boolean {
  const isClassic = OPERATIONS.indexOf(operation) < CLASSIC.length;
  const { keyspace } = client.database;
  // For ONE the bits that are set in several sources; otherwise those that are set in a source after the first.
  let others: DetachedValue | null = null;
  for (let i = 3; i < request.count; i++) {
    keyspace.reuseEntries();
    const source = readAs(client, request, i, STRING);
    if (source === null) return false;
    // The newer operations also copy each source, and propagate their result.
    const copies = (source.length > result.length ? 1 : 0) + (isClassic ? 0 : COPIES_OF_NEWER_OPERATIONS);
    if (!mayTake(client, copies * source.length)) {
      others?.free();
      return false;
    }
    if (operation === 'not') {
      padTo(result, source.length);
      result.bytes.fill(0xff, result.start, result.end);
      combine(result, source, Gate.Xor);
    } else if (i === 3) setRange(result, 0, source.bytes, source.start, source.length);
    else if (operation === 'and') combine(result, source, Gate.And);
    else if (operation === 'or') combine(result, source, Gate.Or);
    else if (operation === 'xor') combine(result, source, Gate.Xor);
    else if (operation === 'diff') combine(result, source, Gate.OnlyFirst);
    else if (operation === 'one') {
      const repeated = source.copy();
      combine(repeated, result, Gate.And);
      others = joined(others, repeated);
      combine(result, source, Gate.Or);
    } else others = joined(others, source.copy());
  }
  if (others === null) return true;
  combine(
    result,
    others,
    operation === 'one' ? Gate.OnlyFirst : operation === 'andor' ? Gate.And : Gate.OnlySecond,
  );
  others.free();
  return true;
}

function joined(first: DetachedValue | null, second: DetachedValue): DetachedValue {
  if (first === null) return second;
  combine(first, second, Gate.Or);
  second.free();
  return first;
}

function combine(target: DetachedValue, source: Value, gate: Gate): void {
  const { length, start: sourceStart } = source;
  padTo(target, length);
  const { bytes, start } = target;
  const to = viewOf(bytes);
  const from = viewOf(source.bytes);
  const first = (gate << 31) >> 31;
  const second = (gate << 30) >> 31;
  const both = (gate << 29) >> 31;
  let i = length < FEWEST_LONG_BYTES ? 0 : combineLong(target, source, first, second, both);
  for (; i + 4 <= length; i += 4) {
    const a = to.getInt32(start + i, true);
    const b = from.getInt32(sourceStart + i, true);
    to.setInt32(start + i, (a & first) ^ (b & (second ^ (a & both))), true);
  }
  for (; i < length; i++) {
    const a = bytes[start + i];
    bytes[start + i] = (a & first) ^ (from.getUint8(sourceStart + i) & (second ^ (a & both)));
  }
  if (first === 0 && length < target.length) bytes.fill(0, start + length, target.end);
}

/**
 * V8 compiles the bitwise operators on the elements of a BigInt64Array to single instructions. That does not hold for shifts,
 * so counting and HyperLogLogs cannot use them.
 * @param target its bytes are a block, which begins at a multiple of eight
 * @returns the number of bytes that are done
 */
function combineLong(
  { bytes }: DetachedValue,
  source: Value,
  first: number,
  second: number,
  both: number,
): number {
  const words = new BigInt64Array(bytes.buffer, bytes.byteOffset, Math.floor(source.length / 8));
  terms[0] = first === 0 ? 0n : -1n;
  terms[1] = second === 0 ? 0n : -1n;
  terms[2] = both === 0 ? 0n : -1n;
  for (let done = 0; done < words.length; done += pieceWords.length) {
    const count = Math.min(words.length - done, pieceWords.length);
    copyBytes(source.bytes, source.start + done * 8, piece, 0, count * 8);
    combinePiece(words, done, count);
  }
  return words.length * 8;
}

function combinePiece(words: BigInt64Array, start: number, count: number): void {
  const first = terms[0];
  const second = terms[1];
  const both = terms[2];
  for (let i = 0; i < count; i++) {
    const a = words[start + i];
    words[start + i] = (a & first) ^ (pieceWords[i] & (second ^ (a & both)));
  }
}
