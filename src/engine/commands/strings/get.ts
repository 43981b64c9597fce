/** Commands that read string values, among them GETDEL and GETEX, which also change the key. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { DELETED } from '../../../data/keyspace/key-events.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keyRange } from '../../server/dispatch/command.js';
import { prefetchAhead } from '../../server/dispatch/prefetch.js';
import { writeString } from '../../../data/value-types/string/string.js';
import { STRING } from '../../../data/value-types/string/type.js';
import { integerAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR, WRONG_TYPE } from '../error-texts.js';
import { applyExpiry, clearExpiry, expireFormAt, expireTimeAt, type ExpireForm } from '../expire-time.js';
import { readAs } from '../typed-key-lookup.js';

const reads = commandsWith({
  group: 'string',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [keyAt(1, 'RO', 'access')],
});
const PART = { complexity: 'O(N) in the bytes returned', flags: ['readonly'] } as const;

export const getCommands = [
  reads('get key@0', 2, '1.0.0', 'Reads a string.', get),
  reads('mget key@0...', -2, '1.0.0', 'Reads several strings.', mget, {
    complexity: 'O(N) in the keys given',
    keys: [keyRange(1, -1, 1, 'RO', 'access')],
    tips: ['request_policy:multi_shard'],
  }),
  reads('getdel key@0', 2, '6.2.0', 'Reads a string and deletes the key.', getdel, {
    flags: ['write', 'fast'],
    keys: [keyAt(1, 'RW', 'access', 'delete')],
  }),
  reads(
    'getex key@0 [expiration<EX=seconds:integer|PX=milliseconds:integer|EXAT=unix-time-seconds:unix-time|PXAT=unix-time-milliseconds:unix-time|PERSIST>]',
    -2,
    '6.2.0',
    'Reads a string and sets or clears its time to live.',
    getex,
    { flags: ['write', 'fast'], keys: [keyAt(1, 'RW', 'access', 'update')] },
  ),
  reads('strlen key@0', 2, '2.2.0', 'Tells the length of a string.', strlen, { keys: [keyAt(1, 'RO')] }),
  reads('getrange key@0 start:integer end:integer', 4, '2.4.0', 'Reads part of a string.', getrange, PART),
  reads('substr key@0 start:integer end:integer', 4, '1.0.0', 'Reads part of a string.', getrange, {
    ...PART,
    deprecatedSince: '2.0.0',
    replacedBy: '`GETRANGE`',
  }),
];

/** Replies with the value, or with null when the key does not exist. Returns false after an error for another type. */
export function replyWithValue({ reply }: Client, entry: Entry): boolean {
  if (entry.forRead().type === TypeCode.String) writeString(reply, entry);
  else if (entry.exists) {
    reply.error(WRONG_TYPE);
    return false;
  } else reply.nullBulk();
  return true;
}

function get(client: Client, request: Request): void {
  replyWithValue(client, client.database.at(request, 1));
}

function mget({ database, reply }: Client, request: Request): void {
  reply.arrayHeader(request.count - 1);
  for (let i = 1; i < request.count; i++) {
    database.keyspace.reuseEntries();
    prefetchAhead(database.table, request, i);
    const entry = database.at(request, i).forRead();
    if (entry.type === TypeCode.String) writeString(reply, entry);
    else reply.nullBulk();
  }
}

function getdel(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  if (!replyWithValue(client, entry) || !entry.exists) return;
  entry.remove();
  entry.changed(DELETED);
  client.server.dispatcher.propagateAs(client, 2)?.text('DEL').copy(request, 1);
}

function getex(client: Client, request: Request): void {
  const { reply } = client;
  let persists = false;
  let form: ExpireForm | null = null;
  let timeAt = 0;
  for (let i = 2; i < request.count; i++) {
    if (request.isWord(i, 'persist') && form === null) {
      persists = true;
      continue;
    }
    const found = expireFormAt(request, i);
    if (found === null || persists || i + 1 === request.count || (form !== null && form !== found))
      return reply.error(SYNTAX_ERROR);
    form = found;
    timeAt = ++i;
  }
  const entry = client.database.at(request, 1).forRead();
  if (!entry.exists) return reply.nullBulk();
  if (entry.type !== TypeCode.String) return reply.error(WRONG_TYPE);
  const atMs = form === null ? 0 : expireTimeAt(client, request, timeAt, form, true);
  if (Number.isNaN(atMs)) return;
  writeString(reply, entry);
  if (form !== null) applyExpiry(client, request, entry.forWrite(), atMs);
  else if (persists && clearExpiry(entry.forWrite()))
    client.server.dispatcher.propagateAs(client, 2)?.text('PERSIST').copy(request, 1);
}

function strlen(client: Client, request: Request): void {
  const value = readAs(client, request, 1, STRING);
  if (value !== null) client.reply.integer(value.length);
}

/** Both ends are included; negative ones count from the end. */
function getrange(client: Client, request: Request): void {
  const first = integerAt(client, request, 2);
  const last = Number.isNaN(first) ? NaN : integerAt(client, request, 3);
  const value = Number.isNaN(last) ? null : readAs(client, request, 1, STRING);
  if (value === null) return;
  const { bytes, start, length } = value;
  const from = first < 0 ? Math.max(0, length + first) : first;
  const to = Math.min(last < 0 ? Math.max(0, length + last) : last, length - 1);
  if (from > to || (first < 0 && last < 0 && first > last)) client.reply.bulk('');
  else client.reply.bulkBuffer(bytes, start + from, start + to + 1);
}
