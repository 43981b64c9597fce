/** Reads and writes numbers where they lie in a buffer. The rules are those of numbers.ts, and usual numbers need no string. */
import { viewOf } from './byte-ranges.js';
import { parseDouble, parseSafeInteger, SAFE_DIGITS } from './numbers.js';
import { sliceBytes } from './short-bytes.js';

const MINUS = 45;
const POINT = 46;
const ZERO = 48;
const CRLF = 0x0a0d;
/** The length of the longest safe integer with its sign. */
export const LONGEST_SAFE_INTEGER = 17;
/** The length of the longest 64-bit integer with its sign. */
export const LONGEST_INTEGER = 20;
/** The room for {@link writeHeader}. */
export const LONGEST_HEADER_BYTES = 28;
/** Redis reads no longer text as a floating-point number. */
const LONGEST_DOUBLE = 5000;
const POWERS_OF_TEN = Float64Array.from({ length: SAFE_DIGITS + 1 }, (_, exponent) =>
  Number(`1e${exponent}`),
);

/** A canonical decimal integer in the safe range; NaN for any other bytes. */
export function integerIn(bytes: Buffer, start: number, end: number): number {
  const length = end - start;
  if (length === 0 || length > LONGEST_SAFE_INTEGER) return NaN;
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

/** As {@link parseDouble}. The quotient of two exact numbers is correctly rounded, so up to 15 digits need only a division. */
export function doubleIn(bytes: Buffer, start: number, end: number): number {
  const length = end - start;
  if (length === 0 || length > LONGEST_DOUBLE) return NaN;
  const isNegative = bytes[start] === MINUS;
  let value = 0;
  let digits = 0;
  let point = -1;
  let at = isNegative ? start + 1 : start;
  for (; at < end && digits < SAFE_DIGITS; at++) {
    const digit = bytes[at] - ZERO;
    if (digit >= 0 && digit <= 9) {
      value = value * 10 + digit;
      digits++;
    } else if (digit === POINT - ZERO && point === -1) point = at;
    else break;
  }
  if (at < end || digits === 0) return parseDouble(sliceBytes(bytes, start, length));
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
