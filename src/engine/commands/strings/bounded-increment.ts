/** INCREX: an increment within bounds, together with an expire time. Replicas receive a SET of the result. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { DELETED, EXPIRY_SET, type KeyEvent } from '../../../data/keyspace/key-events.js';
import { INT64_MAX, INT64_MIN, narrowInteger } from '../../../base/resp/numbers.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import {
  int64Of,
  safeIntegerOf,
  setText,
  StringVariant,
  textOf,
} from '../../../data/value-types/string/string.js';
import { NOT_A_FLOAT, NOT_AN_INTEGER, SYNTAX_ERROR } from '../error-texts.js';
import { expireFormAt, expireTimeAt, PERSISTED, type ExpireForm } from '../expire-time.js';
import {
  addLongDoubles,
  formatLongDouble,
  MAX_FLOAT_LENGTH,
  parseLongDouble,
  type LongDouble,
} from '../long-double.js';
import { replaceAsString } from '../typed-key-lookup.js';
import { adds, INCRBY, INCRBYFLOAT } from './increment.js';

export const boundedIncrementCommand = adds(
  'increx key@0 [increment<BYFLOAT=float:double|BYINT=integer:integer>] [SATURATE] [LBOUND=lowerbound] [UBOUND=upperbound] [expiration<EX=seconds:integer|PX=milliseconds:integer|EXAT=unix-time-seconds:unix-time|PXAT=unix-time-milliseconds:unix-time|PERSIST>] [ENX]',
  -2,
  '8.8.0',
  'Adds to a number within bounds, and sets its time to live.',
  increx,
  { executedBy: ['redis8'] },
);

/** The numbers are indexes of arguments, and 0 if there is none. */
class Options {
  isFloat = false;
  stepAt = 0;
  lowAt = 0;
  highAt = 0;
  saturates = false;
  form: ExpireForm | null = null;
  timeAt = 0;
  persists = false;
  keepsTime = false;
  /** Whether parsing has stopped early. Redis reports an invalid increment before that point instead of the syntax error. */
  hasSyntaxError = false;
}

/** The arithmetic of integers or of floats. */
interface Numbers<N> {
  readonly event: KeyEvent;
  readonly variant: StringVariant;
  /** The error for an invalid value, which also completes the errors for invalid arguments. */
  readonly errorText: string;
  readonly valueError: string;
  readonly overflowError: string;
  readonly zero: N;
  readonly one: N;
  readonly min: N;
  readonly max: N;
  readonly at: (request: Request, index: number) => N | null;
  readonly of: (entry: Entry) => N | null;
  readonly add: (first: N, second: N) => N;
  readonly negate: (number: N) => N;
  readonly isLess: (first: N, second: N) => boolean;
  readonly isInRange: (number: N) => boolean;
  readonly format: (number: N) => string;
  readonly write: (client: Client, number: N) => void;
}

type Integer = number | bigint;

const INTEGERS: Numbers<Integer> = {
  event: INCRBY,
  variant: StringVariant.AsGiven,
  errorText: 'is not an integer or out of range',
  valueError: NOT_AN_INTEGER,
  overflowError: 'ERR applied increment would overflow',
  zero: 0,
  one: 1,
  min: INT64_MIN,
  max: INT64_MAX,
  at: (request, index) =>
    Number.isNaN(request.safeInteger(index)) ? request.int64(index) : request.safeInteger(index),
  of: (entry) => (Number.isNaN(safeIntegerOf(entry)) ? int64Of(entry) : safeIntegerOf(entry)),
  add(first, second) {
    const sum = typeof first === 'number' && typeof second === 'number' ? first + second : NaN;
    return Number.isSafeInteger(sum) ? sum : narrowInteger(BigInt(first) + BigInt(second));
  },
  negate: (number) => -number,
  isLess: (first, second) => first < second,
  isInRange: (number) => typeof number === 'number' || (number >= INT64_MIN && number <= INT64_MAX),
  format: String,
  write: ({ reply }, number) =>
    typeof number === 'number' ? reply.integer(number) : reply.bigInteger(number),
};

type Finite = Exclude<LongDouble, 'infinite'>;

const MAX_FLOAT_VALUE: Finite = { mantissa: 2n ** 64n - 1n, exponent: 16320 };
/** Stands for infinity, so that it can be compared. */
const BEYOND_FLOATS: Finite = { mantissa: 1n, exponent: 16384 };

const FLOATS: Numbers<Finite> = {
  event: INCRBYFLOAT,
  variant: StringVariant.Text,
  errorText: 'is not a valid float',
  valueError: NOT_A_FLOAT,
  overflowError: 'ERR applied increment would be Infinity',
  zero: { mantissa: 0n, exponent: 0 },
  one: { mantissa: 1n, exponent: 0 },
  min: negateFloat(MAX_FLOAT_VALUE),
  max: MAX_FLOAT_VALUE,
  at: (request, index) => floatIn(request.text(index)),
  of: (entry) => (entry.length > MAX_FLOAT_LENGTH ? null : floatIn(textOf(entry))),
  add(first, second) {
    const sum = addLongDoubles(first, second);
    return sum !== 'infinite' ? sum : infinity((isFiniteFloat(second) ? first : second).mantissa < 0n);
  },
  negate: negateFloat,
  isLess: (first, second) => FLOATS.add(first, negateFloat(second)).mantissa < 0n,
  isInRange: isFiniteFloat,
  format: formatLongDouble,
  write({ reply }, number) {
    if (reply.protocol === 2) reply.bulk(formatLongDouble(number));
    else reply.double(Number(formatLongDouble(number)));
  },
};

function negateFloat({ mantissa, exponent }: Finite): Finite {
  return { mantissa: -mantissa, exponent };
}

function floatIn(text: string): Finite | null {
  const number = parseLongDouble(text);
  return number !== 'infinite' ? number : infinity(text.startsWith('-'));
}

function infinity(isNegative: boolean): Finite {
  return isNegative ? negateFloat(BEYOND_FLOATS) : BEYOND_FLOATS;
}

function isFiniteFloat({ mantissa, exponent }: Finite): boolean {
  return mantissa === 0n || exponent < BEYOND_FLOATS.exponent;
}

function increx(client: Client, request: Request): void {
  const options = parseOptions(request);
  if (options.isFloat) increment(client, request, options, FLOATS);
  else increment(client, request, options, INTEGERS);
}

function parseOptions(request: Request): Options {
  const options = new Options();
  for (let i = 2; i < request.count && !options.hasSyntaxError; i++) {
    const hasValue = i + 1 < request.count;
    const mayExpire = options.form === null && !options.persists;
    if (hasValue && options.stepAt === 0 && (request.isWord(i, 'byint') || request.isWord(i, 'byfloat'))) {
      options.isFloat = request.isWord(i, 'byfloat');
      options.stepAt = ++i;
    } else if (hasValue && options.lowAt === 0 && request.isWord(i, 'lbound')) options.lowAt = ++i;
    else if (hasValue && options.highAt === 0 && request.isWord(i, 'ubound')) options.highAt = ++i;
    else if (!options.saturates && request.isWord(i, 'saturate')) options.saturates = true;
    else if (!options.keepsTime && !options.persists && request.isWord(i, 'enx')) options.keepsTime = true;
    else if (mayExpire && !options.keepsTime && request.isWord(i, 'persist')) options.persists = true;
    else if (hasValue && mayExpire && (options.form = expireFormAt(request, i)) !== null)
      options.timeAt = ++i;
    else options.hasSyntaxError = true;
  }
  return options;
}

function increment<N>(client: Client, request: Request, options: Options, numbers: Numbers<N>): void {
  const { reply } = client;
  const { stepAt, lowAt, highAt, form } = options;
  const { isLess, isInRange, min, max, errorText } = numbers;
  const step = stepAt === 0 ? numbers.one : numbers.at(request, stepAt);
  if (step === null) return reply.error(`ERR Increment ${errorText}`);
  if (!isInRange(step)) return reply.error('ERR BYFLOAT increment cannot be Infinity');
  if (options.hasSyntaxError) return reply.error(SYNTAX_ERROR);
  const low = lowAt === 0 ? min : numbers.at(request, lowAt);
  if (low === null) return reply.error(`ERR LBOUND ${errorText}`);
  const high = highAt === 0 ? max : numbers.at(request, highAt);
  if (high === null) return reply.error(`ERR UBOUND ${errorText}`);
  if (lowAt + highAt !== 0 && isLess(high, low))
    return reply.error("ERR LBOUND can't be greater than UBOUND");
  if (options.keepsTime && form === null) return reply.error('ERR ENX flag requires an expiration');
  const atMs = form === null ? null : expireTimeAt(client, request, options.timeAt, form, true);
  const entry = client.database.at(request, 1);
  if (Number.isNaN(atMs) || !replaceAsString(client, entry)) return;
  const current = entry.exists ? numbers.of(entry) : numbers.zero;
  if (current === null) return reply.error(numbers.valueError);
  if (!isInRange(current)) return reply.error('ERR value cannot be Infinity');
  const sum = numbers.add(current, step);
  // An overflow exceeds even an infinite bound.
  const overflows = !isInRange(sum);
  const isBelow = isLess(sum, overflows ? numbers.zero : low);
  const isAbove = overflows || isLess(high, sum);
  const bounded = isBelow ? low : isAbove ? high : sum;
  const isRefused = (isBelow || isAbove) && !options.saturates;
  const applied = isRefused ? numbers.zero : numbers.add(bounded, numbers.negate(current));
  if (!isInRange(applied) || !(isRefused || isInRange(bounded))) return reply.error(numbers.overflowError);
  reply.arrayHeader(2);
  numbers.write(client, isRefused ? current : bounded);
  numbers.write(client, applied);
  if (isRefused) return;
  const hasTime = entry.expiresAtMs !== null;
  const newTimeMs = options.keepsTime && hasTime ? null : atMs;
  if (newTimeMs !== null && newTimeMs <= entry.keyspace.nowMs && entry.keyspace.expiryMode === 'delete')
    return deleteExpired(client, request, entry);
  setText(entry, numbers.format(bounded), numbers.variant);
  entry.changed(numbers.event);
  const changesTime = newTimeMs !== null || (options.persists && hasTime);
  if (changesTime) {
    entry.setExpiry(newTimeMs);
    entry.notify(newTimeMs === null ? PERSISTED : EXPIRY_SET);
  }
  const writer = client.server.dispatcher.propagateAs(client, newTimeMs !== null ? 5 : changesTime ? 3 : 4);
  writer?.text('SET').copy(request, 1).bytes(entry.bytes, entry.start, entry.end);
  if (newTimeMs !== null) writer?.text('PXAT').integer(newTimeMs);
  else if (!changesTime) writer?.text('KEEPTTL');
}

function deleteExpired(client: Client, request: Request, entry: Entry): void {
  if (!entry.exists) return;
  entry.remove();
  entry.changed(DELETED);
  client.server.dispatcher.propagateAs(client, 2)?.text('DEL').copy(request, 1);
}
