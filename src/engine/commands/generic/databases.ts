/** Commands about numbered databases: DBSIZE, SWAPDB, FLUSHDB, FLUSHALL. */
import type { Database } from '../../../data/keyspace/database.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { integerInRange } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { DATABASE_OUT_OF_RANGE, SYNTAX_ERROR } from '../error-texts.js';

const INT_MAX = 0x7fffffff;
const INT_MIN = -0x80000000;

const changes = commandsWith({ group: 'server', flags: ['write'], categories: ['keyspace', 'dangerous'] });
const FLUSH_OPTION = '[flush-type<ASYNC^4.0.0|SYNC^6.2.0>]';
const FLUSHES = {
  changes: ['4.0.0 the option `ASYNC`', '6.2.0 the option `SYNC`'],
  complexity: 'O(N) in the keys',
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
};

export const databaseCommands = [
  changes('dbsize', 1, '1.0.0', 'Counts the keys of the database.', dbsize, {
    complexity: 'O(1)',
    flags: ['readonly', 'fast'],
    categories: ['keyspace'],
    tips: ['request_policy:all_shards', 'response_policy:agg_sum'],
  }),
  changes('swapdb index1:integer index2:integer', 3, '4.0.0', 'Exchanges two databases.', swapdb, {
    complexity: 'O(N) in the clients that watch or wait for keys',
    flags: ['write', 'fast'],
  }),
  changes(`flushdb ${FLUSH_OPTION}`, -1, '1.0.0', 'Deletes all keys of the database.', flushdb, FLUSHES),
  changes(`flushall ${FLUSH_OPTION}`, -1, '1.0.0', 'Deletes all keys of all databases.', flushall, FLUSHES),
];

/** The database whose number is an argument; null after an error reply. */
export function databaseAt(client: Client, request: Request, index: number): Database | null {
  const number = integerInRange(client, request.text(index), INT_MIN, INT_MAX);
  const { databases } = client.server.keyspace;
  if (number >= 0 && number < databases.length) return databases[number];
  if (!Number.isNaN(number)) client.reply.error(DATABASE_OUT_OF_RANGE);
  return null;
}

function dbsize({ database, reply }: Client): void {
  reply.integer(database.keyspace.visibleSize(database));
}

function swapdb(client: Client, request: Request): void {
  const { server, reply } = client;
  if (server.mode === 'cluster') return reply.error('ERR SWAPDB is not allowed in cluster mode');
  for (const [i, name] of ['first', 'second'].entries()) {
    const index = request.safeInteger(i + 1);
    if (!(index >= INT_MIN && index <= INT_MAX)) return reply.error(`ERR invalid ${name} DB index`);
  }
  const first = databaseAt(client, request, 1);
  const second = first === null ? null : databaseAt(client, request, 2);
  if (first === null || second === null) return;
  const { keyspace, blocking } = server;
  if (first !== second) {
    keyspace.swap(first, second);
    blocking.databaseReplaced(first);
    blocking.databaseReplaced(second);
  }
  keyspace.dirty++;
  reply.ok();
}

function flushdb(client: Client, request: Request): void {
  flush(client, request, [client.database]);
}

function flushall(client: Client, request: Request): void {
  const { keyspace, flushAllListeners } = client.server;
  if (flush(client, request, keyspace.databases)) for (const listener of flushAllListeners) listener();
}

/** Returns false after an error reply. SYNC and ASYNC act the same, because dropping a table takes constant time. */
function flush(client: Client, request: Request, databases: readonly Database[]): boolean {
  const { count } = request;
  if (count > 2 || (count === 2 && !request.isWord(1, 'sync') && !request.isWord(1, 'async'))) {
    client.reply.error(SYNTAX_ERROR);
    return false;
  }
  const { keyspace, blocking, tracking, dispatcher } = client.server;
  for (const database of databases) {
    keyspace.dirty += database.flush();
    blocking.databaseReplaced(database);
  }
  tracking.flushed();
  // Propagated even if no key was deleted, because a replica may have keys that the master lacks.
  dispatcher.propagateAs(client, count)?.text(request.text(0)).copy(request, 1, count);
  client.reply.ok();
  return true;
}
