/** Expire times: reads them from arguments, and sets, clears and propagates them. */
import type { Entry } from '../keyspace/store/entry.js';
import { INT64_MAX, INT64_MIN, parseInt64, parseSafeInteger } from '../resp/numbers.js';
import type { Client } from '../server/clients/client.js';
import { EventClass } from '../server/keys/notifications.js';
import { invalidExpireTime, NOT_AN_INTEGER } from './error-texts.js';
import { notify } from './lookups.js';

/** The form of an expire time: in seconds or milliseconds, relative to now or to the Unix epoch. */
export interface ExpireForm {
  readonly inSeconds: boolean;
  readonly isRelative: boolean;
}

export const SECONDS_FROM_NOW: ExpireForm = { inSeconds: true, isRelative: true };
export const MS_FROM_NOW: ExpireForm = { inSeconds: false, isRelative: true };
export const UNIX_SECONDS: ExpireForm = { inSeconds: true, isRelative: false };
export const UNIX_MS: ExpireForm = { inSeconds: false, isRelative: false };

/** A time below this stays a safe integer after its conversion to Unix milliseconds. */
const PLAINLY_SAFE = 1e12;

/**
 * The Unix time in milliseconds that an argument stands for.
 * @returns NaN after an error: the argument is not an integer, or the time exceeds 64 bits
 */
export function expireTimeArgument(client: Client, text: string, form: ExpireForm): number {
  const unitMs = form.inSeconds ? 1000 : 1;
  const baseMs = form.isRelative ? client.server.keyspace.nowMs : 0;
  const given = parseSafeInteger(text);
  if (Math.abs(given) < PLAINLY_SAFE) return given * unitMs + baseMs;
  const wide = parseInt64(text);
  if (wide === null) {
    client.reply.error(NOT_AN_INTEGER);
    return NaN;
  }
  const spanMs = wide * BigInt(unitMs);
  const atMs = spanMs + BigInt(baseMs);
  if (spanMs < INT64_MIN || atMs > INT64_MAX) {
    client.reply.error(invalidExpireTime(client.command?.fullName ?? ''));
    return NaN;
  }
  return Number(atMs);
}

/** As {@link expireTimeArgument}, for SET and GETEX, which refuse zero and negative times. */
export function positiveExpireTimeArgument(client: Client, text: string, form: ExpireForm): number {
  const given = parseInt64(text);
  if (given === null || given > 0n) return expireTimeArgument(client, text, form);
  client.reply.error(invalidExpireTime(client.command?.fullName ?? ''));
  return NaN;
}

/**
 * Sets the expire time of a key and propagates it as an absolute time. When the time has already passed, a
 * master deletes the key at once; a replica waits for its master to delete it.
 */
export function applyExpiry(client: Client, entry: Entry, atMs: number): void {
  const { database, server } = client;
  const { key } = entry;
  if (atMs <= server.keyspace.nowMs && server.keyspace.expiryMode === 'delete') {
    database.remove(entry);
    const word = server.config.values['lazyfree-lazy-expire'] ? 'UNLINK' : 'DEL';
    server.dispatcher.propagateTexts(client, [word, key]);
    notify(client, EventClass.Generic, 'del', key);
  } else {
    database.setExpiry(entry, atMs);
    server.dispatcher.propagateTexts(client, ['PEXPIREAT', key, String(atMs)]);
    notify(client, EventClass.Generic, 'expire', key);
  }
  database.modified(key);
}

/** Removes the expire time of a key; false when it had none. */
export function clearExpiry(client: Client, entry: Entry): boolean {
  const { database } = client;
  if (!database.clearExpiry(entry)) return false;
  database.modified(entry.key);
  notify(client, EventClass.Generic, 'persist', entry.key);
  return true;
}
