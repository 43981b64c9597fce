/** Commands about keys of any type: DEL, EXISTS, TYPE, RENAME, COPY, MOVE, KEYS, RANDOMKEY. */
import { copyOf } from '../../keyspace/values/value.js';
import { isWord } from '../../resp/ascii.js';
import { matchesGlob } from '../../resp/glob.js';
import { freeEffort, LAZY_FREE_EFFORT } from '../../keyspace/values/free-effort.js';
import type { Client } from '../../server/clients/client.js';
import { EventClass } from '../../server/keys/notifications.js';
import { DATABASE_OUT_OF_RANGE, NO_SUCH_KEY, SAME_OBJECT, SYNTAX_ERROR } from '../error-texts.js';
import { notify } from '../lookups.js';
import { databaseIndexArgument } from './databases.js';

/** The number of attempts after which RANDOMKEY on a replica may return an expired key. */
const MAX_TRIES = 100;

export function deleteKeys(client: Client, args: string[]): void {
  deleteAll(client, args, client.server.config.values['lazyfree-lazy-user-del']);
}

export function unlinkKeys(client: Client, args: string[]): void {
  deleteAll(client, args, true);
}

/**
 * Deletes keys. Deleting takes constant time for a value of any size.
 * @param lazily count large values as freed lazily in the statistics
 */
function deleteAll(client: Client, args: string[], lazily: boolean): void {
  const { database, server } = client;
  let deleted = 0;
  for (let i = 1; i < args.length; i++) {
    const value = lazily ? database.peek(args[i])?.value : undefined;
    if (!database.delete(args[i])) continue;
    if (value !== undefined && freeEffort(value) > LAZY_FREE_EFFORT) server.statistics.lazilyFreedObjects++;
    database.modified(args[i]);
    notify(client, EventClass.Generic, 'del', args[i]);
    deleted++;
  }
  client.reply.integer(deleted);
}

export function exists(client: Client, args: string[]): void {
  let count = 0;
  for (let i = 1; i < args.length; i++) {
    if (client.database.readEntry(args[i]) !== undefined) count++;
  }
  client.reply.integer(count);
}

export function touch(client: Client, args: string[]): void {
  let count = 0;
  for (let i = 1; i < args.length; i++) {
    if (client.database.read(args[i]) !== undefined) count++;
  }
  client.reply.integer(count);
}

export function type(client: Client, args: string[]): void {
  const entry = client.database.readEntry(args[1]);
  client.reply.simple(entry === undefined ? 'none' : entry.type);
}

export function rename(client: Client, args: string[]): void {
  if (renameKey(client, args[1], args[2], false) !== 'no such key') client.reply.ok();
}

export function renameIfMissing(client: Client, args: string[]): void {
  const outcome = renameKey(client, args[1], args[2], true);
  if (outcome !== 'no such key') client.reply.integer(outcome === 'renamed' ? 1 : 0);
}

function renameKey(
  client: Client,
  from: string,
  to: string,
  onlyIfMissing: boolean,
): 'renamed' | 'left' | 'no such key' {
  const { database } = client;
  const entry = database.entryForWrite(from);
  if (entry === undefined) {
    client.reply.error(NO_SUCH_KEY);
    return 'no such key';
  }
  if (from === to || (onlyIfMissing && database.exists(to))) return 'left';
  const { value, expiresAtMs } = entry;
  database.delete(to);
  database.remove(entry);
  database.add(to, value, expiresAtMs);
  database.touched(from);
  database.modified(to);
  notify(client, EventClass.Generic, 'rename_from', from);
  notify(client, EventClass.Generic, 'rename_to', to);
  return 'renamed';
}

export function move(client: Client, args: string[]): void {
  const { database: source, reply, server } = client;
  if (server.mode === 'cluster') {
    reply.error('ERR MOVE is not allowed in cluster mode');
    return;
  }
  const key = args[1];
  const index = databaseIndexArgument(client, args[2]);
  if (Number.isNaN(index)) return;
  const target = server.keyspace.databases[index];
  if (target === undefined || source === target) {
    reply.error(target === undefined ? DATABASE_OUT_OF_RANGE : SAME_OBJECT);
    return;
  }
  const entry = source.entryForWrite(key);
  if (entry === undefined || target.entryForWrite(key) !== undefined) {
    reply.integer(0);
    return;
  }
  const { value, expiresAtMs } = entry;
  source.remove(entry);
  target.add(key, value, expiresAtMs);
  source.touched(key);
  target.modified(key);
  server.notify(EventClass.Generic, 'move_from', key, source.index);
  server.notify(EventClass.Generic, 'move_to', key, target.index);
  reply.integer(1);
}

export function copy(client: Client, args: string[]): void {
  const { database: source, reply, server } = client;
  const [, from, to] = args;
  let target = source;
  let replace = false;
  for (let i = 3; i < args.length; i++) {
    if (isWord(args[i], 'replace')) {
      replace = true;
    } else if (isWord(args[i], 'db') && i + 1 < args.length) {
      const index = databaseIndexArgument(client, args[++i]);
      if (Number.isNaN(index)) return;
      const chosen = server.keyspace.databases[index];
      if (chosen === undefined) {
        reply.error(DATABASE_OUT_OF_RANGE);
        return;
      }
      target = chosen;
    } else {
      reply.error(SYNTAX_ERROR);
      return;
    }
  }
  if (source === target && from === to) {
    reply.error(SAME_OBJECT);
    return;
  }
  const value = source.read(from);
  const taken = target.entryForWrite(to);
  if (value === undefined || (taken !== undefined && !replace)) {
    reply.integer(0);
    return;
  }
  const expiresAtMs = source.peek(from)?.expiresAtMs ?? null;
  if (taken !== undefined) target.remove(taken);
  target.add(to, copyOf(value), expiresAtMs);
  target.modified(to);
  server.notify(EventClass.Generic, 'copy_to', to, target.index);
  reply.integer(1);
}

export function keys(client: Client, args: string[]): void {
  const { database, reply } = client;
  const pattern = args[1];
  const { hiddenSlots } = database.keyspace;
  const found: string[] = [];
  database.entries.forEach((entry) => {
    if (database.isExpired(entry) || hiddenSlots?.hasKey(entry.key) === true) return;
    if (pattern === '*' || matchesGlob(pattern, entry.key)) found.push(entry.key);
  });
  reply.arrayHeader(found.length);
  for (const key of found) reply.bulk(key);
}

export function randomKey(client: Client): void {
  const { database, reply, server } = client;
  const { hiddenSlots } = server.keyspace;
  const isEmpty = hiddenSlots !== null && server.keyspace.visibleSize(database) === 0;
  for (let tries = 1; ; tries++) {
    const entry = isEmpty ? undefined : database.entries.randomEntry(server.platform.random);
    if (entry === undefined) {
      reply.nullBulk();
      return;
    }
    if (hiddenSlots?.hasKey(entry.key) === true) continue;
    // A replica does not delete expired keys. When all its keys may have expired, the search must end after
    // some attempts.
    const mayGiveUp = tries > MAX_TRIES && database.expiringSize === database.size;
    if (database.peek(entry.key) !== undefined || (mayGiveUp && server.keyspace.expiryMode !== 'delete')) {
      reply.bulk(entry.key);
      return;
    }
  }
}
