/**
 * The arithmetic of INCRBYFLOAT and HINCRBYFLOAT. Redis computes with C's `long double`, which has a 64-bit
 * mantissa on common machines; doubles would give other digits (0.1 + 0.2). Values are exact integers here,
 * and every result is rounded once to 64 bits, half to even, as the processor does.
 */
import type { ByteRange } from '../../base/resp/byte-range.js';
import { parseHexadecimalFloat, shiftedToNearest } from '../../base/resp/numbers.js';
import { sliceBytes } from '../../base/resp/bytes-to-string.js';
import { addPlainDecimals, isPlainDecimal } from './fast-decimal-addition.js';

/**
 * `mantissa * 2 ** exponent` with a mantissa of at most 64 bits, or `infinite` when the value exceeds the
 * format.
 */
export type LongDouble = { readonly mantissa: bigint; readonly exponent: number } | 'infinite';

const MANTISSA_BITS = 64;
/** Values from 2 ** 16384 on are infinite. */
const OVERFLOW_EXPONENT = 16384;
/** Values below 2 ** -16445 are out of range. */
const UNDERFLOW_EXPONENT = -16444;
/** Beyond this decimal exponent every number is out of range, because a number has at most 5120 digits. */
const EXPONENT_BOUND = 12000;
/** A longer text is not accepted as a number. */
export const MAX_FLOAT_LENGTH = 5119;
const SHOWN_DECIMALS = 17;

const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d+))?$/;
const INFINITE = /^[+-]?[iI][nN][fF](?:[iI][nN][iI][tT][yY])?$/;

export type FloatKind = 'finite' | 'infinite' | 'invalid';

export function floatKind(text: ByteRange): FloatKind {
  if (isPlainDecimal(text)) return 'finite';
  const number = longDoubleIn(text);
  return number === null ? 'invalid' : number === 'infinite' ? number : 'finite';
}

/** Adds two numbers that are given as text. A finite sum is written to `result`. */
export function addFloats(first: ByteRange, second: ByteRange, result: ByteRange): FloatKind {
  if (addPlainDecimals(first, second, result)) return 'finite';
  const a = longDoubleIn(first);
  const b = longDoubleIn(second);
  if (a === null || b === null) return 'invalid';
  const sum = addLongDoubles(a, b);
  if (sum === 'infinite') return sum;
  result.setText(formatLongDouble(sum));
  return 'finite';
}

function longDoubleIn({ bytes, start, length }: ByteRange): LongDouble | null {
  return length > MAX_FLOAT_LENGTH ? null : parseLongDouble(sliceBytes(bytes, start, length));
}

/** Parses as Redis does with strtold; null if the text is not a number, is `nan` or is out of range. */
export function parseLongDouble(text: string): LongDouble | null {
  if (text.length > MAX_FLOAT_LENGTH) return null;
  if (INFINITE.test(text)) return 'infinite';
  const hexadecimal = parseHexadecimalFloat(text);
  if (hexadecimal !== null) {
    const { digits, exponent } = hexadecimal;
    if (digits !== 0n && bitLength(digits) + exponent < UNDERFLOW_EXPONENT) return null;
    const value = rounded(signed(text[0], digits), exponent);
    return value === 'infinite' ? null : value;
  }
  const match = DECIMAL.exec(text);
  if (match === null) return null;
  const [, sign, integerPart, fraction = '', exponentText = '0'] = match;
  if (integerPart.length + fraction.length === 0) return null;
  const digits = signed(sign, BigInt(integerPart + fraction));
  if (digits === 0n) return { mantissa: 0n, exponent: 0 };
  const exponent = Number(exponentText) - fraction.length;
  if (Math.abs(exponent) > EXPONENT_BOUND) return null;
  const value =
    exponent >= 0 ? rounded(digits * 10n ** BigInt(exponent), 0) : quotient(digits, 10n ** BigInt(-exponent));
  return value === 'infinite' ? null : value;
}

export function addLongDoubles(a: LongDouble, b: LongDouble): LongDouble {
  if (a === 'infinite' || b === 'infinite') return 'infinite';
  const exponent = Math.min(a.exponent, b.exponent);
  const sum = (a.mantissa << BigInt(a.exponent - exponent)) + (b.mantissa << BigInt(b.exponent - exponent));
  return rounded(sum, exponent);
}

/** The text that clients see: up to 17 decimals, without trailing zeros. */
export function formatLongDouble(value: Exclude<LongDouble, 'infinite'>): string {
  if (value.exponent >= 0) return (value.mantissa << BigInt(value.exponent)).toString();
  const negative = value.mantissa < 0n;
  const scaled = magnitude(value.mantissa) * 10n ** BigInt(SHOWN_DECIMALS);
  const shown = shiftedToNearest(scaled, -value.exponent)
    .toString()
    .padStart(SHOWN_DECIMALS + 1, '0');
  const integerPart = shown.slice(0, -SHOWN_DECIMALS);
  const fraction = shown.slice(-SHOWN_DECIMALS).replace(/0+$/, '');
  const text = fraction === '' ? integerPart : `${integerPart}.${fraction}`;
  return negative && text !== '0' ? `-${text}` : text;
}

function signed(sign: string, digits: bigint): bigint {
  return sign === '-' ? -digits : digits;
}

function magnitude(value: bigint): bigint {
  return value < 0n ? -value : value;
}

function bitLength(value: bigint): number {
  return value.toString(2).length;
}

/** Rounds `integer * 2 ** exponent` to the format. */
function rounded(integer: bigint, exponent: number): LongDouble {
  if (integer === 0n) return { mantissa: 0n, exponent: 0 };
  const surplus = Math.max(0, bitLength(magnitude(integer)) - MANTISSA_BITS);
  const mantissa = shiftedToNearest(magnitude(integer), surplus);
  if (bitLength(mantissa) + exponent + surplus > OVERFLOW_EXPONENT) return 'infinite';
  return { mantissa: integer < 0n ? -mantissa : mantissa, exponent: exponent + surplus };
}

/**
 * Divides and rounds. The quotient has extra bits, and its last bit is set when the division has a remainder,
 * so that the rounding is exact.
 */
function quotient(numerator: bigint, denominator: bigint): LongDouble {
  const top = magnitude(numerator);
  const shift = Math.max(0, MANTISSA_BITS + 2 - (bitLength(top) - bitLength(denominator)));
  const dividend = top << BigInt(shift);
  const isExact = dividend % denominator === 0n;
  const bits = ((dividend / denominator) << 1n) | (isExact ? 0n : 1n);
  return rounded(numerator < 0n ? -bits : bits, -shift - 1);
}
