/** Commands that push and pop at the ends of one list. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { keyEvent, type KeyEvent } from '../../../data/keyspace/key-events.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type CommandHandler } from '../../server/dispatch/command.js';
import type { List } from '../../../data/value-types/list/list.js';
import { LIST } from '../../../data/value-types/list/type.js';
import { countAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { wrongArgumentCount } from '../error-texts.js';
import { writeAs } from '../typed-key-lookup.js';
import type { PopEnd } from '../multi-key-pops.js';

export interface ListEnd extends PopEnd<List> {
  readonly isHead: boolean;
  readonly pushed: KeyEvent;
  readonly popped: KeyEvent;
}

export const HEAD = listEnd(true, 'lpush', 'lpop');
export const TAIL = listEnd(false, 'rpush', 'rpop');

const pushes = commandsWith({
  group: 'list',
  complexity: 'O(N) in the elements given',
  changes: ['2.4.0 several elements'],
  flags: ['write', 'denyoom', 'fast'],
  keys: [keyAt(1, 'RW', 'insert')],
});
const LATER = { changes: ['4.0.0 several elements'] };
const pops = commandsWith({
  group: 'list',
  complexity: 'O(N) in the elements returned',
  changes: ['6.2.0 the argument `count`'],
  flags: ['write', 'fast'],
  keys: [keyAt(1, 'RW', 'access', 'delete')],
});

export const pushPopCommands = [
  pushes('lpush key@0 element...', -3, '1.0.0', 'Pushes elements to the head of a list.', push(HEAD, true)),
  pushes('rpush key@0 element...', -3, '1.0.0', 'Pushes elements to the tail of a list.', push(TAIL, true)),
  pushes('lpushx key@0 element...', -3, '2.2.0', 'As LPUSH, if the list exists.', push(HEAD, false), LATER),
  pushes('rpushx key@0 element...', -3, '2.2.0', 'As RPUSH, if the list exists.', push(TAIL, false), LATER),
  pops('lpop key@0 [count:integer^6.2.0]', -2, '1.0.0', 'Takes elements off the head of a list.', pop(HEAD)),
  pops('rpop key@0 [count:integer^6.2.0]', -2, '1.0.0', 'Takes elements off the tail of a list.', pop(TAIL)),
];

function listEnd(isHead: boolean, pushName: string, popName: string): ListEnd {
  const end: ListEnd = {
    type: LIST,
    word: isHead ? 'left' : 'right',
    popCommand: popName.toUpperCase(),
    repliesPerElement: 1,
    pop(client, entry, list, count) {
      if (count > 0) client.reply.arrayHeader(count);
      popElements(client, entry, list, end, Math.max(count, 1));
    },
    isHead,
    pushed: keyEvent('List', pushName),
    popped: keyEvent('List', popName),
  };
  return end;
}

function push({ isHead, pushed }: ListEnd, creates: boolean): CommandHandler {
  return (client, request) => {
    const entry = client.database.at(request, 1);
    const list = writeAs(client, entry, LIST);
    if (list === null) return;
    if (!creates && !entry.exists) return client.reply.integer(0);
    const { buffer, count } = request;
    for (let i = 2; i < count; i++) list.push(isHead, buffer, request.startOf(i), request.endOf(i));
    client.reply.integer(list.size);
    entry.changed(pushed, count - 2);
  };
}

function pop(end: ListEnd): CommandHandler {
  return (client, request) => {
    const { reply } = client;
    if (request.count > 3) return reply.error(wrongArgumentCount(end.popped.name));
    const hasCount = request.count === 3;
    const wanted = hasCount ? countAt(client, request, 2) : 1;
    if (Number.isNaN(wanted)) return;
    const entry = client.database.at(request, 1);
    const list = writeAs(client, entry, LIST);
    if (list === null) return;
    if (!entry.exists) return hasCount ? reply.nullArray() : reply.nullBulk();
    const count = Math.min(wanted, list.size);
    if (hasCount) reply.arrayHeader(count);
    if (count > 0) popElements(client, entry, list, end, count);
  };
}

/** Writes and removes from 1 to `size` elements at an end, the outermost first. */
function popElements({ reply }: Client, entry: Entry, list: List, end: ListEnd, count: number): void {
  const { isHead } = end;
  list.seek(isHead ? 0 : list.size - 1);
  let left = count;
  do reply.bulkBuffer(list.bytes, list.start, list.end);
  while (--left > 0 && (isHead ? list.next() : list.previous()));
  list.trim(isHead ? count : 0, isHead ? 0 : count);
  entry.changed(end.popped, count);
}
