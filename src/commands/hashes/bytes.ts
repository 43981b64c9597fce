/**
 * HSET, HMSET, HGET and HGETALL with their arguments as bytes. They use the hash where it lies, unless a change has
 * effects that need strings.
 */
import { USE_STRINGS, type Database } from '../../keyspace/database.js';
import { countElements, findField } from '../../keyspace/packed/changes.js';
import { setPackedFields } from '../../keyspace/packed/hashes.js';
import { Packed } from '../../keyspace/store/packed-collections.js';
import { elementEnd, elementStart } from '../../keyspace/store/packed-elements.js';
import { HashValue } from '../../keyspace/values/hash-value.js';
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { WRONG_TYPE } from '../error-texts.js';
import { storeFields } from './fields.js';

export function setFields(client: Client, request: Request): void {
  let created = setInPlace(client.database, request);
  if (created === USE_STRINGS) created = storeFields(client, request.texts(), 'hset');
  if (created >= 0) client.reply.integer(created);
}

/** HMSET, the older form of HSET. */
export function setFieldsReplyOk(client: Client, request: Request): void {
  let created = setInPlace(client.database, request);
  if (created === USE_STRINGS) created = storeFields(client, request.texts(), 'hmset');
  if (created >= 0) client.reply.ok();
}

function setInPlace(database: Database, request: Request): number {
  const { buffer, count } = request;
  if (count % 2 === 1) return USE_STRINGS;
  const address = database.findQuiet(request, 1);
  if (address === USE_STRINGS) return USE_STRINGS;
  const hash = address === 0 ? null : database.entries.records.object(address);
  if (hash === null) return setPackedFields(database, address, request);
  if (!(hash instanceof HashValue)) return USE_STRINGS;
  let created = 0;
  for (let i = 2; i < count; i += 2) {
    if (
      hash.setBytes(
        buffer,
        request.startOf(i),
        request.endOf(i),
        request.startOf(i + 1),
        request.endOf(i + 1),
      )
    )
      created++;
  }
  database.changedQuietly(address, (count - 2) / 2);
  return created;
}

export function getField({ database, reply }: Client, request: Request): void {
  const { buffer } = request;
  const address = database.findBytes(request, 1);
  const { records } = database.entries;
  if (address === 0) {
    reply.nullBulk();
    return;
  }
  if (records.packedKind(address) === Packed.Hash) {
    const at = findField(database, address, buffer, request.startOf(2), request.endOf(2));
    const bytes = records.bytes(address);
    const start = records.valueStart(address) + at;
    if (at === -1) reply.nullBulk();
    else reply.bulkBuffer(bytes, elementStart(bytes, start), elementEnd(bytes, start));
    return;
  }
  const hash = records.object(address);
  if (hash instanceof HashValue) hash.writeValue(reply, buffer, request.startOf(2), request.endOf(2));
  else reply.error(WRONG_TYPE);
}

export function getAll({ database, reply }: Client, request: Request): void {
  const address = database.findBytes(request, 1);
  const { records } = database.entries;
  if (address === 0) return reply.mapHeader(0);
  if (records.packedKind(address) === Packed.Hash) {
    const bytes = records.bytes(address);
    const count = countElements(database, address);
    reply.mapHeader(count / 2);
    for (let i = 0, at = records.valueStart(address); i < count; i++, at = elementEnd(bytes, at)) {
      reply.bulkBuffer(bytes, elementStart(bytes, at), elementEnd(bytes, at));
    }
    return;
  }
  const hash = records.object(address);
  if (!(hash instanceof HashValue)) return reply.error(WRONG_TYPE);
  reply.mapHeader(hash.size);
  hash.forEach((field, value) => {
    reply.bulk(field);
    reply.bulk(value);
  });
}
