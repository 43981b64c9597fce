/**
 * Commands that set and read the expire times of fields, and HGETDEL. Replicas receive absolute times, only the fields that
 * have changed, and only forms that both Redis and Valkey execute.
 */
import type { Entry } from '../../../data/keyspace/entry.js';
import { keyEvent } from '../../../data/keyspace/key-events.js';
import { NEVER } from '../../../data/keyspace/store/expiry-queue.js';
import type { CommandWriter } from '../../../base/resp/command-writer.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type CommandHandler, type CommandSpec } from '../../server/dispatch/command.js';
import type { Hash } from '../../../data/value-types/hash/hash.js';
import { HASH } from '../../../data/value-types/hash/type.js';
import { commandsWith } from '../declaration.js';
import { MS_FROM_NOW, SECONDS_FROM_NOW, UNIX_MS, UNIX_SECONDS, type ExpireForm } from '../expire-time.js';
import { readAs, writeAs } from '../typed-key-lookup.js';
import { findField, HDEL, HSET, prepareFields, removeField, setField, writeValue } from './field-access.js';
import {
  has,
  onlyCondition,
  Option,
  parsed,
  parseExpire,
  parseFieldsAlone,
  parseWithExpiry,
} from './field-options.js';

const HEXPIRE = keyEvent('Hash', 'hexpire');
const HPERSIST = keyEvent('Hash', 'hpersist');

/** The replies for one field. */
const NO_FIELD = -2;
const NO_TIME = -1;
const CONDITION_FAILED = 0;
const CHANGED = 1;
const DELETED = 2;

const FIELDS = 'FIELDS=fields{numfields:integer field...}';
const TIMES =
  'EX=seconds:integer|PX=milliseconds:integer|EXAT=unix-time-seconds:unix-time|PXAT=unix-time-milliseconds:unix-time';
const TRAITS = { group: 'hash', complexity: 'O(N) in the fields given' };
const writes = commandsWith({
  ...TRAITS,
  flags: ['write', 'fast'],
  keys: [keyAt(1, 'RW', 'update')],
  executedBy: ['redis8', 'valkey9'],
});
const reads = commandsWith({ ...TRAITS, flags: ['readonly', 'fast'], keys: [keyAt(1, 'RO', 'access')] });

function setsTimes(name: string, time: string, form: ExpireForm): CommandSpec {
  const usage = `${name} key@0 ${time} [condition<NX|XX|GT|LT>] ${FIELDS}`;
  return writes(usage, -6, '7.4.0', `Lets fields expire, ${describe(form)}.`, hexpire(form));
}

function readsTimes(name: string, form: ExpireForm): CommandSpec {
  const tips = form.isRelative ? { tips: ['nondeterministic_output'] } : {};
  return reads(
    `${name} key@0 ${FIELDS}`,
    -5,
    '7.4.0',
    `Tells when fields expire, ${describe(form)}.`,
    httl(form),
    tips,
  );
}

function describe({ isRelative, inSeconds }: ExpireForm): string {
  return `in ${inSeconds ? 'seconds' : 'milliseconds'} ${isRelative ? 'from now' : 'of Unix time'}`;
}

export const expiringFieldCommands = [
  setsTimes('hexpire', 'seconds:integer', SECONDS_FROM_NOW),
  setsTimes('hpexpire', 'milliseconds:integer', MS_FROM_NOW),
  setsTimes('hexpireat', 'unix-time-seconds:unix-time', UNIX_SECONDS),
  setsTimes('hpexpireat', 'unix-time-milliseconds:unix-time', UNIX_MS),
  readsTimes('httl', SECONDS_FROM_NOW),
  readsTimes('hpttl', MS_FROM_NOW),
  readsTimes('hexpiretime', UNIX_SECONDS),
  readsTimes('hpexpiretime', UNIX_MS),
  writes(`hpersist key@0 ${FIELDS}`, -5, '7.4.0', 'Removes the expire times of fields.', hpersist),
  writes(
    `hgetex key@0 [expiration<${TIMES}|PERSIST>] ${FIELDS}`,
    -5,
    '8.0.0',
    'Reads fields and sets their expire times.',
    hgetex,
    {
      keys: [keyAt(1, 'RW', 'access', 'update')],
    },
  ),
  writes(
    `hsetex key@0 [key-condition<NX|XX>] [condition<FNX|FXX>] [expiration<${TIMES}|KEEPTTL>] FIELDS=fields{numfields:integer data{field value}...}`,
    -6,
    '8.0.0',
    'Sets fields and their expire times.',
    hsetex,
    { flags: ['write', 'denyoom', 'fast'] },
  ),
  writes(`hgetdel key@0 ${FIELDS}`, -5, '8.0.0', 'Reads and deletes fields.', hgetdel, {
    keys: [keyAt(1, 'RW', 'access', 'delete')],
  }),
];

/** The indexes of the arguments whose fields the running command has changed. */
let changedFields: number[] = [];
let changedCount = 0;
const MAX_KEPT_FIELDS = 1024;

/** A master immediately deletes a field whose expire time has passed. A replica waits for its master to delete it. */
function hasPassed({ keyspace }: Entry, atMs: number): boolean {
  return atMs <= keyspace.nowMs && keyspace.expiryMode === 'delete';
}

function beginChanges(entry: Entry, hash: Hash, request: Request, step = 1): void {
  changedCount = 0;
  prepareFields(entry, hash, request, parsed.from, parsed.to, step);
}

/** Sets the expire time of the current field, which the argument at `index` names. The time may be NEVER. */
function changeTime(entry: Entry, hash: Hash, request: Request, index: number, atMs: number): void {
  if (hasPassed(entry, atMs)) removeField(hash, request, index);
  else hash.setExpiry(atMs);
  changedFields[changedCount++] = index;
}

/** Reports and propagates the calls of {@link changeTime}. */
function endTimeChanges(
  client: Client,
  request: Request,
  entry: Entry,
  atMs: number,
  condition: string | null,
): void {
  if (changedCount === 0) return;
  const { dispatcher } = client.server;
  const isDeleted = hasPassed(entry, atMs);
  entry.changed(isDeleted ? HDEL : atMs === NEVER ? HPERSIST : HEXPIRE, changedCount);
  if (atMs !== NEVER && !isDeleted) entry.reportLocalExpiry(atMs);
  if (isDeleted) {
    for (let i = 0; i < changedCount; i++)
      dispatcher.propagateAs(client, 3)?.text('HDEL').copy(request, 1).copy(request, changedFields[i]);
    return endChanges(null, request);
  }
  const writer = dispatcher.propagateAs(
    client,
    changedCount + (atMs === NEVER ? 4 : condition === null ? 5 : 6),
  );
  if (atMs === NEVER) writer?.text('HPERSIST').copy(request, 1);
  else writer?.text('HPEXPIREAT').copy(request, 1).integer(atMs);
  if (condition !== null) writer?.text(condition);
  endChanges(writer?.text('FIELDS').integer(changedCount) ?? null, request);
}

/** Ends a propagated command with the changed fields. */
function endChanges(writer: CommandWriter | null, request: Request): void {
  for (let i = 0; writer !== null && i < changedCount; i++) writer.copy(request, changedFields[i]);
  if (changedFields.length > MAX_KEPT_FIELDS) changedFields = [];
}

function hexpire(form: ExpireForm): CommandHandler {
  return (client, request) => {
    const { reply } = client;
    const entry = client.database.at(request, 1);
    const hash = writeAs(client, entry, HASH);
    if (hash === null || !parseExpire(client, request, form)) return;
    const { from, to, atMs } = parsed;
    changedCount = 0;
    reply.arrayHeader(to - from);
    for (let i = from; i < to; i++) {
      if (!findField(hash, request, i)) reply.integer(NO_FIELD);
      else if (parsed.options !== 0 && !meetsConditions(hash.expiresAtMs, atMs))
        reply.integer(CONDITION_FAILED);
      else {
        changeTime(entry, hash, request, i, atMs);
        reply.integer(hasPassed(entry, atMs) ? DELETED : CHANGED);
      }
    }
    endTimeChanges(client, request, entry, atMs, onlyCondition());
  };
}

function meetsConditions(oldMs: number, newMs: number): boolean {
  if (has(oldMs === NEVER ? Option.Xx : Option.Nx)) return false;
  return has(Option.Gt) ? newMs > oldMs : !has(Option.Lt) || newMs < oldMs;
}

function httl({ isRelative, inSeconds }: ExpireForm): CommandHandler {
  return (client, request) => {
    const { reply } = client;
    const hash = readAs(client, request, 1, HASH);
    if (hash === null || !parseFieldsAlone(client, request)) return;
    const baseMs = isRelative ? client.server.keyspace.nowMs : 0;
    reply.arrayHeader(parsed.to - parsed.from);
    for (let i = parsed.from; i < parsed.to; i++) {
      const exists = findField(hash, request, i);
      const timeMs = exists ? hash.expiresAtMs - baseMs : NEVER;
      if (timeMs === NEVER) reply.integer(exists ? NO_TIME : NO_FIELD);
      else reply.integer(inSeconds ? Math.ceil(timeMs / 1000) : timeMs);
    }
  };
}

function hpersist(client: Client, request: Request): void {
  const { reply } = client;
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null || !parseFieldsAlone(client, request)) return;
  changedCount = 0;
  reply.arrayHeader(parsed.to - parsed.from);
  for (let i = parsed.from; i < parsed.to; i++) {
    const result = !findField(hash, request, i) ? NO_FIELD : hash.expiresAtMs === NEVER ? NO_TIME : CHANGED;
    if (result === CHANGED) changeTime(entry, hash, request, i, NEVER);
    reply.integer(result);
  }
  endTimeChanges(client, request, entry, NEVER, null);
}

function hgetex(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null || !parseWithExpiry(client, request, false)) return;
  const { from, to, atMs } = parsed;
  beginChanges(entry, hash, request);
  client.reply.arrayHeader(to - from);
  for (let i = from; i < to; i++) {
    if (!writeValue(client, hash, request, i)) continue;
    if (has(Option.Time) || (has(Option.Persist) && hash.expiresAtMs !== NEVER))
      changeTime(entry, hash, request, i, atMs);
  }
  endTimeChanges(client, request, entry, atMs, null);
}

function hgetdel(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null || !parseFieldsAlone(client, request)) return;
  beginChanges(entry, hash, request);
  client.reply.arrayHeader(parsed.to - parsed.from);
  for (let i = parsed.from; i < parsed.to; i++)
    if (writeValue(client, hash, request, i) && removeField(hash, request, i))
      changedFields[changedCount++] = i;
  if (changedCount > 0) endDeletions(client, request, entry);
}

function endDeletions(client: Client, request: Request, entry: Entry): void {
  entry.changed(HDEL, changedCount);
  const writer = client.server.dispatcher.propagateAs(client, 2 + changedCount);
  endChanges(writer?.text('HDEL').copy(request, 1) ?? null, request);
}

function hsetex(client: Client, request: Request): void {
  if (!parseWithExpiry(client, request, true)) return;
  const entry = client.database.at(request, 1);
  const hash = writeAs(client, entry, HASH);
  if (hash === null) return;
  const { from, to, atMs } = parsed;
  beginChanges(entry, hash, request, 2);
  if (!maySet(entry, hash, request)) return client.reply.integer(0);
  client.reply.integer(1);
  const isDeleted = hasPassed(entry, atMs);
  let leavesTimes = atMs !== NEVER;
  for (let i = from; i < to; i += 2) {
    setField(hash, request, i);
    if (has(Option.KeepTtl)) leavesTimes ||= hash.expiresAtMs !== NEVER;
    else if (isDeleted) changeTime(entry, hash, request, i, atMs);
    else hash.setExpiry(atMs);
  }
  if (isDeleted) {
    entry.notify(HSET);
    return endDeletions(client, request, entry);
  }
  entry.changed(HSET, (to - from) / 2);
  if (atMs !== NEVER) {
    entry.notify(HEXPIRE);
    entry.reportLocalExpiry(atMs);
  }
  const writer = client.server.dispatcher.propagateAs(
    client,
    to - from + (atMs !== NEVER ? 6 : leavesTimes ? 5 : 2),
  );
  if (writer === null) return;
  writer.text(leavesTimes ? 'HSETEX' : 'HSET').copy(request, 1);
  if (atMs !== NEVER) writer.text('PXAT').integer(atMs);
  else if (leavesTimes) writer.text('KEEPTTL');
  if (leavesTimes) writer.text('FIELDS').copy(request, from - 1);
  writer.copy(request, from, to);
}

function maySet(entry: Entry, hash: Hash, request: Request): boolean {
  if (has(entry.exists ? Option.Nx : Option.Xx)) return false;
  for (let i = parsed.from; i < parsed.to && has(Option.Fnx | Option.Fxx); i += 2)
    if (has(findField(hash, request, i) ? Option.Fnx : Option.Fxx)) return false;
  return true;
}
