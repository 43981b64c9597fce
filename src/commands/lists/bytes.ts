/**
 * LPUSH, RPUSH, LPOP, RPOP and LRANGE with their arguments as bytes. They use the list where it lies, unless a change has
 * effects that need strings.
 */
import { USE_STRINGS, type Database } from '../../keyspace/database.js';
import { popPacked, pushPacked, writePackedRange } from '../../keyspace/packed/lists.js';
import { Packed } from '../../keyspace/store/packed-collections.js';
import { rangeStart, rangeStop } from '../../keyspace/values/list-range.js';
import { ListValue } from '../../keyspace/values/list-value.js';
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { integerArgument } from '../arguments.js';
import { WRONG_TYPE } from '../error-texts.js';
import { pushTexts, popTexts, type ListEnd } from './ends.js';

/** LPUSH and RPUSH. */
export function push(end: ListEnd): (client: Client, request: Request) => void {
  return (client, request) => {
    const length = pushInPlace(client.database, request, end.isHead);
    if (length === USE_STRINGS) pushTexts(client, request.texts(), end);
    else client.reply.integer(length);
  };
}

function pushInPlace(database: Database, request: Request, toHead: boolean): number {
  const { buffer, count } = request;
  const address = database.findQuiet(request, 1);
  if (address === USE_STRINGS) return USE_STRINGS;
  const list = address === 0 ? null : database.entries.records.object(address);
  if (list === null) return pushPacked(database, address, request, toHead);
  if (!(list instanceof ListValue)) return USE_STRINGS;
  for (let i = 2; i < count; i++) list.pushBytes(toHead, buffer, request.startOf(i), request.endOf(i));
  database.changedQuietly(address, count - 2);
  return list.length;
}

/** LPOP and RPOP. */
export function pop(end: ListEnd): (client: Client, request: Request) => void {
  return (client, request) => {
    if (request.count !== 2 || !popInPlace(client, request, end.isHead))
      popTexts(client, request.texts(), end);
  };
}

function popInPlace({ database, reply }: Client, request: Request, fromHead: boolean): boolean {
  const address = database.findQuiet(request, 1);
  if (address === USE_STRINGS) return false;
  if (address === 0) {
    reply.nullBulk();
    return true;
  }
  const { records } = database.entries;
  if (records.packedKind(address) === Packed.List) {
    popPacked(database, address, fromHead, reply);
    return true;
  }
  const list = records.object(address);
  if (!(list instanceof ListValue)) return false;
  list.popTo(reply, fromHead);
  database.changedQuietly(address, 1);
  if (list.length === 0) database.removeQuietly(address);
  return true;
}

/** LRANGE */
export function elementRange(client: Client, request: Request): void {
  const { database, reply } = client;
  const start = integerArgument(client, request.text(2));
  if (Number.isNaN(start)) return;
  const stop = integerArgument(client, request.text(3));
  if (Number.isNaN(stop)) return;
  const address = database.findBytes(request, 1);
  const { records } = database.entries;
  if (address === 0) {
    reply.arrayHeader(0);
    return;
  }
  if (records.packedKind(address) === Packed.List) {
    writePackedRange(database, address, start, stop, reply);
    return;
  }
  const list = records.object(address);
  if (!(list instanceof ListValue)) {
    reply.error(WRONG_TYPE);
    return;
  }
  const first = rangeStart(start, list.length);
  const last = rangeStop(stop, list.length);
  reply.arrayHeader(Math.max(0, last - first + 1));
  if (first <= last) list.writeRange(reply, first, last);
}
