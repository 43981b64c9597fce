/**
 * Finds the values of one type in the keys of a command. A key that does not exist gives an empty value, and the first
 * change creates it. A key of another type gives null, after the error reply.
 */
import type { Entry } from '../../data/keyspace/entry.js';
import { TypeCode } from '../../data/keyspace/value.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import type { CommandHandler } from '../server/dispatch/command.js';
import { handleOf, type ValueType } from '../../data/value-types/value-type.js';
import { WRONG_TYPE } from './error-texts.js';

export function readAs<Handle>(
  client: Client,
  request: Request,
  index: number,
  type: ValueType<Handle>,
): Handle | null {
  return asType(client, client.database.at(request, index).forRead(), type);
}

/** The handle for changing a key that {@link Database.at} has found. The caller then calls {@link Entry.changed}. */
export function writeAs<Handle>(client: Client, entry: Entry, type: ValueType<Handle>): Handle | null {
  const handle = asType(client, entry.forWrite(), type);
  if (handle !== null) entry.makeWritable(type.code);
  return handle;
}

/** As {@link writeAs}, for a string that the command reads and then replaces. It copies no bytes that a snapshot shares. */
export function replaceAsString(client: Client, entry: Entry): boolean {
  if (!entry.forWrite().exists) entry.makeWritable(TypeCode.String);
  if (entry.type === TypeCode.String) return true;
  client.reply.error(WRONG_TYPE);
  return false;
}

export function asType<Handle>(client: Client, entry: Entry, type: ValueType<Handle>): Handle | null {
  if (entry.type === type.code || entry.type === TypeCode.None) return handleOf(entry, type);
  client.reply.error(WRONG_TYPE);
  return null;
}

/** LLEN, HLEN, SCARD, ZCARD and XLEN. */
export function sizeOf(type: ValueType): CommandHandler {
  return (client, request) => {
    const entry = client.database.at(request, 1).forRead();
    if (asType(client, entry, type) !== null) client.reply.integer(entry.size);
  };
}
