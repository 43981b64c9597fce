/** SET, GETSET, MSET and the other commands that replace a whole string value. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { EXPIRY_SET, keyEvent } from '../../../data/keyspace/key-events.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import { copyBytes } from '../../../base/resp/buffer-operations.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keyRange, type CommandHandler, type KeySpecFlag } from '../../server/dispatch/command.js';
import { prefetchAhead } from '../../server/dispatch/prefetch.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR, WRONG_TYPE, wrongArgumentCount } from '../error-texts.js';
import {
  expireFormAt,
  expireTimeAt,
  MS_FROM_NOW,
  SECONDS_FROM_NOW,
  UNIX_MS,
  type ExpireForm,
} from '../expire-time.js';
import { comparisonAt, hasValidOperand, holdsFor, type Comparison } from './conditional-commands.js';
import { replyWithValue } from './get.js';

const SET = keyEvent('String', 'set');

const STORES = { group: 'string', complexity: 'O(1)', flags: ['write', 'denyoom'] } as const;
const stores = commandsWith({ ...STORES, keys: [keyAt(1, 'OW', 'update')] });
const storesMany = commandsWith({ ...STORES, complexity: 'O(N) in the keys given' });
const FAST = ['write', 'denyoom', 'fast'] as const;
const TIMES =
  'EX=seconds:integer^2.6.12|PX=milliseconds:integer^2.6.12|EXAT=unix-time-seconds:unix-time^6.2.0|PXAT=unix-time-milliseconds:unix-time^6.2.0|KEEPTTL^6.0.0';
const replacedBySet = (option: string, deprecatedSince = '2.6.12'): object => ({
  deprecatedSince,
  replacedBy: `\`SET\` with the \`${option}\` argument`,
});

export const setStringCommands = [
  stores(
    `set key@0 value [condition<NX|XX|IFEQ=ifeq-value^8.4.0|IFNE=ifne-value^8.4.0|IFDEQ=ifdeq-digest:integer^8.4.0|IFDNE=ifdne-digest:integer^8.4.0>^2.6.12] [GET^6.2.0] [expiration<${TIMES}>]`,
    -3,
    '1.0.0',
    'Stores a string, whatever the key held before.',
    set,
    {
      changes: [
        '2.6.12 the options `EX`, `PX`, `NX` and `XX`',
        '6.0.0 the option `KEEPTTL`',
        '6.2.0 the options `GET`, `EXAT` and `PXAT`',
        '7.0.0 `NX` together with `GET`',
        '8.4.0 the options `IFEQ`, `IFNE`, `IFDEQ` and `IFDNE`',
      ],
      keys: [keyAt(1, 'RW', 'access', 'update', 'variable_flags')],
      keyFlags: setKeyFlags,
    },
  ),
  stores('setnx key@0 value', 3, '1.0.0', 'Stores a string if the key does not exist.', setnx, {
    ...replacedBySet('NX'),
    flags: FAST,
    keys: [keyAt(1, 'OW', 'insert')],
  }),
  stores(
    'setex key@0 seconds:integer value',
    4,
    '2.0.0',
    'Stores a string that expires after seconds.',
    setExpiring(SECONDS_FROM_NOW),
    replacedBySet('EX'),
  ),
  stores(
    'psetex key@0 milliseconds:integer value',
    4,
    '2.6.0',
    'Stores a string that expires after milliseconds.',
    setExpiring(MS_FROM_NOW),
    replacedBySet('PX'),
  ),
  stores('getset key@0 value', 3, '1.0.0', 'Stores a string and returns the one before.', getset, {
    ...replacedBySet('!GET', '6.2.0'),
    flags: FAST,
    keys: [keyAt(1, 'RW', 'access', 'update')],
  }),
  storesMany('mset data{key@0 value}...', -3, '1.0.1', 'Stores several strings at once.', mset, {
    keys: [keyRange(1, -1, 2, 'OW', 'update')],
    tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
  }),
  storesMany('msetnx data{key@0 value}...', -3, '1.0.1', 'Stores several strings if no key exists.', msetnx, {
    keys: [keyRange(1, -1, 2, 'OW', 'insert')],
  }),
  storesMany(
    `msetex numkeys:integer data{key@0 value}... [condition<NX|XX>] [expiration<${TIMES.replace(/\^[\d.]+/g, '')}>]`,
    -4,
    '8.4.0',
    'Stores several strings with one time to live, all or none.',
    msetex,
    {
      executedBy: ['redis8', 'valkey9'],
      keys: [
        { flags: ['OW', 'update'], begin: { index: 1 }, find: { keyCountIndex: 0, firstKey: 1, step: 2 } },
      ],
      tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
    },
  ),
];

/** The options of the last SET or MSETEX. The numbers are indexes of arguments, and 0 if there is none. */
const options = {
  condition: null as 'nx' | 'xx' | null,
  comparison: null as Comparison | null,
  operandAt: 0,
  getAt: 0,
  keepsTime: false,
  form: null as ExpireForm | null,
  timeAt: 0,
};

/** Returns false for a syntax error. The order of the checks gives the combinations that Redis accepts. */
function parseOptions(request: Request, from: number, isSet: boolean): boolean {
  options.condition = options.comparison = options.form = null;
  options.operandAt = options.getAt = options.timeAt = 0;
  options.keepsTime = false;
  for (let i = from; i < request.count; i++) {
    const form = expireFormAt(request, i);
    if (form !== null) {
      if (options.keepsTime || (options.form ?? form) !== form || ++i === request.count) return false;
      options.form = form;
      options.timeAt = i;
    } else if (request.isWord(i, 'keepttl') && options.form === null) options.keepsTime = true;
    else if (request.isWord(i, 'get') && isSet) options.getAt = i;
    else if (request.isWord(i, 'nx') && options.condition !== 'xx') options.condition = 'nx';
    else if (request.isWord(i, 'xx') && options.condition !== 'nx') options.condition = 'xx';
    else {
      const comparison = isSet && options.condition === null ? comparisonAt(request, i) : null;
      if (comparison === null || (options.comparison ?? comparison) !== comparison || ++i === request.count)
        return false;
      options.comparison = comparison;
      options.operandAt = i;
    }
  }
  return true;
}

/** SET reads its key only with GET or a comparison. */
function setKeyFlags(request: Request): readonly KeySpecFlag[] {
  for (let i = 3; i < request.count; i++)
    if (request.isWord(i, 'get') || comparisonAt(request, i) !== null) return ['RW', 'access', 'update'];
  return ['OW', 'update'];
}

/** Stores an argument in a key that is ready for a write. A time in the past is stored too, and the key then expires. */
function store(entry: Entry, request: Request, index: number, expiresAtMs: number | null): void {
  const length = request.lengthOf(index);
  const start = request.startOf(index);
  if (request.shared === null || !entry.adoptString(request.shared, start, length, expiresAtMs)) {
    entry.resetExpiring(TypeCode.String, length, expiresAtMs);
    copyBytes(request.buffer, start, entry.bytes, entry.start, length);
  }
  entry.changed(SET);
}

/** Propagates a SET without conditions and with an absolute time, which every replica understands. */
function propagateSet(
  client: Client,
  request: Request,
  keyAt: number,
  valueAt: number,
  time: number | 'keep' | null,
): void {
  const count = time === null ? 3 : time === 'keep' ? 4 : 5;
  const writer = client.server.dispatcher.propagateAs(client, count)?.text('SET');
  writer?.copy(request, keyAt).copy(request, valueAt);
  if (time === 'keep') writer?.text('KEEPTTL');
  else if (time !== null) writer?.text('PXAT').integer(time);
}

function set(client: Client, request: Request): void {
  const { reply } = client;
  if (!parseOptions(request, 3, true)) return reply.error(SYNTAX_ERROR);
  const { condition, comparison, operandAt, getAt, keepsTime, form } = options;
  const atMs = form === null ? null : expireTimeAt(client, request, options.timeAt, form, true);
  if (Number.isNaN(atMs)) return;
  const entry = client.database.at(request, 1);
  const isPresenceMet = condition === null || entry.forPeek().exists === (condition === 'xx');
  if (comparison !== null && isPresenceMet && entry.forPeek().exists) {
    if (entry.type !== TypeCode.String) return reply.error(WRONG_TYPE);
    if (!hasValidOperand(client, comparison, request, operandAt)) return;
  }
  if (getAt !== 0 && !replyWithValue(client, entry)) return;
  entry.forWrite();
  const isMet = isPresenceMet && (comparison === null || holdsFor(comparison, entry, request, operandAt));
  if (isMet) store(entry, request, 2, keepsTime ? entry.expiresAtMs : atMs);
  if (getAt === 0) {
    if (isMet) reply.ok();
    else reply.nullBulk();
  }
  if (!isMet) return;
  if (atMs !== null) entry.notify(EXPIRY_SET);
  if (operandAt !== 0 || (form !== null && form !== UNIX_MS))
    propagateSet(client, request, 1, 2, keepsTime ? 'keep' : atMs);
  else if (getAt !== 0 && form === null) propagateWithoutGet(client, request);
}

function propagateWithoutGet(client: Client, request: Request): void {
  let count = 3;
  for (let i = 3; i < request.count; i++) if (!request.isWord(i, 'get')) count++;
  const writer = client.server.dispatcher.propagateAs(client, count);
  writer?.bytes(request.buffer, request.startOf(0), request.endOf(0)).copy(request, 1, 3);
  for (let i = 3; i < request.count; i++) if (!request.isWord(i, 'get')) writer?.copy(request, i);
}

function setnx({ database, reply }: Client, request: Request): void {
  const entry = database.at(request, 1).forWrite();
  const { exists } = entry;
  if (!exists) store(entry, request, 2, null);
  reply.integer(exists ? 0 : 1);
}

function setExpiring(form: ExpireForm): CommandHandler {
  return (client, request) => {
    const atMs = expireTimeAt(client, request, 2, form, true);
    if (Number.isNaN(atMs)) return;
    const entry = client.database.at(request, 1).forWrite();
    store(entry, request, 3, atMs);
    entry.notify(EXPIRY_SET);
    propagateSet(client, request, 1, 3, atMs);
    client.reply.ok();
  };
}

function getset(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  if (!replyWithValue(client, entry)) return;
  store(entry.forWrite(), request, 2, null);
  propagateSet(client, request, 1, 2, null);
}

/** The key in an argument, in a loop over many keys. */
function nextKey({ database }: Client, request: Request, index: number): Entry {
  database.keyspace.reuseEntries();
  prefetchAhead(database.table, request, index, 2);
  return database.at(request, index).forWrite();
}

function mset(client: Client, request: Request): void {
  if (request.count % 2 === 0) return client.reply.error(wrongArgumentCount('mset'));
  for (let i = 1; i < request.count; i += 2) store(nextKey(client, request, i), request, i + 1, null);
  client.reply.ok();
}

function msetnx(client: Client, request: Request): void {
  if (request.count % 2 === 0) return client.reply.error(wrongArgumentCount('msetnx'));
  for (let i = 1; i < request.count; i += 2)
    if (nextKey(client, request, i).exists) return client.reply.integer(0);
  for (let i = 1; i < request.count; i += 2) store(nextKey(client, request, i), request, i + 1, null);
  client.reply.integer(1);
}

function msetex(client: Client, request: Request): void {
  const { reply } = client;
  const count = request.safeInteger(1);
  if (!(count > 0 && count <= 0x7fff_ffff)) return reply.error('ERR invalid numkeys value');
  const end = 2 + 2 * count;
  if (end > request.count) return reply.error('ERR wrong number of key-value pairs');
  if (!parseOptions(request, end, false)) return reply.error(SYNTAX_ERROR);
  const { condition, keepsTime, form } = options;
  const atMs = form === null ? null : expireTimeAt(client, request, options.timeAt, form, true);
  if (Number.isNaN(atMs)) return;
  for (let i = 2; i < end && condition !== null; i += 2)
    if (nextKey(client, request, i).exists !== (condition === 'xx')) return reply.integer(0);
  for (let i = 2; i < end; i += 2) {
    const entry = nextKey(client, request, i);
    if (atMs !== null) entry.notify(EXPIRY_SET);
    store(entry, request, i + 1, keepsTime ? entry.expiresAtMs : atMs);
    propagateSet(client, request, i, i + 1, keepsTime ? 'keep' : atMs);
  }
  reply.integer(1);
}
