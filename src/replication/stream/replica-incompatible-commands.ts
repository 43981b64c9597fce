/**
 * Finds the commands of a replication stream that some replicas cannot execute. Such a replica would skip the command and
 * acknowledge it all the same.
 *
 * This server writes the oldest form that has the effect of a write, so its own stream has few of them: the expire times of
 * fields and the additions of Redis 8 to streams. The stream of a master of Redis 8 or Valkey 9 may have all.
 */
import { dialectOf, isLaterVersion } from '../../data/rdb/dialect.js';
import { FOOTER_BYTES } from '../../data/rdb/format.js';
import { quoteBytes, toUpperAscii } from '../../base/resp/ascii.js';
import { Request } from '../../base/resp/request.js';
import { dataCommands } from '../../engine/commands/index.js';
import { firstKeyIndexOf } from '../../engine/server/dispatch/key-finding.js';
import type { LimitedKind } from '../master/replica-capabilities.js';

export interface NewerCommand {
  /** The command's name and key, for the log. */
  readonly description: string;
  readonly executedBy: readonly LimitedKind[];
}

/** Returns the kinds of replica that can execute a request; null if all can. */
type Rule = (request: Request) => readonly LimitedKind[] | null;

const NONE: readonly LimitedKind[] = [];
const REDIS: readonly LimitedKind[] = ['redis8'];
const VALKEY: readonly LimitedKind[] = ['valkey9'];
const BOTH: readonly LimitedKind[] = ['redis8', 'valkey9'];
const EVERY_VALKEY: readonly LimitedKind[] = ['valkey8', 'valkey9'];

/** Redis rejects a hash field's expire time beyond this. */
const MAX_FIELD_EXPIRY_MS = 2 ** 46 - 1;
const MAX_LOGGED_KEY_LENGTH = 128;

/** The writes that Redis 7.0 lacks. A write whose declaration names no stock server is sent to none. */
const NEWER_WRITES = dataCommands.filter(
  ({ flags, since }) => flags.includes('write') && Number.parseFloat(since) > 7,
);

const RULES: Readonly<Record<string, Rule>> = {
  ...Object.fromEntries(NEWER_WRITES.map(({ name, executedBy = NONE }) => [name, () => executedBy])),
  // For these commands the arguments decide.
  set: setRule,
  bitop: (request) => (isOneOf(request, 1, BIT_OPERATORS) ? null : REDIS),
  zunionstore: aggregateRule,
  zinterstore: aggregateRule,
  geosearchstore: (request) => (indexOf(request, 3, 'bypolygon') === -1 ? null : VALKEY),
  hpexpireat: fieldExpiryRule,
  hsetex: hsetexRule,
  xadd: trimmingRule,
  xtrim: trimmingRule,
  restore: (request) => payloadRule(request, 3),
  'restore-asking': (request) => payloadRule(request, 3),
  function: functionRule,
  // The cluster declares these, in a higher layer.
  trimslots: () => REDIS,
  cluster: clusterRule,
};

/** The commands that have a rule. A test compares them with the command table. */
export const NAMES_WITH_RULES: readonly string[] = Object.keys(RULES);

const KEY_INDEXES: ReadonlyMap<string, number | null> = new Map(
  dataCommands
    .filter(({ name }) => name in RULES)
    .map((spec) => [toUpperAscii(spec.name), firstKeyIndexOf(spec)]),
);

const BIT_OPERATORS = ['and', 'or', 'xor', 'not'];
const REDIS_CONDITIONS = ['ifne', 'ifdeq', 'ifdne'];
const REDIS_STREAM_OPTIONS = ['keepref', 'delref', 'acked', 'idmp', 'idmpauto'];
/** Each of these options is followed by one argument. `=` and `~` are followed by the threshold. */
const TRIMMING_OPTIONS = ['maxlen', 'minid', 'limit'];

const ZERO = 48;
const CR = 13;
const LOWER_CASE_BIT = 0x20;
/** Every command that has a rule has a name shorter than this. */
export const NAME_LENGTH_LIMIT = 16;

/** The rules by the first letter and the length of their names, so that most commands need not be parsed. */
const CANDIDATES = Array.from({ length: 256 * NAME_LENGTH_LIMIT }, (): [string, Rule][] | null => null);
for (const [name, rule] of Object.entries(RULES)) {
  (CANDIDATES[name.charCodeAt(0) * NAME_LENGTH_LIMIT + name.length] ??= []).push([name, rule]);
}

export class ReplicaIncompatibleCommands {
  private readonly request = new Request();

  /** Returns null if every replica can execute the command, which lies in canonical RESP from `start` to `end`. */
  find(bytes: Buffer, start: number, end: number): NewerCommand | null {
    let at = start + 2;
    while (bytes[at] !== CR) at++;
    const hasThreeArgs = at === start + 2 && bytes[start + 1] === ZERO + 3;
    // The line end and `$` precede the length of the name.
    at += 3;
    let nameLength = bytes[at++] - ZERO;
    while (bytes[at] !== CR) nameLength = nameLength * 10 + bytes[at++] - ZERO;
    if (nameLength >= NAME_LENGTH_LIMIT) return null;
    const candidates = CANDIDATES[(bytes[at + 2] | LOWER_CASE_BIT) * NAME_LENGTH_LIMIT + nameLength];
    // The most frequent write, SET without options, is recognized by its name length and argument count alone.
    if (candidates === null || (hasThreeArgs && nameLength === 'set'.length)) return null;
    const { request } = this;
    const found = request.locate(bytes, start, end) ? applyRules(request, candidates) : null;
    request.clear();
    return found;
  }
}

/** Whether a function library needs the name `server`, which Valkey has beside `redis`, in order to be loaded. */
export function needsValkey(librarySource: string): boolean {
  return (
    /(?<![\w.])server\s*\.\s*register_function\b/.test(librarySource) &&
    !/\blocal\s+server\b/.test(librarySource)
  );
}

function applyRules(request: Request, candidates: readonly [string, Rule][]): NewerCommand | null {
  // Every command of the rules has an argument. A malformed one fails here too, and stops this server's replication.
  if (request.count < 2) return null;
  for (let i = 0; i < candidates.length; i++) {
    const candidate = candidates[i];
    if (!request.isWord(0, candidate[0])) continue;
    const executedBy = candidate[1](request);
    return executedBy === null ? null : { description: describe(request), executedBy };
  }
  return null;
}

function describe(request: Request): string {
  const name = toUpperAscii(request.text(0));
  if (name === 'CLUSTER' || name === 'FUNCTION' || name === 'TRIMSLOTS')
    return `${name} ${toUpperAscii(request.text(1))}`;
  const keyAt = Math.min(KEY_INDEXES.get(name) ?? 1, request.count - 1);
  return `${name} of the key ${quoteBytes(request.text(keyAt).slice(0, MAX_LOGGED_KEY_LENGTH))}`;
}

function setRule(request: Request): readonly LimitedKind[] | null {
  for (let i = 3; i < request.count; i++) {
    if (request.isWord(i, 'ifeq')) return BOTH;
    if (isOneOf(request, i, REDIS_CONDITIONS)) return REDIS;
  }
  return null;
}

function aggregateRule(request: Request): readonly LimitedKind[] | null {
  for (let i = 3 + request.integer(2); i + 1 < request.count; i++) {
    if (request.isWord(i, 'aggregate') && request.isWord(i + 1, 'count')) return REDIS;
  }
  return null;
}

/** Only Valkey accepts two conditions, and only Redis accepts a condition after the fields. */
function fieldExpiryRule(request: Request): readonly LimitedKind[] {
  const fieldsAt = indexOf(request, 2, 'fields');
  if (!endsWithFields(request, fieldsAt, 1)) return REDIS;
  return fieldsAt > 4 || request.integer(2) > MAX_FIELD_EXPIRY_MS ? VALKEY : BOTH;
}

function hsetexRule(request: Request): readonly LimitedKind[] {
  const fieldsAt = indexOf(request, 2, 'fields');
  if (!endsWithFields(request, fieldsAt, 2)) return REDIS;
  for (let i = 2; i < fieldsAt; i++) {
    if (request.isWord(i, 'nx') || request.isWord(i, 'xx')) return VALKEY;
    if (request.isWord(i, 'pxat') && request.integer(i + 1) > MAX_FIELD_EXPIRY_MS) return VALKEY;
  }
  return BOTH;
}

function endsWithFields(request: Request, fieldsAt: number, argsPerField: number): boolean {
  return fieldsAt !== -1 && fieldsAt + 2 + request.integer(fieldsAt + 1) * argsPerField === request.count;
}

/** The options of XADD and XTRIM end at the first argument that is not an option. */
function trimmingRule(request: Request): readonly LimitedKind[] | null {
  for (let i = 2; i < request.count; i++) {
    if (isOneOf(request, i, REDIS_STREAM_OPTIONS)) return REDIS;
    if (isOneOf(request, i, TRIMMING_OPTIONS)) i += request.is(i + 1, '=') || request.is(i + 1, '~') ? 2 : 1;
    else if (!request.isWord(i, 'nomkstream')) return null;
  }
  return null;
}

function payloadRule(request: Request, index: number): readonly LimitedKind[] | null {
  if (request.count <= index || request.lengthOf(index) < FOOTER_BYTES) return null;
  const end = request.endOf(index);
  const version = request.buffer.readUInt16LE(end - FOOTER_BYTES);
  // No handshake reveals whether a stock replica can read such an RDB version.
  if (isLaterVersion(version)) return NONE;
  const dialect = dialectOf(version);
  if (dialect === 'valkey') return VALKEY;
  return dialect === 'redis' ? REDIS : null;
}

function functionRule(request: Request): readonly LimitedKind[] | null {
  // This server propagates such a payload without compression, so its sources can be searched.
  if (request.count > 2 && request.isWord(1, 'restore')) {
    return payloadRule(request, 2) ?? (needsValkey(request.text(2)) ? EVERY_VALKEY : null);
  }
  return request.isWord(1, 'load') && needsValkey(request.text(request.count - 1)) ? EVERY_VALKEY : null;
}

function clusterRule(request: Request): readonly LimitedKind[] {
  if (request.isWord(1, 'setslot')) return EVERY_VALKEY;
  return request.count > 2 && request.isWord(1, 'syncslots') && request.isWord(2, 'conf') ? REDIS : VALKEY;
}

function isOneOf(request: Request, index: number, keywords: readonly string[]): boolean {
  for (let i = 0; i < keywords.length; i++) if (request.isWord(index, keywords[i])) return true;
  return false;
}

function indexOf(request: Request, from: number, keyword: string): number {
  for (let i = from; i < request.count; i++) if (request.isWord(i, keyword)) return i;
  return -1;
}
