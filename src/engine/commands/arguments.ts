/**
 * Reads numbers from arguments. When an argument is invalid, each reader replies with Redis's error and
 * returns NaN; the caller then returns.
 */
import { parseDouble, parseInt64, parseSafeInteger } from '../../base/resp/numbers.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import {
  NOT_A_FLOAT,
  NOT_AN_INTEGER,
  NOT_POSITIVE,
  TIMEOUT_NEGATIVE,
  TIMEOUT_NOT_A_FLOAT,
  TIMEOUT_OUT_OF_RANGE,
} from './error-texts.js';

const LONG_MAX = 2 ** 63;

/** A signed 64-bit integer. Beyond the safe integers the result is the nearest double, which preserves the order. */
export function integerArgument(client: Client, text: string): number {
  const integer = parseInteger(text);
  if (Number.isNaN(integer)) client.reply.error(NOT_AN_INTEGER);
  return integer;
}

/** As {@link integerArgument}, but without an error reply: NaN when the text is not a 64-bit integer. */
export function parseInteger(text: string): number {
  const exact = parseSafeInteger(text);
  if (!Number.isNaN(exact) || text.length < 16) return exact;
  const wide = parseInt64(text);
  return wide === null ? NaN : Number(wide);
}

/** As {@link integerArgument}, but reads the argument in place from the request. */
export function integerAt(client: Client, request: Request, index: number, error = NOT_AN_INTEGER): number {
  const integer = request.integer(index);
  if (Number.isNaN(integer)) client.reply.error(error);
  return integer;
}

/** A count of at least zero, as LPOP and SPOP take it. */
export function countAt(client: Client, request: Request, index: number): number {
  return integerFrom(client, request, index, 0, NOT_POSITIVE);
}

/** An integer of at least `low`. All other arguments get the same error. */
export function integerFrom(
  client: Client,
  request: Request,
  index: number,
  low: number,
  error: string,
): number {
  const integer = request.integer(index);
  if (integer >= low) return integer;
  client.reply.error(error);
  return NaN;
}

/** Without `error`, the error reply names the range from `low` to `high`. */
export function integerInRange(
  client: Client,
  text: string,
  low: number,
  high: number,
  error: string | null = null,
): number {
  const integer = parseInteger(text);
  if (integer >= low && integer <= high) return integer;
  const rangeError = `ERR value is out of range, value must between ${low} and ${high}`;
  client.reply.error(error ?? (Number.isNaN(integer) ? NOT_AN_INTEGER : rangeError));
  return NaN;
}

/** A double; `nan` is refused. */
export function doubleAt(client: Client, request: Request, index: number, error = NOT_A_FLOAT): number {
  const double = request.double(index);
  if (Number.isNaN(double)) client.reply.error(error);
  return double;
}

/**
 * A double as C's strtod reads it, which Redis uses for bounds and weights: leading spaces are skipped, and an empty text is zero. Returns
 * NaN when the text is not a number, and sends no reply.
 */
export function parseLenientDouble(text: string): number {
  return text === '' ? 0 : parseDouble(text.replace(/^[ \t\n\v\f\r]+/, ''));
}

/**
 * The timeout of a blocking command, in seconds with a fraction. Returns milliseconds; 0 means no timeout.
 */
export function timeoutAt(client: Client, request: Request, index: number): number {
  const seconds = request.double(index);
  if (Number.isNaN(seconds)) {
    client.reply.error(TIMEOUT_NOT_A_FLOAT);
    return NaN;
  }
  return checkedTimeout(client, Math.ceil(seconds * 1000));
}

/** The timeout of XREAD, in whole milliseconds. */
export function timeoutMsArgument(client: Client, text: string): number {
  const timeoutMs = parseInteger(text);
  if (Number.isNaN(timeoutMs)) {
    client.reply.error('ERR timeout is not an integer or out of range');
    return NaN;
  }
  return checkedTimeout(client, timeoutMs);
}

function checkedTimeout(client: Client, timeoutMs: number): number {
  if (timeoutMs < 0) client.reply.error(TIMEOUT_NEGATIVE);
  else if (timeoutMs + client.server.nowMs >= LONG_MAX) client.reply.error(TIMEOUT_OUT_OF_RANGE);
  else return timeoutMs;
  return NaN;
}
