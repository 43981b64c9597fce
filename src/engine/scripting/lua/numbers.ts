/** Converts numbers to text and back as C's `%.14g` and `strtod` do, because Lua 5.1 uses these. */
import { allocateBytes, byteAt } from '../../../base/resp/buffer-operations.js';
import { MAX_FORMATTED_DOUBLE_LENGTH, writeDouble } from '../../../base/resp/in-buffer-numbers.js';
import { sliceBytes } from '../../../base/resp/bytes-to-string.js';

const formatted = allocateBytes(MAX_FORMATTED_DOUBLE_LENGTH);

/** `%.{precision}g` of C, also for infinity and NaN. */
export function formatGeneral(value: number, precision: number): string {
  if (Number.isNaN(value)) return isNegativeNaN(value) ? '-nan' : 'nan';
  if (value === Infinity) return 'inf';
  if (value === -Infinity) return '-inf';
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  const digits = Math.max(1, precision);
  if (digits <= EXACT_DIGITS && Math.abs(value) >= 1e-4) {
    // `toPrecision` and C agree on when a large number gets an exponent, but write it differently.
    const text = value.toPrecision(digits);
    const point = text.indexOf('.');
    const decimals = point < 0 ? 0 : text.length - point - 1;
    if (!text.includes('e')) return withoutTrailingZeros(tieToEven(text, value, decimals));
  }
  const [mantissa, exponentText] = exponential(value, digits - 1).split('e');
  const exponent = Number(exponentText);
  if (exponent < -4 || exponent >= digits) {
    return `${withoutTrailingZeros(mantissa)}e${exponentSuffix(exponent)}`;
  }
  return withoutTrailingZeros(fixed(value, Math.max(0, digits - 1 - exponent)));
}

/** `toExponential` for more than the 100 digits that JavaScript allows. */
export function exponential(value: number, digits: number): string {
  const kept = Math.min(digits, 100);
  const [mantissa, exponent] = value.toExponential(kept).split('e');
  return `${tieToEven(mantissa, value, kept - Number(exponent))}${'0'.repeat(digits - kept)}e${exponent}`;
}

/** `%.{digits}f` of C, also for large numbers, which `toFixed` writes with an exponent, and for more than 100 digits. */
export function fixed(value: number, digits: number): string {
  const kept = Math.min(digits, 100);
  const text = Math.abs(value) < 1e21 ? tieToEven(value.toFixed(kept), value, kept) : bigFixed(value, kept);
  return digits === kept ? text : text + '0'.repeat(digits - kept);
}

/**
 * JavaScript rounds an exact tie away from zero, and C to the even digit.
 * @param decimals the place of the last digit of `rounded`; negative for tens, hundreds and so on
 */
function tieToEven(rounded: string, value: number, decimals: number): string {
  const isTie =
    decimals >= 0
      ? (Math.abs(value) * 2 ** decimals) % 1 === 0.5
      : Number.isInteger(value) &&
        2n * (BigInt(Math.abs(value)) % 10n ** BigInt(-decimals)) === 10n ** BigInt(-decimals);
  if (!isTie) return rounded;
  const lastDigit = Number(rounded.at(-1));
  return rounded.slice(0, -1) + (lastDigit - (lastDigit % 2));
}

function bigFixed(value: number, digits: number): string {
  const integerPart = BigInt(value).toString();
  return digits === 0 ? integerPart : `${integerPart}.${'0'.repeat(digits)}`;
}

/** An exponent as C writes it: a sign and at least two digits. */
export function exponentSuffix(exponent: number): string {
  const digits = String(Math.abs(exponent));
  return `${exponent < 0 ? '-' : '+'}${digits.length < 2 ? '0' : ''}${digits}`;
}

function withoutTrailingZeros(text: string): string {
  if (!text.includes('.')) return text;
  let end = text.length;
  while (text.charCodeAt(end - 1) === 48) end--;
  if (text.charCodeAt(end - 1) === 46) end--;
  return text.slice(0, end);
}

/** C prints the sign of a NaN. JavaScript shows it only in the bits of the number. */
function isNegativeNaN(value: number): boolean {
  return new DataView(new Float64Array([value]).buffer).getUint8(7) >= 0x80;
}

/** The text of a number in Lua (`%.14g`). */
export function numberToString(value: number): string {
  // `String` calls into C++ for each new number, and its cache keeps the result alive.
  if (isShortDecimal(value)) return sliceBytes(formatted, 0, writeDouble(formatted, 0, value));
  return formatGeneral(value, 14);
}

/** Whether `%.14g` is the shortest text of a number, with at most six decimals and without an exponent. */
export function isShortDecimal(value: number): boolean {
  const magnitude = Math.abs(value);
  if (Number.isInteger(value)) return magnitude < 1e14;
  return magnitude >= 1e-4 && magnitude < 1e8 && Math.round(magnitude * 1e6) / 1e6 === magnitude;
}

const NUMERAL =
  /^[ \t-\r]*(?:([-+]?)(?:(0[xX])([0-9a-fA-F]+)|((?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][-+]?[0-9]+)?)|(inf(?:inity)?|nan)))[ \t-\r]*$/;
const DECIMAL = /^-?[0-9]+(?:\.[0-9]+)?$/;
const SPECIAL_WORD = /^[ \t-\r]*[-+]?(?:inf|nan)/i;

/** A double holds every integer of this many digits exactly. */
const EXACT_DIGITS = 15;

/** The value of a few digits, with or without a point; -1 for any other text. The quotient of two exact numbers is correctly rounded. */
function shortDecimalValue(text: string): number {
  const { length } = text;
  if (length === 0 || length > EXACT_DIGITS) return -1;
  let value = 0;
  /** The divisor stays 0 until the decimal point is reached. */
  let divisor = 0;
  for (let at = 0; at < length; at++) {
    const digit = byteAt(text, at) - 48;
    if (digit >= 0 && digit <= 9) {
      value = value * 10 + digit;
      divisor *= 10;
    } else if (text[at] === '.' && at > 0 && divisor === 0) divisor = 1;
    else return -1;
  }
  return divisor === 0 ? value : value / divisor;
}

export function stringToNumber(text: string): number | undefined {
  const plain = shortDecimalValue(text);
  if (plain >= 0) return plain;
  if (DECIMAL.test(text)) return Number(text);
  const match = NUMERAL.exec(SPECIAL_WORD.test(text) ? text.toLowerCase() : text);
  if (match === null) return undefined;
  const [, sign, hexPrefix, hexDigits, decimal, word] = match;
  let value: number;
  if (hexPrefix !== undefined) value = hexNumber(hexDigits);
  else if (decimal !== undefined) value = Number(decimal);
  else value = word === 'nan' ? NaN : Infinity;
  return sign === '-' ? -value : value;
}

export function hexNumber(digits: string): number {
  return Number(`0x${digits}`);
}
