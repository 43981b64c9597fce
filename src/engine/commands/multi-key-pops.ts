/** The commands of lists and sorted sets that pop from the first of several keys, or wait until one of them exists. */
import type { Entry } from '../../data/keyspace/entry.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import type { CommandHandler } from '../server/dispatch/command.js';
import type { ValueType } from '../../data/value-types/value-type.js';
import { integerFrom, timeoutAt } from './arguments.js';
import { SYNTAX_ERROR } from './error-texts.js';
import { writeAs } from './typed-key-lookup.js';

/** One end of the collections of a type. */
export interface PopEnd<Handle> {
  readonly type: ValueType<Handle>;
  /** The argument that chooses this end, in lower case. */
  readonly word: string;
  /** The command that is propagated. */
  readonly popCommand: string;
  /** The number of reply elements that {@link pop} writes without a count. */
  readonly repliesPerElement: number;
  /** Writes an array of `count` elements, or one element without an array for 0. It removes them and reports the change. */
  readonly pop: (client: Client, entry: Entry, handle: Handle, count: number) => void;
}

/** BLPOP, BZPOPMIN and their relatives. */
export function blockingPop<Handle>(end: PopEnd<Handle>): CommandHandler {
  return (client, request) => {
    const timeoutMs = timeoutAt(client, request, request.count - 1);
    if (!Number.isNaN(timeoutMs)) popFromFirst(client, request, 1, request.count - 1, end, 0, timeoutMs);
  };
}

/** LMPOP and ZMPOP, or BLMPOP and BZMPOP. */
export function multiPop<Handle>(
  first: PopEnd<Handle>,
  last: PopEnd<Handle>,
  blocks: boolean,
): CommandHandler {
  return (client, request) => {
    const from = blocks ? 3 : 2;
    const to = from + integerFrom(client, request, from - 1, 1, 'ERR numkeys should be greater than 0');
    if (Number.isNaN(to)) return;
    const hasCount = request.count > to + 2 && request.isWord(to + 1, 'count');
    if (!hasCount && request.count !== to + 1) return client.reply.error(SYNTAX_ERROR);
    const end = request.isWord(to, first.word) ? first : request.isWord(to, last.word) ? last : null;
    if (end === null) return client.reply.error(SYNTAX_ERROR);
    const count = hasCount
      ? integerFrom(client, request, to + 2, 1, 'ERR count should be greater than 0')
      : 1;
    if (Number.isNaN(count)) return;
    if (request.count > to + 3) return client.reply.error(SYNTAX_ERROR);
    const timeoutMs = blocks ? timeoutAt(client, request, 1) : null;
    if (!Number.isNaN(timeoutMs)) popFromFirst(client, request, from, to, end, count, timeoutMs);
  };
}

/** @param timeoutMs null if the command does not block */
function popFromFirst<Handle>(
  client: Client,
  request: Request,
  from: number,
  to: number,
  end: PopEnd<Handle>,
  wanted: number,
  timeoutMs: number | null,
): void {
  const { reply, server } = client;
  for (let i = from; i < to; i++) {
    server.keyspace.reuseEntries();
    const entry = client.database.at(request, i);
    const handle = writeAs(client, entry, end.type);
    if (handle === null) return;
    if (!entry.exists) continue;
    const count = Math.min(wanted, entry.size) | 0;
    reply.arrayHeader(count === 0 ? 1 + end.repliesPerElement : 2);
    reply.bulkBuffer(request.buffer, request.startOf(i), request.endOf(i));
    end.pop(client, entry, handle, count);
    const writer = server.dispatcher.propagateAs(client, count === 0 ? 2 : 3);
    writer?.text(end.popCommand).copy(request, i);
    if (count > 0) writer?.integer(count);
    return;
  }
  if (timeoutMs === null || !server.blocking.mayBlock(client)) return reply.nullArray();
  const keys: string[] = [];
  for (let i = from; i < to; i++) keys.push(request.text(i));
  server.blocking.blockOnKeys(client, { keys, type: end.type.code, timeoutMs, onTimeout: nullArray });
}

function nullArray({ reply }: Client): void {
  reply.nullArray();
}
