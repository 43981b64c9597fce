/** Commands that move an element between lists or pop from one of several lists, and their blocking forms. */
import { ByteRange } from '../../resp/byte-range.js';
import { copyBytes } from '../../resp/byte-ranges.js';
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keyRange, keysCountedAt } from '../../server/dispatch/command.js';
import { LIST } from '../../value-types/list/type.js';
import { integerFrom, timeoutAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { writeAs } from '../lookups.js';
import { HEAD, popElements, TAIL, type ListEnd } from './ends.js';

const TWO_LISTS = 'source@0 destination@1';
const TWO_ENDS = `${TWO_LISTS} wherefrom<LEFT|RIGHT> whereto<LEFT|RIGHT>`;
const SOME_LISTS = 'numkeys:integer key@0... where<LEFT|RIGHT> [COUNT=count:integer]';
const FRACTIONS = { changes: ['6.0.0 fractions of a second in `timeout`'] };
const BLOCKING_MOVE = { flags: ['write', 'denyoom', 'blocking'] } as const;
const moves = commandsWith({
  group: 'list',
  complexity: 'O(1)',
  flags: ['write', 'denyoom'],
  keys: [keyAt(1, 'RW', 'access', 'delete'), keyAt(2, 'RW', 'insert')],
});
const waits = commandsWith({
  ...FRACTIONS,
  group: 'list',
  complexity: 'O(N) in the keys given',
  flags: ['write', 'blocking'],
  keys: [keyRange(1, -2, 1, 'RW', 'access', 'delete')],
});
const pops = commandsWith({
  group: 'list',
  complexity: 'O(N+M) in the keys given and the elements returned',
  flags: ['write', 'movablekeys'],
  keys: [keysCountedAt(1, 'RW', 'access', 'delete')],
});

export const transferCommands = [
  moves(`lmove ${TWO_ENDS}`, 5, '6.2.0', 'Moves an element between the ends of lists.', lmove),
  moves(
    `blmove ${TWO_ENDS} timeout:double`,
    6,
    '6.2.0',
    'As LMOVE, waiting for an element.',
    lmove,
    BLOCKING_MOVE,
  ),
  moves(`rpoplpush ${TWO_LISTS}`, 3, '1.2.0', 'Moves the tail of a list to the head of another.', rpoplpush, {
    deprecatedSince: '6.2.0',
    replacedBy: '`LMOVE` with the `RIGHT` and `LEFT` arguments',
  }),
  moves(`brpoplpush ${TWO_LISTS} timeout:double`, 4, '2.2.0', 'As RPOPLPUSH, but waits.', rpoplpush, {
    ...FRACTIONS,
    ...BLOCKING_MOVE,
    deprecatedSince: '6.2.0',
    replacedBy: '`BLMOVE` with the `RIGHT` and `LEFT` arguments',
  }),
  waits('blpop key@0... timeout:double', -3, '2.0.0', 'Pops the head of a list, waiting for one.', blpop),
  waits('brpop key@0... timeout:double', -3, '2.0.0', 'Pops the tail of a list, waiting for one.', brpop),
  pops(`lmpop ${SOME_LISTS}`, -4, '7.0.0', 'Takes elements off the first list that has any.', lmpop),
  pops(`blmpop timeout:double ${SOME_LISTS}`, -5, '7.0.0', 'As LMPOP, waiting for an element.', blmpop, {
    flags: ['write', 'blocking', 'movablekeys'],
    keys: [keysCountedAt(2, 'RW', 'access', 'delete')],
  }),
];

/** An element that moves within one list. */
const rotated = new ByteRange();

/** LEFT or RIGHT; null after an error. */
function endAt({ reply }: Client, request: Request, index: number): ListEnd | null {
  if (request.isWord(index, 'left')) return HEAD;
  if (request.isWord(index, 'right')) return TAIL;
  reply.error(SYNTAX_ERROR);
  return null;
}

function lmove(client: Client, request: Request): void {
  const fromEnd = endAt(client, request, 3);
  const toEnd = fromEnd === null ? null : endAt(client, request, 4);
  if (fromEnd !== null && toEnd !== null) move(client, request, fromEnd, toEnd, 'LMOVE', 5);
}

function rpoplpush(client: Client, request: Request): void {
  move(client, request, TAIL, HEAD, 'RPOPLPUSH', 3);
}

/** `name` and `arity` are those of the form that does not block. The blocking form has its timeout as one more argument. */
function move(
  client: Client,
  request: Request,
  fromEnd: ListEnd,
  toEnd: ListEnd,
  name: string,
  arity: number,
): void {
  const { database, reply } = client;
  const blocks = request.count > arity;
  const timeoutMs = blocks ? timeoutAt(client, request, arity) : 0;
  if (Number.isNaN(timeoutMs)) return;
  const from = database.at(request, 1);
  const source = writeAs(client, from, LIST);
  if (source === null) return;
  if (!from.exists)
    return blocks ? waitForList(client, request, 1, 2, timeoutMs, nullBulk) : reply.nullBulk();
  const to = request.areEqual(1, 2) ? from : database.at(request, 2);
  const target = to === from ? source : writeAs(client, to, LIST);
  if (target === null) return;
  const { isHead } = fromEnd;
  source.seek(isHead ? 0 : source.size - 1);
  const { bytes, start, end } = source;
  reply.bulkBuffer(bytes, start, end);
  if (to === from) copyBytes(bytes, start, rotated.reserve(end - start).bytes, 0, end - start);
  else target.push(toEnd.isHead, bytes, start, end);
  source.trim(isHead ? 1 : 0, isHead ? 0 : 1);
  if (to === from) {
    target.push(toEnd.isHead, rotated.bytes, 0, rotated.end);
    rotated.clear();
  }
  to.changed(toEnd.pushed, 0);
  from.changed(fromEnd.popped);
  if (blocks) client.server.dispatcher.propagateAs(client, arity)?.text(name).copy(request, 1, arity);
}

function blpop(client: Client, request: Request): void {
  popOrWait(client, request, HEAD);
}

function brpop(client: Client, request: Request): void {
  popOrWait(client, request, TAIL);
}

function popOrWait(client: Client, request: Request, end: ListEnd): void {
  const keysEnd = request.count - 1;
  const timeoutMs = timeoutAt(client, request, keysEnd);
  if (!Number.isNaN(timeoutMs) && !popFromFirst(client, request, 1, keysEnd, end, 0))
    waitForList(client, request, 1, keysEnd, timeoutMs, nullArray);
}

function lmpop(client: Client, request: Request): void {
  popSeveral(client, request, false);
}

function blmpop(client: Client, request: Request): void {
  popSeveral(client, request, true);
}

function popSeveral(client: Client, request: Request, blocks: boolean): void {
  const { reply } = client;
  const keysStart = blocks ? 3 : 2;
  const keysEnd =
    keysStart + integerFrom(client, request, keysStart - 1, 1, 'ERR numkeys should be greater than 0');
  if (Number.isNaN(keysEnd)) return;
  if (keysEnd >= request.count) return reply.error(SYNTAX_ERROR);
  const end = endAt(client, request, keysEnd);
  if (end === null) return;
  const hasCount = request.count > keysEnd + 1;
  if (hasCount && (request.count !== keysEnd + 3 || !request.isWord(keysEnd + 1, 'count')))
    return reply.error(SYNTAX_ERROR);
  const count = hasCount
    ? integerFrom(client, request, keysEnd + 2, 1, 'ERR count should be greater than 0')
    : 1;
  if (Number.isNaN(count)) return;
  const timeoutMs = blocks ? timeoutAt(client, request, 1) : 0;
  if (Number.isNaN(timeoutMs) || popFromFirst(client, request, keysStart, keysEnd, end, count)) return;
  if (blocks) waitForList(client, request, keysStart, keysEnd, timeoutMs, nullArray);
  else reply.nullArray();
}

/**
 * Pops from the first of some keys that exists. Returns false if there is none, and has then written no reply.
 * @param wanted the most elements for an array; 0 for a single element without an array
 */
function popFromFirst(
  client: Client,
  request: Request,
  keysStart: number,
  keysEnd: number,
  end: ListEnd,
  wanted: number,
): boolean {
  const { database, reply, server } = client;
  for (let i = keysStart; i < keysEnd; i++) {
    server.keyspace.reuseEntries();
    const entry = database.at(request, i);
    const list = writeAs(client, entry, LIST);
    if (list === null) return true;
    if (!entry.exists) continue;
    const count = wanted === 0 ? 1 : Math.min(wanted, list.size);
    reply.arrayHeader(2);
    reply.bulkBuffer(request.buffer, request.startOf(i), request.endOf(i));
    if (wanted > 0) reply.arrayHeader(count);
    popElements(client, entry, list, end, count);
    const writer = server.dispatcher
      .propagateAs(client, wanted > 0 ? 3 : 2)
      ?.text(end.popCommand)
      .copy(request, i);
    if (wanted > 0) writer?.integer(count);
    return true;
  }
  return false;
}

/** Blocks the client until one of the keys holds a list. Replies at once when the client must not block. */
function waitForList(
  client: Client,
  request: Request,
  keysStart: number,
  keysEnd: number,
  timeoutMs: number,
  onTimeout: (client: Client) => void,
): void {
  const { blocking } = client.server;
  if (!blocking.mayBlock(client)) return onTimeout(client);
  const keys: string[] = [];
  for (let i = keysStart; i < keysEnd; i++) keys.push(request.text(i));
  blocking.blockOnKeys(client, { keys, type: LIST.code, timeoutMs, onTimeout });
}

function nullArray({ reply }: Client): void {
  reply.nullArray();
}

function nullBulk({ reply }: Client): void {
  reply.nullBulk();
}
