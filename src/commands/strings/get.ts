/** Commands that read string values, among them GETDEL and GETEX, which also change the key. */
import { lengthOfString, sliceOfString } from '../../keyspace/values/string-value.js';
import type { StringValue } from '../../keyspace/values/value.js';
import { isStringValue } from '../../keyspace/values/value.js';
import { isWord } from '../../resp/ascii.js';
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { EventClass } from '../../server/keys/notifications.js';
import { integerArgument } from '../arguments.js';
import { SYNTAX_ERROR, WRONG_TYPE } from '../error-texts.js';
import { applyExpiry, clearExpiry, positiveExpireTimeArgument, type ExpireForm } from '../expire-time.js';
import { notify, readString } from '../lookups.js';
import { expireFormOf } from './expire-forms.js';

/** Writes a string value as a bulk string, whichever of its forms it is stored in. */
export function writeString(client: Client, value: StringValue): void {
  if (typeof value === 'string') client.reply.bulk(value);
  else if (typeof value === 'number') client.reply.bulkInteger(value);
  else client.reply.bulkBuffer(value);
}

/**
 * Replies with the value, or with null when the key does not exist. Returns false when the key holds another
 * type.
 */
function replyWithValue(client: Client, key: string): boolean {
  const value = readString(client, key);
  if (value === null) return false;
  if (value === undefined) client.reply.nullBulk();
  else writeString(client, value);
  return true;
}

export function get(client: Client, request: Request): void {
  const { database, reply } = client;
  const address = database.findBytes(request, 1);
  const { records } = database.entries;
  if (address === 0) {
    reply.nullBulk();
  } else if (!records.isText(address)) {
    const value = records.value(address);
    if (isStringValue(value)) writeString(client, value);
    else reply.error(WRONG_TYPE);
  } else {
    const start = records.valueStart(address);
    reply.bulkBuffer(records.bytes(address), start, start + records.valueLength(address));
  }
}

export function getMany(client: Client, args: string[]): void {
  const { database, reply } = client;
  reply.arrayHeader(args.length - 1);
  for (let i = 1; i < args.length; i++) {
    const value = database.read(args[i]);
    if (value === undefined || !isStringValue(value)) reply.nullBulk();
    else writeString(client, value);
  }
}

export function getAndDelete(client: Client, args: string[]): void {
  const key = args[1];
  if (!replyWithValue(client, key)) return;
  const { database } = client;
  if (!database.delete(key)) return;
  database.modified(key);
  client.server.dispatcher.propagateTexts(client, ['DEL', key]);
  notify(client, EventClass.Generic, 'del', key);
}

/** GETEX: reads a value and sets or removes its expire time. */
export function getAndExpire(client: Client, args: string[]): void {
  let persist = false;
  let form: ExpireForm | null = null;
  let expireText = '';
  for (let i = 2; i < args.length; i++) {
    if (isWord(args[i], 'persist') && form === null) {
      persist = true;
      continue;
    }
    const found = expireFormOf(args[i]);
    if (found === null || persist || i + 1 === args.length || (form !== null && form !== found)) {
      client.reply.error(SYNTAX_ERROR);
      return;
    }
    form = found;
    expireText = args[++i];
  }
  const key = args[1];
  const value = readString(client, key);
  if (value === undefined) client.reply.nullBulk();
  if (value === undefined || value === null) return;
  const atMs = form === null ? 0 : positiveExpireTimeArgument(client, expireText, form);
  if (Number.isNaN(atMs)) return;
  writeString(client, value);
  if (!persist && form === null) return;
  const entry = client.database.entryForWrite(key);
  if (entry === undefined) return;
  if (form !== null) applyExpiry(client, entry, atMs);
  else if (clearExpiry(client, entry)) client.server.dispatcher.propagateTexts(client, ['PERSIST', key]);
}

export function stringLength(client: Client, args: string[]): void {
  const value = readString(client, args[1]);
  if (value !== null) client.reply.integer(value === undefined ? 0 : lengthOfString(value));
}

/** GETRANGE and SUBSTR: both ends are included; negative ones count from the end. */
export function getRange(client: Client, args: string[]): void {
  let start = integerArgument(client, args[2]);
  if (Number.isNaN(start)) return;
  let end = integerArgument(client, args[3]);
  if (Number.isNaN(end)) return;
  const value = readString(client, args[1]);
  if (value === null) return;
  const length = value === undefined ? 0 : lengthOfString(value);
  const isBackwards = start < 0 && end < 0 && start > end;
  if (start < 0) start = Math.max(0, length + start);
  if (end < 0) end = Math.max(0, length + end);
  end = Math.min(end, length - 1);
  if (value === undefined || isBackwards || start > end) client.reply.bulk('');
  else if (Buffer.isBuffer(value)) client.reply.bulkBuffer(value.subarray(start, end + 1));
  else client.reply.bulk(sliceOfString(value, start, end + 1));
}
