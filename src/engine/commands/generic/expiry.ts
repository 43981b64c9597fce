/** The commands that set, remove and read expire times: EXPIRE, PERSIST, TTL and their variants. */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type CommandHandler, type CommandSpec } from '../../server/dispatch/command.js';
import { commandsWith } from '../declaration.js';
import {
  applyExpiry,
  clearExpiry,
  expireTimeAt,
  MS_FROM_NOW,
  SECONDS_FROM_NOW,
  UNIX_MS,
  UNIX_SECONDS,
  type ExpireForm,
} from '../expire-time.js';

const enum Condition {
  Nx = 1,
  Xx = 2,
  Gt = 4,
  Lt = 8,
}

const GENERIC = { group: 'generic', complexity: 'O(1)' };
const sets = commandsWith({ ...GENERIC, flags: ['write', 'fast'], keys: [keyAt(1, 'RW', 'update')] });
const reports = commandsWith({ ...GENERIC, flags: ['readonly', 'fast'], keys: [keyAt(1, 'RO', 'access')] });
const RELATIVE = { changes: ['2.8.0 -2 for a key that does not exist'], tips: ['nondeterministic_output'] };

export const expiryCommands = [
  expires('expire key@0 seconds:integer', '1.0.0', 'after seconds', SECONDS_FROM_NOW),
  expires('pexpire key@0 milliseconds:integer', '2.6.0', 'after milliseconds', MS_FROM_NOW),
  expires('expireat key@0 unix-time-seconds:unix-time', '1.2.0', 'at a Unix time in seconds', UNIX_SECONDS),
  expires('pexpireat key@0 unix-time-milliseconds:unix-time', '2.6.0', 'at a Unix time in ms', UNIX_MS),
  reports('ttl key@0', 2, '1.0.0', 'Tells the time to live in seconds.', show(SECONDS_FROM_NOW), RELATIVE),
  reports('pttl key@0', 2, '2.6.0', 'Tells the time to live in milliseconds.', show(MS_FROM_NOW), RELATIVE),
  reports('expiretime key@0', 2, '7.0.0', 'Tells the expire time as Unix seconds.', show(UNIX_SECONDS)),
  reports('pexpiretime key@0', 2, '7.0.0', 'Tells the expire time as Unix milliseconds.', show(UNIX_MS)),
  sets('persist key@0', 2, '2.2.0', 'Removes the expiry time of a key.', persist),
];

function expires(usage: string, since: string, when: string, form: ExpireForm): CommandSpec {
  const handler: CommandHandler = (client, request) => expire(client, request, form);
  return sets(`${usage} [condition<NX|XX|GT|LT>^7.0.0]`, -3, since, `Makes a key expire ${when}.`, handler, {
    changes: ['7.0.0 the options `NX`, `XX`, `GT` and `LT`'],
  });
}

function expire(client: Client, request: Request, form: ExpireForm): void {
  const { reply } = client;
  let conditions = 0;
  for (let i = 3; i < request.count; i++) {
    if (request.isWord(i, 'nx')) conditions |= Condition.Nx;
    else if (request.isWord(i, 'xx')) conditions |= Condition.Xx;
    else if (request.isWord(i, 'gt')) conditions |= Condition.Gt;
    else if (request.isWord(i, 'lt')) conditions |= Condition.Lt;
    else return reply.error(`ERR Unsupported option ${request.text(i)}`);
  }
  if ((conditions & Condition.Nx) !== 0 && (conditions & ~Condition.Nx) !== 0)
    return reply.error('ERR NX and XX, GT or LT options at the same time are not compatible');
  if ((conditions & Condition.Gt) !== 0 && (conditions & Condition.Lt) !== 0)
    return reply.error('ERR GT and LT options at the same time are not compatible');
  const atMs = expireTimeAt(client, request, 2, form, false);
  if (Number.isNaN(atMs)) return;
  const entry = client.database.at(request, 1).forWrite();
  const isMet = entry.exists && (conditions & ~conditionsMet(atMs, entry.expiresAtMs)) === 0;
  if (isMet) applyExpiry(client, request, entry, atMs);
  reply.integer(isMet ? 1 : 0);
}

/** A key without an expire time counts as one with an infinite expire time. */
function conditionsMet(atMs: number, currentMs: number | null): number {
  if (currentMs === null) return Condition.Nx | Condition.Lt;
  return Condition.Xx | (atMs > currentMs ? Condition.Gt : 0) | (atMs < currentMs ? Condition.Lt : 0);
}

function persist({ database, reply }: Client, request: Request): void {
  reply.integer(clearExpiry(database.at(request, 1).forWrite()) ? 1 : 0);
}

/** Replies -2 when the key does not exist, and -1 when it has no expire time. */
function show({ inSeconds, isRelative }: ExpireForm): CommandHandler {
  return ({ database, reply }, request) => {
    const { exists, expiresAtMs } = database.at(request, 1).forInspection();
    if (expiresAtMs === null) return reply.integer(exists ? -1 : -2);
    const shownMs = isRelative ? Math.max(0, expiresAtMs - database.keyspace.nowMs) : expiresAtMs;
    reply.integer(inSeconds ? Math.floor((shownMs + 500) / 1000) : shownMs);
  };
}
