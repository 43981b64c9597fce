/**
 * The arguments of the commands that take `FIELDS numfields field...`. Options may stand before and after the fields, and the
 * errors are those of Redis. Valkey's additions are accepted too: XX together with GT or LT, and NX and XX for the key of HSETEX.
 */
import { NEVER } from '../../../data/keyspace/store/expiry-queue.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { MAX_EXPIRE_TIME_MS } from '../../../data/value-types/hash/hash.js';
import { invalidExpireTime, NOT_AN_INTEGER, SYNTAX_ERROR } from '../error-texts.js';
import { expireFormAt, type ExpireForm } from '../expire-time.js';

export const enum Option {
  Nx = 1,
  Xx = 2,
  Gt = 4,
  Lt = 8,
  Fnx = 16,
  Fxx = 32,
  /** EX, PX, EXAT or PXAT. */
  Time = 64,
  Persist = 128,
  KeepTtl = 256,
}

/** The names of the options, indexed by bit number. */
const OPTION_NAMES = ['nx', 'xx', 'gt', 'lt', 'fnx', 'fxx', '', 'persist', 'keepttl'];
const EXPIRY_OPTIONS = Option.Time | Option.Persist | Option.KeepTtl;
/** Redis's limit for `numfields`. */
const MAX_FIELDS = 2 ** 31 - 1;
const MUST_MATCH = 'The `numfields` parameter must match the number of arguments';

/** The arguments of the running command. */
export const parsed = {
  /** The fields, with their values if they have some, are the arguments from this one up to but not including `to`. */
  from: 0,
  to: 0,
  options: 0,
  atMs: NEVER,
};

export function has(options: Option): boolean {
  return (parsed.options & options) !== 0;
}

function refuse({ reply }: Client, error: string): false {
  reply.error(error);
  return false;
}

/** For a command that has only a key and fields. Returns false after an error reply. */
export function parseFieldsAlone(client: Client, request: Request): boolean {
  if (!request.isWord(2, 'fields'))
    return refuse(client, 'ERR Mandatory argument FIELDS is missing or not at the right position');
  const count = request.integer(3);
  if (!(count > 0)) return refuse(client, 'ERR Number of fields must be a positive integer');
  parsed.from = 4;
  parsed.to = request.count;
  return count === request.count - 4 || refuse(client, `ERR ${MUST_MATCH}`);
}

/** HEXPIRE and its relatives. Returns false after an error reply. */
export function parseExpire(client: Client, request: Request, form: ExpireForm): boolean {
  parsed.from = parsed.options = 0;
  if (!parseTime(client, request, 2, form)) return false;
  for (let i = 3; i < request.count; i++) {
    if (request.isWord(i, 'fields')) {
      if (parsed.from === 0 && i + 2 >= request.count)
        return refuse(client, 'ERR FIELDS requires at least numfields and one field argument');
      if (!parseFields(client, request, i, 1, true)) return false;
      i = parsed.to - 1;
      continue;
    }
    const option = optionAt(request, i, Option.Nx | Option.Xx | Option.Gt | Option.Lt);
    if (option === 0)
      return refuse(
        client,
        `ERR unknown argument: ${request.text(i)}${parsed.from === 0 ? '' : `. ${MUST_MATCH}`}`,
      );
    parsed.options |= option;
  }
  if (parsed.from === 0) return refuse(client, 'ERR missing FIELDS argument');
  const isContradictory = has(Option.Nx)
    ? has(Option.Xx | Option.Gt | Option.Lt)
    : has(Option.Gt) && has(Option.Lt);
  return !isContradictory || refuse(client, 'ERR Multiple condition flags specified');
}

/** HGETEX, or with values HSETEX. Returns false after an error reply. */
export function parseWithExpiry(client: Client, request: Request, hasValues: boolean): boolean {
  const allowed = hasValues
    ? Option.Nx | Option.Xx | Option.Fnx | Option.Fxx | Option.KeepTtl
    : Option.Persist;
  parsed.from = parsed.options = 0;
  parsed.atMs = NEVER;
  for (let i = 2; i < request.count; i++) {
    if (request.isWord(i, 'fields')) {
      if (!parseFields(client, request, i, hasValues ? 2 : 1, false)) return false;
      i = parsed.to - 1;
      continue;
    }
    const form = expireFormAt(request, i);
    const option = form === null ? optionAt(request, i, allowed) : Option.Time;
    if (option === 0) return refuse(client, `ERR unknown argument: ${request.text(i)}`);
    if ((option & EXPIRY_OPTIONS) !== 0 && has(EXPIRY_OPTIONS))
      return refuse(
        client,
        `ERR Only one of EX, PX, EXAT, PXAT or ${hasValues ? 'KEEPTTL' : 'PERSIST'} arguments can be specified`,
      );
    if ((option & (Option.Fnx | Option.Fxx)) !== 0 && has(Option.Fnx | Option.Fxx))
      return refuse(client, 'ERR Only one of FXX or FNX arguments can be specified');
    if ((option & (Option.Nx | Option.Xx)) !== 0 && has(Option.Nx | Option.Xx))
      return refuse(client, SYNTAX_ERROR);
    parsed.options |= option;
    if (form === null) continue;
    if (++i === request.count) return refuse(client, 'ERR missing expire time');
    if (!parseTime(client, request, i, form)) return false;
  }
  return parsed.from !== 0 || refuse(client, 'ERR missing FIELDS argument');
}

/** The name of the command's condition; null unless the command has exactly one option. */
export function onlyCondition(): string | null {
  const { options } = parsed;
  if (options === 0 || (options & (options - 1)) !== 0) return null;
  return has(Option.Nx) ? 'NX' : has(Option.Xx) ? 'XX' : has(Option.Gt) ? 'GT' : 'LT';
}

/** The option in an argument, or 0. */
function optionAt(request: Request, index: number, allowed: number): number {
  for (let bit = 0; bit < OPTION_NAMES.length; bit++)
    if (((allowed >> bit) & 1) !== 0 && request.isWord(index, OPTION_NAMES[bit])) return 1 << bit;
  return 0;
}

/** @param index the argument `FIELDS` */
function parseFields(
  client: Client,
  request: Request,
  index: number,
  step: number,
  isExpire: boolean,
): boolean {
  if (parsed.from !== 0) return refuse(client, 'ERR FIELDS keyword specified multiple times');
  if (index + 2 >= request.count) return refuse(client, 'ERR wrong number of arguments');
  const count = request.safeInteger(index + 1);
  if (!(count > 0 && count <= MAX_FIELDS))
    return refuse(
      client,
      isExpire ? 'ERR Parameter `numFields` should be greater than 0' : 'ERR invalid number of fields',
    );
  if (index + 2 + count * step > request.count)
    return refuse(client, `ERR wrong number of arguments${isExpire ? `. ${MUST_MATCH}` : ''}`);
  parsed.from = index + 2;
  parsed.to = (index + 2 + count * step) | 0;
  return true;
}

function parseTime(client: Client, request: Request, index: number, form: ExpireForm): boolean {
  const given = request.integer(index);
  if (Number.isNaN(given)) return refuse(client, NOT_AN_INTEGER);
  if (given < 0) return refuse(client, 'ERR invalid expire time, must be >= 0');
  const atMs = given * (form.inSeconds ? 1000 : 1) + (form.isRelative ? client.server.keyspace.nowMs : 0);
  // A Valkey master allows later times. In the snapshots of Redis, 0 stands for no time.
  if (atMs > MAX_EXPIRE_TIME_MS && !client.isTrusted)
    return refuse(client, invalidExpireTime(client.command?.fullName ?? ''));
  parsed.atMs = Math.min(Math.max(atMs, 1), MAX_EXPIRE_TIME_MS);
  return true;
}
