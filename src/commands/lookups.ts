/**
 * Finds values of one type. The functions return `undefined` when the key does not exist, and `null` after an
 * error reply when it holds another type.
 */
import { isStringValue, type Collection, type StringValue, type Value } from '../keyspace/values/value.js';
import type { Client } from '../server/clients/client.js';
import type { CommandHandler } from '../server/dispatch/command.js';
import { EventClass } from '../server/keys/notifications.js';
import { WRONG_TYPE } from './error-texts.js';

/** The container class of a type. */
export type CollectionOf<Type extends Collection['type']> = Extract<Collection, { readonly type: Type }>;

export function readString(client: Client, key: string): StringValue | undefined | null {
  const value = client.database.read(key);
  if (value === undefined || isStringValue(value)) return value;
  client.reply.error(WRONG_TYPE);
  return null;
}

export function readCollection<Type extends Collection['type']>(
  client: Client,
  key: string,
  type: Type,
): CollectionOf<Type> | undefined | null {
  return checkedCollection(client, client.database.read(key), type);
}

/**
 * As {@link readCollection}, but for a change in place: a running snapshot has saved the value when this
 * function returns.
 */
export function collectionForWrite<Type extends Collection['type']>(
  client: Client,
  key: string,
  type: Type,
): CollectionOf<Type> | undefined | null {
  return checkedCollection(client, client.database.valueForWrite(key), type);
}

/** LLEN, HLEN, SCARD and ZCARD. A packed collection is counted where it lies. */
export function sizeOf(type: Collection['type']): CommandHandler {
  return ({ database, reply }, request) => {
    const address = database.findBytes(request, 1);
    const { records } = database.entries;
    if (address === 0) reply.integer(0);
    else if (records.typeOf(address) === type) reply.integer(records.sizeOf(address));
    else reply.error(WRONG_TYPE);
  };
}

/** Checks the type of a value; null after an error reply when it is another one. */
function checkedCollection<Type extends Collection['type']>(
  client: Client,
  value: Value | undefined,
  type: Type,
): CollectionOf<Type> | undefined | null {
  if (value === undefined) return undefined;
  if (typeof value === 'object' && (value as Collection).type === type) return value as CollectionOf<Type>;
  client.reply.error(WRONG_TYPE);
  return null;
}

/** Publishes a keyspace event of the client's database. */
export function notify(client: Client, eventClass: EventClass, event: string, key: string): void {
  client.server.notify(eventClass, event, key, client.database.index);
}

/** Deletes a key whose collection has become empty, and notifies of it. The caller counts the change. */
export function deleteEmptied(client: Client, key: string): void {
  client.database.delete(key);
  notify(client, EventClass.Generic, 'del', key);
}
