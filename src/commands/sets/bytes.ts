/**
 * SADD and SISMEMBER with their arguments as bytes. They use the set where it lies, unless a change has effects that need
 * strings.
 */
import { USE_STRINGS, type Database } from '../../keyspace/database.js';
import { hasInteger } from '../../keyspace/packed/integer-sets.js';
import { addPackedMembers, hasMember } from '../../keyspace/packed/sets.js';
import { Packed } from '../../keyspace/store/packed-collections.js';
import { SetValue } from '../../keyspace/values/set-value.js';
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { WRONG_TYPE } from '../error-texts.js';
import { storeMembers } from './members.js';

export function addMembers(client: Client, request: Request): void {
  const added = addInPlace(client.database, request);
  if (added === USE_STRINGS) storeMembers(client, request.texts());
  else client.reply.integer(added);
}

function addInPlace(database: Database, request: Request): number {
  const { buffer, count } = request;
  const address = database.findQuiet(request, 1);
  if (address === USE_STRINGS) return USE_STRINGS;
  const set = address === 0 ? null : database.entries.records.object(address);
  if (set === null) return addPackedMembers(database, address, request);
  if (!(set instanceof SetValue)) return USE_STRINGS;
  let added = 0;
  for (let i = 2; i < count; i++) if (set.addBytes(buffer, request.startOf(i), request.endOf(i))) added++;
  if (added > 0) database.changedQuietly(address, added);
  return added;
}

export function isMember({ database, reply }: Client, request: Request): void {
  const { buffer } = request;
  const address = database.findBytes(request, 1);
  if (address === 0) return reply.integer(0);
  const kind = database.entries.records.packedKind(address);
  const set = database.entries.records.object(address);
  if (kind === Packed.Set)
    reply.integer(hasMember(database, address, buffer, request.startOf(2), request.endOf(2)) ? 1 : 0);
  else if (kind === Packed.IntegerSet) reply.integer(hasInteger(database, address, request) ? 1 : 0);
  else if (set instanceof SetValue) reply.integer(set.has(request.text(2)) ? 1 : 0);
  else reply.error(WRONG_TYPE);
}
