/**
 * LCS: the longest common subsequence of two strings, by dynamic programming over the lengths of their
 * prefixes.
 */
import { TypeCode, type Value } from '../../keyspace/value.js';
import type { Request } from '../../resp/request.js';
import { LONGEST_STRING_BYTES } from '../../resp/string-limits.js';
import type { Client } from '../../server/clients/client.js';
import { keyRange } from '../../server/dispatch/command.js';
import { textOf } from '../../value-types/string/string.js';
import { integerAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';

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

/** A new table costs more than the comparison of short strings. */
const sharedTable = new Int32Array(16 * 1024);

interface LcsOptions {
  lengthOnly: boolean;
  indexes: boolean;
  withLengths: boolean;
  shortestMatch: number;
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
  if (Math.max(first.length, second.length) > LONGEST_STRING_BYTES)
    return reply.error('ERR String too long for LCS');
  const cells = (first.length + 1) * (second.length + 1);
  if (cells * 4 > client.server.config.values['proto-max-bulk-len'])
    return reply.error('ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len');
  const table = makeTable(first, second);
  const length = table[cells - 1];
  if (options.lengthOnly) return reply.integer(length);
  const matches = matchesFromEnd(table, first, second);
  if (options.indexes) return writeMatches(client, matches, length, options);
  const a = textOf(first);
  let common = '';
  for (const { aStart, aEnd } of matches.reverse()) common += a.slice(aStart, aEnd + 1);
  reply.bulk(common);
}

function parseOptions(client: Client, request: Request): LcsOptions | null {
  const options: LcsOptions = { lengthOnly: false, indexes: false, withLengths: false, shortestMatch: 0 };
  for (let i = 3; i < request.count; i++) {
    if (request.isWord(i, 'idx')) {
      options.indexes = true;
    } else if (request.isWord(i, 'len')) {
      options.lengthOnly = true;
    } else if (request.isWord(i, 'withmatchlen')) {
      options.withLengths = true;
    } else if (request.isWord(i, 'minmatchlen') && i + 1 < request.count) {
      options.shortestMatch = integerAt(client, request, ++i);
      if (Number.isNaN(options.shortestMatch)) return null;
    } else {
      client.reply.error(SYNTAX_ERROR);
      return null;
    }
  }
  return options;
}

/** The table of the length of the LCS of every prefix of `a` with every prefix of `b`, row by row. */
function makeTable(a: Value, { bytes, start, length }: Value): Int32Array {
  const width = length + 1;
  const cells = (a.length + 1) * width;
  const table = cells <= sharedTable.length ? sharedTable.fill(0, 0, width) : new Int32Array(cells);
  for (let i = 0, cell = width; i < a.length; i++) {
    const byte = a.bytes[a.start + i];
    let left = (table[cell++] = 0);
    let diagonal = 0;
    for (let j = 0; j < length; j++, cell++) {
      const above = table[cell - width];
      // A cell is at most 1 more than its diagonal neighbour. The processor could not predict branches here.
      left = diagonal + ((above - diagonal) | (left - diagonal) | (((byte ^ bytes[start + j]) - 1) >>> 31));
      table[cell] = left;
      diagonal = above;
    }
  }
  return table;
}

/** Traces the table back from its last cell. Returns the matches of one LCS, the last one first. */
function matchesFromEnd(table: Int32Array, a: Value, b: Value): Match[] {
  const width = b.length + 1;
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
    if (table[(i - 1) * width + j] > table[i * width + j - 1]) i--;
    else j--;
  }
  return matches;
}

function writeMatches(client: Client, matches: readonly Match[], length: number, options: LcsOptions): void {
  const { reply } = client;
  const shown = matches.filter(({ aStart, aEnd }) => aEnd - aStart + 1 >= options.shortestMatch);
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
