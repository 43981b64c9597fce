/** Commands about given keys of any type. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { DELETED, keyEvent, type KeyEvent } from '../../../data/keyspace/key-events.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keyRange } from '../../server/dispatch/command.js';
import { prefetchAhead } from '../../server/dispatch/prefetch.js';
import { typeOf } from '../../../data/value-types/index.js';
import { commandsWith } from '../declaration.js';
import { NO_SUCH_KEY, SAME_OBJECT, SYNTAX_ERROR } from '../error-texts.js';
import { mayAllocate } from '../memory-check.js';
import { databaseAt } from './databases.js';

/** Redis frees values with a greater effort in the background. */
const LAZY_FREE_EFFORT = 64;

const RENAME_FROM = keyEvent('Generic', 'rename_from');
const RENAME_TO = keyEvent('Generic', 'rename_to');
const MOVE_FROM = keyEvent('Generic', 'move_from');
const MOVE_TO = keyEvent('Generic', 'move_to');
const COPY_TO = keyEvent('Generic', 'copy_to');

const MANY = {
  group: 'generic',
  complexity: 'O(N) in the keys given',
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
};
const deletes = commandsWith({
  ...MANY,
  flags: ['write', 'fast'],
  keys: [keyRange(1, -1, 1, 'RM', 'delete')],
});
const counts = commandsWith({ ...MANY, flags: ['readonly', 'fast'], keys: [keyRange(1, -1, 1, 'RO')] });
const single = commandsWith({ group: 'generic', complexity: 'O(1)', flags: ['write', 'fast'] });

export const keyCommands = [
  deletes('del key@0...', -2, '1.0.0', 'Deletes keys.', del, { flags: ['write'] }),
  deletes('unlink key@0...', -2, '4.0.0', 'Deletes keys, as DEL does.', unlink),
  counts('exists key@0...', -2, '1.0.0', 'Counts which of the keys exist.', exists, {
    changes: ['3.0.3 several keys'],
  }),
  counts('touch key@0...', -2, '3.2.1', 'Marks keys as just used, and counts those that exist.', touch),
  single('type key@0', 2, '1.0.0', 'Tells the type of a value.', type, {
    flags: ['readonly', 'fast'],
    keys: [keyAt(1, 'RO')],
  }),
  single('rename key@0 newkey@1', 3, '1.0.0', 'Renames a key, replacing the one of the new name.', rename, {
    flags: ['write'],
    keys: [keyAt(1, 'RW', 'access', 'delete'), keyAt(2, 'OW', 'update')],
  }),
  single('renamenx key@0 newkey@1', 3, '1.0.0', 'Renames a key if the new name is free.', renamenx, {
    changes: ['3.2.0 no error when both names are the same'],
    keys: [keyAt(1, 'RW', 'access', 'delete'), keyAt(2, 'OW', 'insert')],
  }),
  single('move key@0 db:integer', 3, '1.0.0', 'Moves a key to another database.', move, {
    keys: [keyAt(1, 'RW', 'access', 'update')],
  }),
  single(
    'copy source@0 destination@1 [DB=destination-db:integer] [REPLACE]',
    -3,
    '6.2.0',
    'Copies a value to another key.',
    copy,
    {
      complexity: 'O(N) in the elements of the value',
      flags: ['write', 'denyoom'],
      keys: [keyAt(1, 'RO', 'access'), keyAt(2, 'OW', 'update')],
    },
  ),
];

function del(client: Client, request: Request): void {
  deleteAll(client, request, client.server.config.values['lazyfree-lazy-user-del']);
}

function unlink(client: Client, request: Request): void {
  deleteAll(client, request, true);
}

/** @param lazily count large values as freed lazily in the statistics */
function deleteAll({ database, reply, server }: Client, request: Request, lazily: boolean): void {
  let deleted = 0;
  for (let i = 1; i < request.count; i++) {
    server.keyspace.reuseEntries();
    prefetchAhead(database.table, request, i);
    const entry = database.at(request, i).forWrite();
    if (!entry.exists) continue;
    if (lazily && typeOf(entry).freeEffort(entry) > LAZY_FREE_EFFORT) server.statistics.lazilyFreedObjects++;
    entry.remove();
    entry.changed(DELETED);
    deleted++;
  }
  reply.integer(deleted);
}

function exists(client: Client, request: Request): void {
  countExisting(client, request, false);
}

function touch(client: Client, request: Request): void {
  countExisting(client, request, true);
}

function countExisting({ database, reply }: Client, request: Request, marksAccess: boolean): void {
  let count = 0;
  for (let i = 1; i < request.count; i++) {
    database.keyspace.reuseEntries();
    prefetchAhead(database.table, request, i);
    const entry = database.at(request, i);
    if ((marksAccess ? entry.forRead() : entry.forInspection()).exists) count++;
  }
  reply.integer(count);
}

function type({ database, reply }: Client, request: Request): void {
  const entry = database.at(request, 1).forInspection();
  reply.simple(entry.exists ? typeOf(entry).name : 'none');
}

function rename({ database, reply }: Client, request: Request): void {
  const source = database.at(request, 1).forWrite();
  if (!source.exists) return reply.error(NO_SUCH_KEY);
  if (!request.areEqual(1, 2)) transfer(source, database.at(request, 2).forWrite(), RENAME_FROM, RENAME_TO);
  reply.ok();
}

function renamenx({ database, reply }: Client, request: Request): void {
  const source = database.at(request, 1).forWrite();
  if (!source.exists) return reply.error(NO_SUCH_KEY);
  const target = database.at(request, 2).forWrite();
  reply.integer(target.exists ? 0 : 1);
  if (!target.exists) transfer(source, target, RENAME_FROM, RENAME_TO);
}

function move(client: Client, request: Request): void {
  const { database, reply } = client;
  if (client.server.mode === 'cluster') return reply.error('ERR MOVE is not allowed in cluster mode');
  const other = databaseAt(client, request, 2);
  if (other === null) return;
  if (other === database) return reply.error(SAME_OBJECT);
  const source = database.at(request, 1).forWrite();
  const target = source.exists ? other.at(request, 1).forWrite() : null;
  if (target === null || target.exists) return reply.integer(0);
  transfer(source, target, MOVE_FROM, MOVE_TO);
  reply.integer(1);
}

function transfer(source: Entry, target: Entry, fromEvent: KeyEvent, toEvent: KeyEvent): void {
  if (target.exists) target.remove();
  target.replace(source, source.expiresAtMs);
  source.remove();
  source.changed(fromEvent, 0);
  target.changed(toEvent);
}

function copy(client: Client, request: Request): void {
  const { database, reply } = client;
  let other = database;
  let replaces = false;
  for (let i = 3; i < request.count; i++) {
    if (request.isWord(i, 'replace')) replaces = true;
    else if (request.isWord(i, 'db') && i + 1 < request.count) {
      const chosen = databaseAt(client, request, ++i);
      if (chosen === null) return;
      other = chosen;
    } else return reply.error(SYNTAX_ERROR);
  }
  if (other === database && request.areEqual(1, 2)) return reply.error(SAME_OBJECT);
  const source = database.at(request, 1).forRead();
  const target = other.at(request, 2).forWrite();
  if (!source.exists || (target.exists && !replaces)) return reply.integer(0);
  if (!mayAllocate(client, source.sizeBytes)) return;
  const value = source.copyForMove();
  if (target.exists) target.remove();
  target.replace(value, source.expiresAtMs);
  target.changed(COPY_TO);
  reply.integer(1);
}
