/** Expire times: reads them from arguments, and sets, clears and propagates them. */
import type { Entry } from '../../data/keyspace/entry.js';
import { DELETED, EXPIRY_SET, keyEvent } from '../../data/keyspace/key-events.js';
import { INT64_MAX, INT64_MIN, withinInt64 } from '../../base/resp/numbers.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import { invalidExpireTime, NOT_AN_INTEGER } from './error-texts.js';

export interface ExpireForm {
  readonly inSeconds: boolean;
  readonly isRelative: boolean;
}

export const SECONDS_FROM_NOW: ExpireForm = { inSeconds: true, isRelative: true };
export const MS_FROM_NOW: ExpireForm = { inSeconds: false, isRelative: true };
export const UNIX_SECONDS: ExpireForm = { inSeconds: true, isRelative: false };
export const UNIX_MS: ExpireForm = { inSeconds: false, isRelative: false };

export const PERSISTED = keyEvent('Generic', 'persist');

/** The form that the option EX, PX, EXAT or PXAT introduces; null for another argument. */
export function expireFormAt(request: Request, index: number): ExpireForm | null {
  if (request.isWord(index, 'ex')) return SECONDS_FROM_NOW;
  if (request.isWord(index, 'px')) return MS_FROM_NOW;
  if (request.isWord(index, 'exat')) return UNIX_SECONDS;
  return request.isWord(index, 'pxat') ? UNIX_MS : null;
}

/**
 * The Unix time in milliseconds that an argument stands for.
 * @param mustBePositive SET and GETEX refuse zero and negative times
 * @returns NaN after an error: the argument is not an integer, or the time exceeds 64 bits
 */
export function expireTimeAt(
  client: Client,
  request: Request,
  index: number,
  form: ExpireForm,
  mustBePositive: boolean,
): number {
  const unitMs = form.inSeconds ? 1000 : 1;
  const baseMs = form.isRelative ? client.server.keyspace.nowMs : 0;
  const given = request.safeInteger(index);
  const plainMs = given * unitMs + baseMs;
  if (Number.isSafeInteger(plainMs) && (given > 0 || !mustBePositive)) return plainMs;
  const wide = request.int64(index) ?? (client.isTrusted ? roundedTimeAt(request, index) : null);
  const spanMs = (wide ?? 0n) * BigInt(unitMs);
  const atMs = spanMs + BigInt(baseMs);
  if (wide === null) client.reply.error(NOT_AN_INTEGER);
  else if (spanMs < INT64_MIN || atMs > INT64_MAX || (mustBePositive && wide <= 0n))
    client.reply.error(invalidExpireTime(client.command?.fullName ?? ''));
  else return withinInt64(Number(atMs));
  return NaN;
}

/** Version 0.1 wrote the maximum expire time to its AOF and its replicas as 2^63. */
function roundedTimeAt(request: Request, index: number): bigint | null {
  return request.isWord(index, '9223372036854776000') ? INT64_MAX : null;
}

/**
 * Sets the expire time of the key in argument 1 and propagates it as an absolute time. When the time has already passed, a master deletes
 * the key immediately; a replica waits for its master to delete it.
 */
export function applyExpiry(client: Client, request: Request, entry: Entry, atMs: number): void {
  const { keyspace, config, dispatcher } = client.server;
  if (atMs <= keyspace.nowMs && keyspace.expiryMode === 'delete') {
    entry.remove();
    entry.changed(DELETED);
    dispatcher
      .propagateAs(client, 2)
      ?.text(config.values['lazyfree-lazy-expire'] ? 'UNLINK' : 'DEL')
      .copy(request, 1);
  } else {
    entry.setExpiry(atMs);
    entry.changed(EXPIRY_SET);
    dispatcher.propagateAs(client, 3)?.text('PEXPIREAT').copy(request, 1).integer(atMs);
  }
}

/** Returns false if the key had no expire time. */
export function clearExpiry(entry: Entry): boolean {
  if (entry.expiresAtMs === null) return false;
  entry.setExpiry(null);
  entry.changed(PERSISTED);
  return true;
}
