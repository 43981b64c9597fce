/**
 * The commands that undo a write to a few elements of a large collection. They cost as much as the write, whereas the cost of freezing the
 * collection, and of the next write to it, grows with its size.
 *
 * The undo commands are built before the write, so they must also be right if the write fails or changes nothing. Neither the write nor its
 * undo may empty the collection, because the key would lose its expire time.
 */
import { RangeQuery, type RangeKind } from '../commands/sorted-sets/ranges.js';
import type { Entry } from '../../data/keyspace/entry.js';
import { formatDouble } from '../../base/resp/numbers.js';
import type { Request } from '../../base/resp/request.js';
import { sliceBytes } from '../../base/resp/bytes-to-string.js';
import { HASH } from '../../data/value-types/hash/type.js';
import type { List } from '../../data/value-types/list/list.js';
import { LIST } from '../../data/value-types/list/type.js';
import { SET } from '../../data/value-types/set/type.js';
import type { SortedSet } from '../../data/value-types/sorted-set/sorted-set.js';
import { SORTED_SET } from '../../data/value-types/sorted-set/type.js';
import { STREAM } from '../../data/value-types/stream/type.js';
import { handleOf, type ValueType } from '../../data/value-types/value-type.js';

/** Commands without their key, in the order in which they must run. */
export type UndoCommands = (readonly string[])[];

/** @param position the index of the key among the arguments */
type Rule<Subject> = (subject: Subject, request: Request, position: number) => UndoCommands | null;

/** These limit the memory of the undo commands. */
const MAX_ELEMENTS = 64;
const MAX_ELEMENT_BYTES = 4096;

const query = new RangeQuery();

const RULES = new Map<string, Rule<Entry>>(
  Object.entries<Rule<Entry>>({
    'lpush lpushx': forType(LIST, (list) => listPush(list, true)),
    'rpush rpushx': forType(LIST, (list) => listPush(list, false)),
    lpop: forType(LIST, (list, request) => listPop(list, true, popCount(request))),
    rpop: forType(LIST, (list, request) => listPop(list, false, popCount(request))),
    'rpoplpush lmove': forType(LIST, listMove),
    'sadd srem': forType(SET, (set, request) =>
      ofArguments(request, 1, (member, start, end) => [
        set.has(request.buffer, start, end) ? 'SADD' : 'SREM',
        member,
      ]),
    ),
    'hset hmset hsetnx hincrby hincrbyfloat': hashFields(2),
    hdel: hashFields(1),
    // Scores and options are treated as members, too. That does no harm, and needs no second parser.
    'zadd zincrby zrem': forType(SORTED_SET, (set, request) =>
      ofArguments(request, 1, (member, start, end) =>
        set.find(request.buffer, start, end) ? ['ZADD', formatDouble(set.score), member] : ['ZREM', member],
      ),
    ),
    zpopmin: forType(SORTED_SET, (set, request) => ofRanks(set, 0, popCount(request))),
    zpopmax: forType(SORTED_SET, (set, request) =>
      ofRanks(set, set.size - popCount(request), popCount(request)),
    ),
    zremrangebyrank: removedRange('rank'),
    zremrangebyscore: removedRange('score'),
    'expire pexpire': ({ expiresAtMs }, request) =>
      request.safeInteger(2) > 0
        ? [expiresAtMs === null ? ['PERSIST'] : ['PEXPIREAT', String(expiresAtMs)]]
        : null,
  }).flatMap(([names, rule]) => names.split(' ').map((name) => [name, rule] as const)),
);

/** The commands that undo a write; null if the key needs a copy instead. */
export function undoCommandsOf(
  name: string,
  request: Request,
  position: number,
  entry: Entry,
): UndoCommands | null {
  if (entry.large === null || entry.size <= MAX_ELEMENTS) return null;
  return RULES.get(name)?.(entry, request, position) ?? null;
}

/** Whether a write changes a large stream at most by one new entry, as XADD and XTRIM do while `MAXLEN` removes nothing. */
export function onlyAppends(name: string, request: Request, entry: Entry): boolean {
  const isAdd = name === 'xadd';
  if ((!isAdd && name !== 'xtrim') || entry.type !== STREAM.code || entry.large === null) return false;
  const { cursor, size } = handleOf(entry, STREAM);
  if (!cursor.first()) return false;
  if (!request.isWord(2, 'maxlen')) return isAdd && request.is(2, '*');
  const isApproximate = request.is(3, '~');
  const next = isApproximate || request.is(3, '=') ? 5 : 4;
  if (isAdd ? next >= request.count || !request.is(next, '*') : next !== request.count) return false;
  const minRemoved = isApproximate ? cursor.nodeEntries : 1;
  return size + Number(isAdd) - minRemoved < request.safeInteger(next - 1);
}

function forType<Handle>(type: ValueType<Handle>, rule: Rule<Handle>): Rule<Entry> {
  return (entry, request, position) =>
    entry.type === type.code ? rule(handleOf(entry, type), request, position) : null;
}

function ofElements(count: number, commandFor: (index: number) => string[] | null): UndoCommands | null {
  if (!(count >= 0 && count <= MAX_ELEMENTS)) return null;
  const undo: UndoCommands = [];
  for (let i = 0; i < count; i++) {
    const command = commandFor(i);
    if (command === null) return null;
    undo.push(command);
  }
  return undo;
}

/** For the elements that the arguments after the key name, at distances of `step`. */
function ofArguments(
  request: Request,
  step: number,
  commandFor: (element: string, start: number, end: number) => string[] | null,
): UndoCommands | null {
  return ofElements(Math.ceil((request.count - 2) / step), (i) => {
    const at = 2 + i * step;
    if (request.lengthOf(at) > MAX_ELEMENT_BYTES) return null;
    return commandFor(request.text(at), request.startOf(at), request.endOf(at));
  });
}

function withElement(args: string[], bytes: Buffer, start: number, end: number): string[] | null {
  return end - start > MAX_ELEMENT_BYTES ? null : [...args, sliceBytes(bytes, start, end - start)];
}

function popCount(request: Request): number {
  return request.count > 2 ? request.safeInteger(2) : 1;
}

function trimTo(size: number, atHead: boolean): string[] {
  return atHead ? ['LTRIM', String(-size), '-1'] : ['LTRIM', '0', String(size - 1)];
}

function listPush(list: List, atHead: boolean): UndoCommands {
  return [trimTo(list.size, atHead)];
}

function listPop(list: List, atHead: boolean, count: number): UndoCommands | null {
  const rest = list.size - count;
  const pushes = ofElements(count, (i) => {
    list.seek(atHead ? count - 1 - i : rest + i);
    return withElement([atHead ? 'LPUSH' : 'RPUSH'], list.bytes, list.start, list.end);
  });
  return pushes === null ? null : [trimTo(rest, atHead), ...pushes];
}

function listMove(list: List, request: Request, position: number): UndoCommands | null {
  if (request.text(1) === request.text(2)) return null;
  const isSource = position === 1;
  const atHead = request.count > 3 ? request.isWord(position + 2, 'left') : !isSource;
  return isSource ? listPop(list, atHead, 1) : listPush(list, atHead);
}

function hashFields(step: number): Rule<Entry> {
  return forType(HASH, (hash, request) => {
    if (hash.hasTimes) return null;
    return ofArguments(request, step, (field, start, end) =>
      hash.find(request.buffer, start, end)
        ? withElement(['HSET', field], hash.bytes, hash.valueStart, hash.valueEnd)
        : ['HDEL', field],
    );
  });
}

function ofRanks(set: SortedSet, rank: number, count: number): UndoCommands | null {
  set.rewind();
  return ofElements(count, (i) => {
    set.seek(rank + i);
    return withElement(['ZADD', formatDouble(set.score)], set.bytes, set.start, set.end);
  });
}

function removedRange(kind: RangeKind): Rule<Entry> {
  return forType(SORTED_SET, (set, request) => {
    if (!query.readBounds(request, 2, kind)) return null;
    const { rank, count } = query.locate(set, request);
    return ofRanks(set, rank, count);
  });
}
