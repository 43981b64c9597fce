/**
 * Propagates a RESTORE in a form that every replica and every reader of the AOF understands. They would skip a payload of a version that
 * they do not know.
 */
import type { Entry } from '../../data/keyspace/entry.js';
import { FOOTER_BYTES, ValueTypeCode, type WritableRdbVersion } from '../../data/rdb/format.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import { commandsOfKey, extensionOf, typeOf } from '../../data/value-types/index.js';
import { DumpEncoder, withFooter } from './rdb/dump-payload.js';

/**
 * @param isRelative the request has the time to live, and replicas need the expire time
 * @param classicVersion `rdb-version`
 */
export function propagateRestore(
  client: Client,
  request: Request,
  entry: Entry,
  isRelative: boolean,
  classicVersion: WritableRdbVersion,
): void {
  const { dispatcher, propagation } = client.server;
  if (!propagation.isActive) return;
  const version = request.buffer.readUInt16LE(request.endOf(3) - FOOTER_BYTES);
  // No payload with expiring fields is read by both Redis and Valkey, and no listpack with a border element by all their releases.
  if (
    extensionOf(entry) === 'field-expiry' ||
    (hasListpacks(request) && typeOf(entry).hasBorderElement(entry))
  )
    return propagateCommands(client, entry);
  if (version <= classicVersion && !isRelative) return;
  const writer = dispatcher.propagateAs(client, request.count + (isRelative ? 1 : 0));
  if (writer === null) return;
  writer
    .text(request.text(0))
    .copy(request, 1)
    .integer(entry.expiresAtMs ?? 0);
  if (version <= classicVersion) {
    writer.copy(request, 3);
  } else {
    const payload = oldestPayload(client, request, entry, classicVersion);
    writer.bytes(payload, 0, payload.length);
  }
  if (request.count > 4) writer.copy(request, 4, request.count);
  if (isRelative) writer.text('ABSTTL');
}

function hasListpacks(request: Request): boolean {
  return (request.buffer[request.startOf(3)] as ValueTypeCode) >= ValueTypeCode.Stream;
}

function oldestPayload(
  { server }: Client,
  request: Request,
  entry: Entry,
  version: WritableRdbVersion,
): Buffer {
  const body = request.buffer.subarray(request.startOf(3), request.endOf(3) - FOOTER_BYTES);
  // These types have the same bytes in all versions from 10 on.
  if ((body[0] as ValueTypeCode) <= ValueTypeCode.Stream2) return withFooter(body, version);
  return new DumpEncoder({ version, compression: server.config.values.rdbcompression }).complete(entry);
}

function propagateCommands(client: Client, entry: Entry): void {
  for (const command of commandsOfKey(entry)) client.server.dispatcher.propagateTexts(client, command);
}
