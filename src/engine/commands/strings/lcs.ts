/**
 * LCS: the longest common subsequence of two strings, by dynamic programming over their prefixes. Neighbors in a row of the table
 * differ by at most 1, so a cell is one bit, and an addition computes 32 of them (Crochemore and others, 2001).
 */
import { TypeCode, type Value } from '../../../data/keyspace/value.js';
import type { Request } from '../../../base/resp/request.js';
import { MAX_STRING_BYTES } from '../../../base/resp/string-limits.js';
import type { Client } from '../../server/clients/client.js';
import { keyRange } from '../../server/dispatch/command.js';
import { textOf } from '../../../data/value-types/string/string.js';
import { integerAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { mayAllocate } from '../memory-check.js';

export const lcsCommand = commandsWith({
  group: 'string',
  complexity: 'O(N*M) in the lengths of the strings',
  flags: ['readonly'],
  keys: [keyRange(1, 2, 1, 'RO', 'access')],
})(
  'lcs key1@0 key2@0 [LEN] [IDX] [MINMATCHLEN=min-match-len:integer] [WITHMATCHLEN]',
  -3,
  '7.0.0',
  'Finds the longest common subsequence of two strings.',
  lcs,
);

/** Reused, because allocating a new table costs more than comparing short strings. */
const sharedTable = new Int32Array(4096);
const sharedCarries = new Uint8Array(sharedTable.length);
/** For each byte: its positions among 32 bytes of the second string. */
const positions = new Int32Array(256);

interface LcsOptions {
  lengthOnly: boolean;
  indexes: boolean;
  withLengths: boolean;
  minMatchLength: number;
}

/** A run of common bytes; both ends included. */
interface Match {
  aStart: number;
  aEnd: number;
  bStart: number;
  bEnd: number;
}

function lcs(client: Client, request: Request): void {
  const { database, reply } = client;
  const first = database.at(request, 1).forRead();
  const second = database.at(request, 2).forRead();
  if ((first.exists && first.type !== TypeCode.String) || (second.exists && second.type !== TypeCode.String))
    return reply.error('ERR The specified keys must contain string values');
  const options = parseOptions(client, request);
  if (options === null) return;
  if (options.lengthOnly && options.indexes)
    return reply.error('ERR If you want both the length and indexes, please just use IDX.');
  if (Math.max(first.length, second.length) > MAX_STRING_BYTES)
    return reply.error('ERR String too long for LCS');
  const cells = (first.length + 1) * (second.length + 1);
  if (cells * 4 > client.server.config.values['proto-max-bulk-len'])
    return reply.error('ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len');
  // The memory for the table, a carry for each byte, and the text of the first string.
  if (!mayAllocate(client, first.length * (4 * Math.ceil(second.length / 32) + 2))) return;
  const matches = matchesFromEnd(makeTable(first, second), first, second);
  const length = matches.reduce((sum, { aStart, aEnd }) => sum + aEnd - aStart + 1, 0);
  if (options.lengthOnly) return reply.integer(length);
  if (options.indexes) return writeMatches(client, matches, length, options);
  const a = textOf(first);
  let common = '';
  for (const { aStart, aEnd } of matches.reverse()) common += a.slice(aStart, aEnd + 1);
  reply.bulk(common);
}

function parseOptions(client: Client, request: Request): LcsOptions | null {
  const options: LcsOptions = { lengthOnly: false, indexes: false, withLengths: false, minMatchLength: 0 };
  for (let i = 3; i < request.count; i++) {
    if (request.isWord(i, 'idx')) {
      options.indexes = true;
    } else if (request.isWord(i, 'len')) {
      options.lengthOnly = true;
    } else if (request.isWord(i, 'withmatchlen')) {
      options.withLengths = true;
    } else if (request.isWord(i, 'minmatchlen') && i + 1 < request.count) {
      options.minMatchLength = integerAt(client, request, ++i);
      if (Number.isNaN(options.minMatchLength)) return null;
    } else {
      client.reply.error(SYNTAX_ERROR);
      return null;
    }
  }
  return options;
}

/**
 * The bit for a prefix of `a` and a prefix of `b` is 0 if the last byte of the latter makes their LCS longer. For each 32 bytes
 * of `b` there is a word for each byte of `a`.
 */
function makeTable({ bytes, start, length }: Value, b: Value): Int32Array {
  const args = length * Math.ceil(b.length / 32);
  if (args === 0) return sharedTable;
  const isShort = args <= sharedTable.length;
  const table = isShort ? sharedTable : new Int32Array(args);
  const carries = isShort ? sharedCarries.fill(0, 0, length) : new Uint8Array(length);
  for (let from = b.start, word = 0; from < b.end; from += 32) {
    const to = Math.min(from + 32, b.end);
    for (let at = from; at < to; at++) positions[b.bytes[at]] |= 1 << (at - from);
    for (let i = 0, row = -1; i < length; i++) {
      const matching = row & positions[bytes[start + i]];
      const sum = (row + matching + carries[i]) | 0;
      carries[i] = (matching | (row & ~sum)) >>> 31;
      table[word++] = row = sum | (row ^ matching);
    }
    for (let at = from; at < to; at++) positions[b.bytes[at]] = 0;
  }
  return table;
}

/** Traces the table back from its last cell. Returns the matches of one LCS, the last one first. */
function matchesFromEnd(table: Int32Array, a: Value, b: Value): Match[] {
  const matches: Match[] = [];
  let current: Match | null = null;
  let i = a.length;
  let j = b.length;
  while (i > 0 && j > 0) {
    if (a.bytes[a.start + i - 1] === b.bytes[b.start + j - 1]) {
      i--;
      j--;
      if (current === null) {
        current = { aStart: i, aEnd: i, bStart: j, bEnd: j };
        matches.push(current);
      }
      current.aStart = i;
      current.bStart = j;
      continue;
    }
    current = null;
    if (((table[((j - 1) >>> 5) * a.length + i - 1] >>> (j - 1)) & 1) === 0) i--;
    else j--;
  }
  return matches;
}

function writeMatches(client: Client, matches: readonly Match[], length: number, options: LcsOptions): void {
  const { reply } = client;
  const shown = matches.filter(({ aStart, aEnd }) => aEnd - aStart + 1 >= options.minMatchLength);
  reply.mapHeader(2);
  reply.bulk('matches');
  reply.arrayHeader(shown.length);
  for (const { aStart, aEnd, bStart, bEnd } of shown) {
    reply.arrayHeader(options.withLengths ? 3 : 2);
    reply.arrayHeader(2);
    reply.integer(aStart);
    reply.integer(aEnd);
    reply.arrayHeader(2);
    reply.integer(bStart);
    reply.integer(bEnd);
    if (options.withLengths) reply.integer(aEnd - aStart + 1);
  }
  reply.bulk('len');
  reply.integer(length);
}
