/** Commands that move an element between lists or pop from one of several lists, and their blocking forms. */
import { ByteRange } from '../../../base/resp/byte-range.js';
import { copyBytes } from '../../../base/resp/buffer-operations.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keyRange, keysCountedAt } from '../../server/dispatch/command.js';
import { LIST } from '../../../data/value-types/list/type.js';
import { timeoutAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { writeAs } from '../typed-key-lookup.js';
import { multiPop, blockingPop } from '../multi-key-pops.js';
import { HEAD, TAIL, type ListEnd } from './push-pop.js';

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
  waits(
    'blpop key@0... timeout:double',
    -3,
    '2.0.0',
    'Pops the head of a list, waiting for one.',
    blockingPop(HEAD),
  ),
  waits(
    'brpop key@0... timeout:double',
    -3,
    '2.0.0',
    'Pops the tail of a list, waiting for one.',
    blockingPop(TAIL),
  ),
  pops(
    `lmpop ${SOME_LISTS}`,
    -4,
    '7.0.0',
    'Takes elements off the first list that has any.',
    multiPop(HEAD, TAIL, false),
  ),
  pops(
    `blmpop timeout:double ${SOME_LISTS}`,
    -5,
    '7.0.0',
    'As LMPOP, waiting for an element.',
    multiPop(HEAD, TAIL, true),
    {
      flags: ['write', 'blocking', 'movablekeys'],
      keys: [keysCountedAt(2, 'RW', 'access', 'delete')],
    },
  ),
];

/** An element that moves within one list. */
const rotated = new ByteRange();

/** LEFT or RIGHT; null after an error reply. */
function endAt({ reply }: Client, request: Request, index: number): ListEnd | null {
  if (request.isWord(index, HEAD.word)) return HEAD;
  if (request.isWord(index, TAIL.word)) return TAIL;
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
  const { blocking, dispatcher } = client.server;
  const blocks = request.count > arity;
  const timeoutMs = blocks ? timeoutAt(client, request, arity) : 0;
  if (Number.isNaN(timeoutMs)) return;
  const from = database.at(request, 1);
  const source = writeAs(client, from, LIST);
  if (source === null) return;
  if (!from.exists) {
    if (!blocks || !blocking.mayBlock(client)) return reply.nullBulk();
    return blocking.blockOnKeys(client, {
      keys: [from.key],
      type: LIST.code,
      timeoutMs,
      onTimeout: nullBulk,
    });
  }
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
  if (blocks) dispatcher.propagateAs(client, arity)?.text(name).copy(request, 1, arity);
}

function nullBulk({ reply }: Client): void {
  reply.nullBulk();
}
