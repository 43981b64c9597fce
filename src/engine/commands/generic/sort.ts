/**
 * SORT and SORT_RO: sorts the elements of a list, set or sorted set, by their own value or by values of other
 * keys (BY). The result has the elements or values of other keys (GET), and is sent as the reply or stored as
 * a list (STORE).
 */
import type { Entry } from '../../../data/keyspace/entry.js';
import { keyEvent } from '../../../data/keyspace/key-events.js';
import { DetachedValue, TypeCode } from '../../../data/keyspace/value.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { NO_BYTES } from '../../../base/resp/buffer-operations.js';
import { doubleIn } from '../../../base/resp/in-buffer-numbers.js';
import type { Request } from '../../../base/resp/request.js';
import { sliceBytes } from '../../../base/resp/bytes-to-string.js';
import { MAX_STRING_BYTES, STRING_TOO_LONG } from '../../../base/resp/string-limits.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type KeySpec } from '../../server/dispatch/command.js';
import { LIST } from '../../../data/value-types/list/type.js';
import { SET } from '../../../data/value-types/set/type.js';
import { SORTED_SET } from '../../../data/value-types/sorted-set/type.js';
import { handleOf } from '../../../data/value-types/value-type.js';
import { integerAt, parseLenientDouble } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { asType } from '../typed-key-lookup.js';
import { ELEMENT_OVERHEAD_BYTES, mayAllocate } from '../memory-check.js';
import { auxiliary, collected } from '../sorted-sets/scored-list.js';
import { storeResult } from '../store-result.js';
import { patternAt, type SortPattern } from './sort-pattern.js';

const SORTSTORE = keyEvent('List', 'sortstore');

/** The memory of an element of a list without its bytes. */
const LIST_ELEMENT_BYTES = 4;
/** The number of bytes that a double holds exactly. */
const PREFIX_BYTES = 6;

const READ_KEYS: KeySpec[] = [
  keyAt(1, 'RO', 'access'),
  { flags: ['RO', 'access'], begin: 'unknown', find: 'unknown' },
];
const sorts = commandsWith({
  group: 'generic',
  complexity: 'O(N*log(N)) in the elements',
  flags: ['readonly', 'movablekeys'],
  categories: ['set', 'sortedset', 'list', 'dangerous'],
  groupCategory: null,
  keys: READ_KEYS,
  findKeys: () => [1],
});
const SYNTAX =
  'key@0 [BY=by-pattern@1:pattern/pattern] [LIMIT=limit{offset:integer count:integer}] [GET...=get-pattern@1:pattern/pattern] [order<ASC|DESC>] [ALPHA(sorting)]';

export const sortCommands = [
  sorts(
    `sort ${SYNTAX} [STORE=destination@2]`,
    -2,
    '1.0.0',
    'Sorts a list, set or sorted set, and may store the result.',
    (client, request) => sort(client, request, true),
    {
      flags: ['write', 'denyoom', 'movablekeys'],
      keys: [...READ_KEYS, { flags: ['OW', 'update'], begin: 'unknown', find: 'unknown' }],
      findKeys: keyPositions,
      keyFlags: (_request, position) => (position === 1 ? ['RO', 'access'] : ['OW', 'update']),
    },
  ),
  sorts(`sort_ro ${SYNTAX}`, -2, '7.0.0', 'Sorts a list, set or sorted set.', (client, request) =>
    sort(client, request, false),
  ),
];

class SortOptions {
  direction: 1 | -1 = 1;
  alpha = false;
  /** LIMIT: the number of elements to skip and the number to return; a negative count returns all. */
  offset = 0;
  count = -1;
  by: SortPattern | null = null;
  /** BY has a pattern without an asterisk. */
  keepsOrder = false;
  readonly get: SortPattern[] = [];
  /** The index of the key for the result; 0 for none. */
  storeIndex = 0;
}

/** An element, or the value that a pattern has found for it. */
const current = new ByteRange();

function sort(client: Client, request: Request, mayStore: boolean): void {
  const options = readOptions(client, request, mayStore);
  if (options === null) return;
  const entry = client.database.at(request, 1).forRead();
  const isSet = entry.type === TypeCode.Set;
  // A set has no defined order, but a result that is stored or returned to a script must be the same on every server.
  if (isSet && options.keepsOrder && (options.storeIndex !== 0 || client.isScript)) {
    options.keepsOrder = false;
    options.alpha = true;
    options.by = null;
  }
  if (!collectElements(client, entry, options)) return;
  if (!options.keepsOrder && !sortElements(client, options))
    client.reply.error("ERR One or more scores can't be converted into double");
  else if (options.storeIndex === 0) writeOutput(client, options);
  else storeOutput(client, request, options, isSet);
  collected.clear();
  auxiliary.clear();
  current.clear();
}

function readOptions(client: Client, request: Request, mayStore: boolean): SortOptions | null {
  const options = new SortOptions();
  for (let i = 2; i < request.count; i++) {
    const left = request.count - 1 - i;
    if (request.isWord(i, 'asc')) options.direction = 1;
    else if (request.isWord(i, 'desc')) options.direction = -1;
    else if (request.isWord(i, 'alpha')) options.alpha = true;
    else if (left >= 2 && request.isWord(i, 'limit')) {
      options.offset = Math.max(0, integerAt(client, request, ++i));
      if (Number.isNaN(options.offset)) return null;
      options.count = integerAt(client, request, ++i);
      if (Number.isNaN(options.count)) return null;
    } else if (left >= 1 && mayStore && request.isWord(i, 'store')) options.storeIndex = ++i;
    else if (left >= 1 && request.isWord(i, 'by')) {
      options.by = patternAt(client, request, ++i, 'BY');
      if (options.by === null) return null;
      options.keepsOrder ||= !options.by.hasAsterisk;
    } else if (left >= 1 && request.isWord(i, 'get')) {
      const pattern = patternAt(client, request, ++i, 'GET');
      if (pattern === null) return null;
      options.get.push(pattern);
    } else {
      client.reply.error(SYNTAX_ERROR);
      return null;
    }
  }
  return options;
}

/** Returns false after an error reply. For a list or sorted set that keeps its order, only the range of LIMIT is collected. */
function collectElements(client: Client, entry: Entry, options: SortOptions): boolean {
  const { size, type } = entry;
  const isRange = options.keepsOrder && type !== TypeCode.Set;
  const count = isRange ? countOf(size, options) : size;
  const isReversed = isRange && options.direction === -1;
  const first = !isRange ? 0 : isReversed ? size - options.offset - count : options.offset;
  if (!mayAllocate(client, count * ELEMENT_OVERHEAD_BYTES * (options.alpha && options.by !== null ? 2 : 1)))
    return false;
  if (isRange) options.offset = 0;
  collected.clear().expect(count);
  if (type === TypeCode.SortedSet) {
    const set = handleOf(entry, SORTED_SET).rewind();
    for (let i = 0; i < count; i++) {
      set.seek(first + i);
      collected.add(set.bytes, set.start, set.end, i);
    }
  } else {
    const source = type === TypeCode.Set ? asType(client, entry, SET) : asType(client, entry, LIST);
    if (source === null) return false;
    source.rewind();
    for (let i = 0; i < count; i++) {
      if (i === 0) source.seek(first);
      else source.next();
      collected.add(source.bytes, source.start, source.end, i, type === TypeCode.Set);
    }
  }
  if (isReversed) collected.sort(-1);
  return true;
}

function countOf(size: number, { offset, count }: SortOptions): number {
  return Math.max(0, Math.min(size - offset, count < 0 ? size : count));
}

/** Returns false if a weight is not a number. */
function sortElements(client: Client, { by, alpha, direction, offset, count }: SortOptions): boolean {
  const { size, scores } = collected;
  auxiliary.clear().expect(size);
  for (let item = 0; item < size; item++) {
    const exists = selectElement(client, item, by);
    scores[item] = !exists ? 0 : alpha ? prefixOf(current) : weightOf(current);
    if (Number.isNaN(scores[item])) return false;
    // An element without a text sorts before all others.
    if (alpha && by !== null)
      auxiliary.add(current.bytes, current.start, current.end, exists ? scores[item] : -1);
  }
  auxiliary.sort(direction);
  for (let rank = 0; rank < auxiliary.size; rank++) {
    auxiliary.seek(rank);
    scores[auxiliary.item] = rank;
  }
  collected.sort(auxiliary.size > 0 ? 1 : direction, true, count < 0 ? size : offset + count);
  return true;
}

/** The first bytes of a text as a number in the same order, which saves most comparisons of texts. */
function prefixOf({ bytes, start, end }: ByteRange): number {
  let prefix = 0;
  for (let at = start; at < start + PREFIX_BYTES; at++) prefix = prefix * 256 + (at < end ? bytes[at] : 0);
  return prefix;
}

/** As in C, the text ends at the first zero byte. */
function weightOf({ bytes, start, end }: ByteRange): number {
  const plain = doubleIn(bytes, start, end);
  if (!Number.isNaN(plain)) return plain;
  const [text] = sliceBytes(bytes, start, Math.min(end - start, MAX_STRING_BYTES)).split('\0', 1);
  return parseLenientDouble(text);
}

/** Sets {@link current} to the element at a rank, or to its value by a pattern. Returns false, with no bytes, if there is none. */
function selectElement(client: Client, rank: number, pattern: SortPattern | null): boolean {
  collected.seek(rank);
  current.set(collected.bytes, collected.start, collected.end);
  if (pattern === null || pattern.lookUp(client.database, current)) return true;
  current.set(NO_BYTES, 0, 0);
  return false;
}

function writeOutput(client: Client, options: SortOptions): void {
  const { reply } = client;
  const count = countOf(collected.size, options);
  const patterns = options.get.length > 0 ? options.get : [null];
  reply.arrayHeader(count * patterns.length);
  for (let i = 0; i < count; i++) {
    for (const pattern of patterns) {
      if (selectElement(client, options.offset + i, pattern))
        reply.bulkBuffer(current.bytes, current.start, current.end);
      else reply.nullBulk();
    }
  }
}

function storeOutput(client: Client, request: Request, options: SortOptions, isSet: boolean): void {
  const result = new DetachedValue(TypeCode.List, client.server.keyspace.limits);
  const list = LIST.open(result);
  const count = countOf(collected.size, options);
  const patterns = options.get.length > 0 ? options.get : [null];
  for (let i = 0; i < count; i++) {
    for (const pattern of patterns) {
      selectElement(client, options.offset + i, pattern);
      // A string can be longer than an element of a list may be.
      if (current.length > MAX_STRING_BYTES) {
        result.free();
        return client.reply.error(STRING_TOO_LONG);
      }
      if (!mayAllocate(client, current.length + LIST_ELEMENT_BYTES)) return result.free();
      list.push(false, current.bytes, current.start, current.end);
    }
  }
  storeResult(
    client,
    request,
    options.storeIndex,
    result,
    SORTSTORE,
    result.size,
    !isRepeatable(client, options, isSet),
  );
}

/** Whether every replica would store the same list if it executed the command. */
function isRepeatable({ server }: Client, { get, by, alpha }: SortOptions, isSet: boolean): boolean {
  const hasWeights = by?.hasAsterisk === true;
  // Redis 7 refuses patterns in a cluster.
  if (server.mode === 'cluster' && (hasWeights || get.length > 0)) return false;
  // Members with equal texts stay in the order of the set, which differs between servers.
  if (isSet && alpha && hasWeights) return false;
  return by?.hasHiddenField !== true && !get.some(({ hasHiddenField }) => hasHiddenField);
}

/** The positions of the sorted key and, with STORE, of the destination key; the last STORE counts. */
function keyPositions(request: Request): number[] {
  let storePosition = 0;
  for (let i = 2; i < request.count; i++) {
    if (request.isWord(i, 'limit')) i += 2;
    else if (request.isWord(i, 'get') || request.isWord(i, 'by')) i++;
    else if (request.isWord(i, 'store') && i + 1 < request.count) storePosition = ++i;
  }
  return storePosition === 0 ? [1] : [1, storePosition];
}
