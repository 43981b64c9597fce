/**
 * ZADD, ZPOPMIN and ZSCORE with their arguments as bytes. They use the sorted set where it lies, unless they have options or a
 * change has effects that need strings.
 */
import { USE_STRINGS, type Database } from '../../keyspace/database.js';
import { findField } from '../../keyspace/packed/changes.js';
import { popPackedMinimum, setPackedScore } from '../../keyspace/packed/sorted-sets.js';
import { Packed } from '../../keyspace/store/packed-collections.js';
import { scoreAt } from '../../keyspace/store/packed-elements.js';
import { SortedSetValue } from '../../keyspace/values/sorted-set-value.js';
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { WRONG_TYPE } from '../error-texts.js';
import { addTexts } from './members.js';
import { MINIMUM, popTexts } from './pops.js';

export function addMembers(client: Client, request: Request): void {
  const added = request.count === 4 ? addInPlace(client.database, request) : USE_STRINGS;
  if (added === USE_STRINGS) addTexts(client, request.texts(), false);
  else client.reply.integer(added);
}

function addInPlace(database: Database, request: Request): number {
  const { buffer } = request;
  const score = request.double(2);
  if (Number.isNaN(score)) return USE_STRINGS;
  const address = database.findQuiet(request, 1);
  if (address === USE_STRINGS) return USE_STRINGS;
  const set = address === 0 ? null : database.entries.records.object(address);
  if (set === null) return setPackedScore(database, address, request, score);
  if (!(set instanceof SortedSetValue)) return USE_STRINGS;
  const change = set.setBytes(buffer, request.startOf(3), request.endOf(3), score);
  if (change !== 'unchanged') database.changedQuietly(address, 1);
  return change === 'added' ? 1 : 0;
}

export function popMinimum(client: Client, request: Request): void {
  if (request.count !== 2 || !popInPlace(client, request)) popTexts(client, request.texts(), MINIMUM);
}

function popInPlace({ database, reply }: Client, request: Request): boolean {
  const address = database.findQuiet(request, 1);
  if (address === USE_STRINGS) return false;
  if (address === 0) {
    reply.arrayHeader(0);
    return true;
  }
  const { records } = database.entries;
  if (records.packedKind(address) === Packed.SortedSet) {
    reply.arrayHeader(2);
    popPackedMinimum(database, address, reply);
    return true;
  }
  const set = records.object(address);
  const lowest = set instanceof SortedSetValue ? set.at(0) : undefined;
  if (!(set instanceof SortedSetValue) || lowest === undefined) return false;
  reply.arrayHeader(2);
  reply.bulk(lowest.key);
  reply.double(lowest.score);
  set.delete(lowest.key);
  database.changedQuietly(address, 1);
  if (set.size === 0) database.removeQuietly(address);
  return true;
}

export function memberScore({ database, reply }: Client, request: Request): void {
  const { buffer } = request;
  const address = database.findBytes(request, 1);
  const { records } = database.entries;
  if (address === 0) return reply.nullBulk();
  if (records.packedKind(address) === Packed.SortedSet) {
    const at = findField(database, address, buffer, request.startOf(2), request.endOf(2));
    if (at === -1) reply.nullBulk();
    else reply.double(scoreAt(records.bytes(address), records.valueStart(address) + at));
    return;
  }
  const set = records.object(address);
  if (!(set instanceof SortedSetValue)) return reply.error(WRONG_TYPE);
  const score = set.score(request.text(2));
  if (score === undefined) reply.nullBulk();
  else reply.double(score);
}
