/** Reads and writes numbers in place in a buffer. The rules are those of numbers.ts, and common numbers need no intermediate string. */
import { viewOf, writeLatin1 } from './buffer-operations.js';
import { formatDouble, parseDouble, parseSafeInteger, SAFE_DIGITS } from './numbers.js';
import { sliceBytes } from './bytes-to-string.js';

const MINUS = 45;
const POINT = 46;
const ZERO = 48;
const CRLF = 0x0a0d;
/** The length of the longest safe integer with its sign. */
export const MAX_SAFE_INTEGER_LENGTH = 17;
/** The length of the longest 64-bit integer with its sign. */
export const MAX_INTEGER_LENGTH = 20;
/** The space that {@link writeHeader} needs. */
export const MAX_HEADER_BYTES = 28;
/** The maximum length of a text that Redis parses as a floating-point number. */
const MAX_DOUBLE_LENGTH = 5000;
/** The space that {@link writeDouble} needs. */
export const MAX_FORMATTED_DOUBLE_LENGTH = 32;
/** The powers of ten that a double represents exactly. */
const POWERS_OF_TEN = Float64Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`));
/** Below this magnitude, all numbers with six decimals are different doubles. */
const SHORT_DECIMAL_LIMIT = 2 ** 32;
const PLUS = 43;
/** `inf` as a little-endian number. */
const INF = 0x666e69;

/** A canonical decimal integer in the safe range; NaN for any other bytes. */
export function integerIn(bytes: Buffer, start: number, end: number): number {
  const length = end - start;
  if (length === 0 || length > MAX_SAFE_INTEGER_LENGTH) return NaN;
  const isNegative = bytes[start] === MINUS;
  const first = isNegative ? start + 1 : start;
  if (first === end) return NaN;
  if (bytes[first] === ZERO) return length === 1 ? 0 : NaN;
  let value = 0;
  for (let at = first; at < end; at++) {
    const digit = bytes[at] - ZERO;
    if (digit < 0 || digit > 9) return NaN;
    value = value * 10 + digit;
  }
  if (end - first > SAFE_DIGITS) return parseSafeInteger(sliceBytes(bytes, start, length));
  return isNegative ? -value : value;
}

/** As {@link parseDouble}. The quotient of two exact numbers is correctly rounded, so digits that are a safe integer need only a division. */
export function doubleIn(bytes: Buffer, start: number, end: number): number {
  const length = end - start;
  if (length === 0 || length > MAX_DOUBLE_LENGTH) return NaN;
  const isNegative = bytes[start] === MINUS;
  let value = 0;
  let digits = 0;
  let point = -1;
  let at = isNegative || bytes[start] === PLUS ? start + 1 : start;
  if (end - at === 3 && (bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16)) === INF)
    return isNegative ? -Infinity : Infinity;
  for (; at < end && digits < POWERS_OF_TEN.length - 1; at++) {
    const digit = bytes[at] - ZERO;
    if (digit >= 0 && digit <= 9) {
      value = value * 10 + digit;
      digits++;
    } else if (digit === POINT - ZERO && point === -1) point = at;
    else break;
  }
  if (at < end || digits === 0 || value > Number.MAX_SAFE_INTEGER)
    return parseDouble(sliceBytes(bytes, start, length));
  if (point !== -1) value /= POWERS_OF_TEN[end - point - 1];
  return isNegative ? -value : value;
}

/** The length of an integer as text. */
export function integerLength(value: number): number {
  const magnitude = value < 0 ? -value : value;
  if (!(magnitude <= Number.MAX_SAFE_INTEGER)) return String(value).length;
  let length = value < 0 ? 2 : 1;
  for (let bound = 10; bound <= magnitude; bound *= 10) length++;
  return length;
}

/**
 * Writes an integer as text, and returns the position after it.
 * @param length its {@link integerLength}
 */
export function writeInteger(target: Buffer, position: number, value: number, length: number): number {
  const end = position + length;
  let first = position;
  if (value < 0) target[first++] = MINUS;
  const magnitude = value < 0 ? -value : value;
  if (magnitude <= 0x7fff_ffff) {
    writeDigits(target, first, end, magnitude | 0);
  } else if (magnitude <= Number.MAX_SAFE_INTEGER) {
    // Divisions of 32-bit integers are much faster.
    const upper = Math.floor(magnitude / 1e9);
    writeDigits(target, first, end - 9, upper | 0);
    writeDigits(target, end - 9, end, (magnitude - upper * 1e9) | 0);
  } else {
    target.latin1Write(String(magnitude), first, end - first);
  }
  return end;
}

/** Writes `scaled`, a safe integer of at least 0, with a point before its last 1 to 9 digits. Returns the position after it. */
export function writeFixedPoint(target: Buffer, position: number, scaled: number, decimals: number): number {
  const integerPart = Math.floor(scaled / POWERS_OF_TEN[decimals]);
  const point = writeInteger(target, position, integerPart, integerLength(integerPart));
  target[point] = POINT;
  writeDigits(target, point + 1, point + 1 + decimals, (scaled - integerPart * POWERS_OF_TEN[decimals]) | 0);
  return point + 1 + decimals;
}

/** As {@link formatDouble}. Returns the position after the text. */
export function writeDouble(target: Buffer, position: number, value: number): number {
  if (Number.isSafeInteger(value) && !Object.is(value, -0))
    return writeInteger(target, position, value, integerLength(value));
  const magnitude = Math.abs(value);
  const millionths = Math.round(magnitude * 1e6);
  if (magnitude === 0 || magnitude >= SHORT_DECIMAL_LIMIT || millionths / 1e6 !== magnitude)
    return writeLatin1(target, position, formatDouble(value));
  if (value < 0) target[position++] = MINUS;
  let end = writeFixedPoint(target, position, millionths, 6);
  while (target[end - 1] === ZERO) end--;
  return end;
}

function writeDigits(target: Buffer, start: number, end: number, value: number): void {
  let rest = value;
  for (let at = end - 1; at >= start; at--) {
    const next = (rest / 10) | 0;
    target[at] = ZERO + rest - next * 10;
    rest = next;
  }
}

/** Writes a line of RESP: `type`, an integer and CRLF. Returns the position after it. */
export function writeHeader(target: Buffer, position: number, type: number, value: number): number {
  const view = viewOf(target);
  if (value >= 0 && value < 10) {
    view.setInt32(position, type | ((ZERO + value) << 8) | (CRLF << 16), true);
    return position + 4;
  }
  view.setUint8(position, type);
  if (value >= 0 && value < 100) {
    const tens = (value / 10) | 0;
    view.setInt32(position + 1, (ZERO + tens) | ((ZERO + value - tens * 10) << 8) | (CRLF << 16), true);
    return position + 5;
  }
  return writeLineEnd(target, writeInteger(target, position + 1, value, integerLength(value)));
}

export function writeLineEnd(target: Buffer, position: number): number {
  viewOf(target).setUint16(position, CRLF, true);
  return position + 2;
}
