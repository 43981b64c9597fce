/** Commands that set, read, count and find single bits. */
import { kernels, staged } from '../../../data/kernels/workspace.js';
import { countBits } from '../../../data/keyspace/count-bits.js';
import type { Value } from '../../../data/keyspace/value.js';
import { allocateBytes, equalBytes, viewOf } from '../../../base/resp/buffer-operations.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import { padTo } from '../../../data/value-types/string/string.js';
import { STRING } from '../../../data/value-types/string/type.js';
import { integerAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { asType, readAs } from '../typed-key-lookup.js';
import { mayGrow } from '../memory-check.js';
import { bitOffsetAt, byteOf, PIECE_BYTES, readBits, SETBIT, writeBits } from './offsets.js';

const READS = { group: 'bitmap', keys: [keyAt(1, 'RO', 'access')] };
const single = commandsWith({ ...READS, complexity: 'O(1)', flags: ['readonly', 'fast'] });
const scans = commandsWith({
  ...READS,
  changes: ['7.0.0 `BYTE` and `BIT`'],
  complexity: 'O(N) in the bytes of the range',
  flags: ['readonly'],
});
const UNIT = '[unit<BYTE|BIT>^7.0.0]';
/** BITPOS compares longer stretches with this many zeros or ones in one call. */
const STRETCH_BYTES = 1024;
/** After skipping this many bytes, BITPOS compares the following bytes with the skipped ones. */
const LONG_STRETCH_BYTES = 128 * STRETCH_BYTES;
const STRETCHES = [allocateBytes(STRETCH_BYTES).fill(0xff), allocateBytes(STRETCH_BYTES).fill(0)];

export const bitCommands = [
  single('setbit key@0 offset:integer value:integer', 4, '2.2.0', 'Sets or clears a bit.', setbit, {
    flags: ['write', 'denyoom'],
    keys: [keyAt(1, 'RW', 'access', 'update')],
  }),
  single('getbit key@0 offset:integer', 3, '2.2.0', 'Reads a bit.', getbit),
  scans(
    `bitcount key@0 [range{start:integer end:integer ${UNIT}}]`,
    -2,
    '2.6.0',
    'Counts set bits.',
    bitcount,
  ),
  scans(
    `bitpos key@0 bit:integer [range{start:integer [end-unit-block{end:integer ${UNIT}}]}]`,
    -3,
    '2.8.7',
    'Finds the first bit that is set or clear.',
    bitpos,
  ),
];

function setbit(client: Client, request: Request): void {
  const offset = bitOffsetAt(client, request, 2);
  if (Number.isNaN(offset)) return;
  const bit = request.safeInteger(3);
  if (bit !== 0 && bit !== 1) return client.reply.error('ERR bit is not an integer or out of range');
  const entry = client.database.at(request, 1);
  if (asType(client, entry.forWrite(), STRING) === null || !mayGrow(client, entry, byteOf(offset) + 1))
    return;
  const grows = byteOf(offset) >= entry.length;
  const before = readBits(entry, offset, 1);
  padTo(entry, byteOf(offset) + 1);
  writeBits(entry, offset, 1, bit);
  if (grows || before !== bit) entry.changed(SETBIT);
  client.reply.integer(before);
}

function getbit(client: Client, request: Request): void {
  const offset = bitOffsetAt(client, request, 2);
  const value = Number.isNaN(offset) ? null : readAs(client, request, 1, STRING);
  if (value !== null) client.reply.integer(readBits(value, offset, 1));
}

/** The bits in a unit of a range, from an optional argument; NaN after an error reply. */
function unitAt(client: Client, request: Request, index: number): number {
  if (index >= request.count || request.isWord(index, 'byte')) return 8;
  if (request.isWord(index, 'bit')) return 1;
  client.reply.error(SYNTAX_ERROR);
  return NaN;
}

/** The offset of the unit at an index, which counts from the end if it is negative. */
function offsetOf(index: number, unitBits: number, { length }: Value): number {
  return Math.max(0, index * unitBits + (index < 0 ? length * 8 : 0));
}

/** The offset after the unit at an index. */
function offsetAfter(index: number, unitBits: number, value: Value): number {
  return Math.min(value.length * 8, offsetOf(index, unitBits, value) + unitBits);
}

function bitcount(client: Client, request: Request): void {
  const { reply } = client;
  const { count } = request;
  if (count === 3 || count > 5) return reply.error(SYNTAX_ERROR);
  const first = count > 2 ? integerAt(client, request, 2) : 0;
  if (Number.isNaN(first)) return;
  const last = count > 2 ? integerAt(client, request, 3) : -1;
  const unitBits = Number.isNaN(last) ? NaN : unitAt(client, request, 4);
  if (Number.isNaN(unitBits)) return;
  const entry = client.database.at(request, 1).forRead();
  if (asType(client, entry, STRING) === null) return;
  if (count === 2) return reply.integer(countOnes(entry.bytes, entry.start, entry.end));
  if (first < 0 && first > last) return reply.integer(0);
  const from = offsetOf(first, unitBits, entry);
  const to = offsetAfter(last, unitBits, entry);
  if (from >= to) return reply.integer(0);
  const inBytes = countOnes(entry.bytes, entry.start + byteOf(from), entry.start + byteOf(to));
  reply.integer(inBytes - onesOfByteBefore(entry, from) + onesOfByteBefore(entry, to));
}

function onesOfByteBefore(value: Value, offset: number): number {
  return countBits(readBits(value, offset - (offset & 7), offset & 7));
}

function countOnes(bytes: Buffer, start: number, end: number): number {
  let count = 0;
  for (let at = start; at < end; at += PIECE_BYTES) {
    const length = Math.min(PIECE_BYTES, end - at);
    const piece = staged(bytes, at, length);
    count += kernels.countOnes(piece, piece + length);
  }
  return count;
}

function bitpos(client: Client, request: Request): void {
  const { reply } = client;
  const { count } = request;
  const bit = integerAt(client, request, 2);
  if (Number.isNaN(bit)) return;
  if (bit !== 0 && bit !== 1) return reply.error('ERR The bit argument must be 1 or 0.');
  if (count > 6) return reply.error(SYNTAX_ERROR);
  const first = count > 3 ? integerAt(client, request, 3) : 0;
  const unitBits = Number.isNaN(first) ? NaN : unitAt(client, request, 5);
  if (Number.isNaN(unitBits)) return;
  const last = count > 4 ? integerAt(client, request, 4) : -1;
  if (Number.isNaN(last)) return;
  const entry = client.database.at(request, 1).forRead();
  if (asType(client, entry, STRING) === null) return;
  // A key that does not exist counts as an endless row of zeros.
  if (!entry.exists) return reply.integer(bit === 1 ? -1 : 0);
  const from = offsetOf(first, unitBits, entry);
  const to = offsetAfter(last, unitBits, entry);
  if (from >= to) return reply.integer(-1);
  const found = findBit(entry, from, to, bit);
  // Without an end argument, zeros follow the string.
  reply.integer(found < to ? found : count < 5 && bit === 0 ? to : -1);
}

/** The offset of the first bit with the value `bit` from `from` on; at least `to` if there is none before `to`. */
function findBit({ bytes, start }: Value, from: number, to: number, bit: number): number {
  const skipped = bit - 1;
  const end = start + byteOf(to - 1) + 1;
  let at = start + byteOf(from);
  let byte = (bytes[at] ^ skipped) & (0xff >> (from & 7));
  while (byte === 0) {
    at = skipEqual(bytes, at + 1, end, bit);
    if (at === end) return to;
    byte = (bytes[at] ^ skipped) & 0xff;
  }
  return (at - start) * 8 + Math.clz32(byte) - 24;
}

/** Skips bytes without the wanted bit. It stops less than eight bytes before the first byte that has it, or before the end. */
function skipEqual(bytes: Buffer, start: number, end: number, bit: number): number {
  const view = viewOf(bytes);
  const skipped = bit - 1;
  let at = start;
  if (at + 8 > end || view.getInt32(at, true) !== skipped) return at;
  while (at + STRETCH_BYTES <= end && equalBytes(bytes, at, STRETCHES[bit], 0, STRETCH_BYTES)) {
    at += STRETCH_BYTES;
    if (at - start !== LONG_STRETCH_BYTES) continue;
    while (at + LONG_STRETCH_BYTES <= end && equalBytes(bytes, at, bytes, start, LONG_STRETCH_BYTES))
      at += LONG_STRETCH_BYTES;
  }
  while (at + 8 <= end && view.getInt32(at, true) === skipped && view.getInt32(at + 4, true) === skipped)
    at += 8;
  return at;
}
