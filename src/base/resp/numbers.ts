/**
 * Numbers in byte strings: strict parsing as in Redis (no spaces, no plus sign, no leading zeros) and formatting of doubles.
 *
 * A 64-bit integer is a JavaScript number only in the safe range. Larger values are bigints or text.
 */

export const INT64_MAX = 9223372036854775807n;
export const INT64_MIN = -9223372036854775808n;
const MAX_INT64_NUMBER = 2 ** 63 - 1024;

/** The nearest number whose value and text fit in 64 bits. Rounding takes the last 512 integers to 2^63, which does not. */
export function withinInt64(value: number): number {
  return Math.max(-MAX_INT64_NUMBER, Math.min(value, MAX_INT64_NUMBER));
}

/** With this many digits every value is a safe integer. */
export const SAFE_DIGITS = 15;

/**
 * Parses a canonical decimal integer in the safe range.
 * @returns NaN for any other text; {@link parseInt64} also accepts the larger 64-bit integers
 */
export function parseSafeInteger(text: string): number {
  const length = text.length;
  if (length === 0) return NaN;
  let i = 0;
  let negative = false;
  let code = text.charCodeAt(0);
  if (code === 45) {
    negative = true;
    i = 1;
    if (length === 1) return NaN;
    code = text.charCodeAt(1);
  }
  if (code === 48) return length === 1 ? 0 : NaN;
  if (length - i > SAFE_DIGITS) {
    const wide = parseInt64(text);
    if (wide === null) return NaN;
    const narrow = Number(wide);
    return Number.isSafeInteger(narrow) ? narrow : NaN;
  }
  let value = 0;
  for (; i < length; i++) {
    const digit = text.charCodeAt(i) - 48;
    if (digit < 0 || digit > 9) return NaN;
    value = value * 10 + digit;
  }
  return negative ? -value : value;
}

/** Accepts only canonical decimal text. */
export function parseInt64(text: string): bigint | null {
  const negative = text.charCodeAt(0) === 45;
  const digits = text.length - (negative ? 1 : 0);
  if (digits < 1 || digits > 19) return null;
  const first = text.charCodeAt(negative ? 1 : 0);
  if (first === 48) return text.length === 1 ? 0n : null;
  for (let i = negative ? 1 : 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code < 48 || code > 57) return null;
  }
  const value = BigInt(text);
  return value > INT64_MAX || value < INT64_MIN ? null : value;
}

/** Accepts only canonical decimal text. */
export function parseUint64(text: string): bigint | null {
  if (text.length < 1 || text.length > 20) return null;
  if (text.charCodeAt(0) === 48) return text.length === 1 ? 0n : null;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code < 48 || code > 57) return null;
  }
  const value = BigInt(text);
  return value > 18446744073709551615n ? null : value;
}

/**
 * Parses a double as Redis does with strtod: decimal numbers, hexadecimal ones, and `inf` or `infinity` with an optional sign, in any case,
 * without spaces. Returns NaN for other text, for `nan`, and for values out of range.
 */
export function parseDouble(text: string): number {
  const length = text.length;
  if (length === 0 || length > 5000) return NaN;
  for (let i = 0; i < length; i++) {
    const code = text.charCodeAt(i);
    const allowed =
      (code >= 48 && code <= 57) || code === 43 || code === 45 || code === 46 || code === 69 || code === 101;
    if (!allowed) return parseUnusualDouble(text);
  }
  if (!isDecimalForm(text)) return NaN;
  const value = Number(text);
  if (value === 0) return hasNonZeroMantissa(text) ? NaN : value;
  return Number.isFinite(value) ? value : NaN;
}

function isDecimalForm(text: string): boolean {
  return /^[+-]?(\d+(?:\.\d*)?|\.\d+)([eE][+-]?\d+)?$/.test(text);
}

function hasNonZeroMantissa(text: string): boolean {
  return /^[^eE]*[1-9]/.test(text);
}

function parseUnusualDouble(text: string): number {
  const sign = text.startsWith('-') ? -1 : 1;
  if (/^[+-]?inf(inity)?$/i.test(text)) return sign * Infinity;
  const number = parseHexadecimalFloat(text);
  if (number === null) return NaN;
  if (number.digits === 0n) return sign * 0;
  const { digits, exponent } = number;
  const highestBit = digits.toString(2).length + exponent;
  if (Math.abs(highestBit) > 1100) return NaN;
  // The digits are rounded once, to the 53 bits of a double or to the fewer ones of a subnormal number.
  const scale = Math.max(exponent, highestBit - 53, -1074);
  const value = Number(shiftedToNearest(digits, scale - exponent)) * 2 ** scale;
  return value === 0 || value === Infinity ? NaN : sign * value;
}

/** The magnitude of a number in the form of C's `%a`, as `digits * 2 ** exponent`; null for any other text. */
export function parseHexadecimalFloat(text: string): { digits: bigint; exponent: number } | null {
  const match = /^[+-]?0x([0-9a-f]*)(?:\.([0-9a-f]*))?(?:p([+-]?\d+))?$/i.exec(text);
  if (match === null) return null;
  const [, integerPart, fraction = '', exponent = '0'] = match;
  if (integerPart.length + fraction.length === 0) return null;
  return { digits: BigInt(`0x${integerPart}${fraction}`), exponent: Number(exponent) - 4 * fraction.length };
}

/** Integers up to this magnitude are written with all digits, as in Redis's double2ll. */
const PLAIN_INTEGER_LIMIT = 2 ** 62;

/** Formats a double as Redis 7.2 does, with the fewest digits that parse to the same value. */
export function formatDouble(value: number): string {
  if (Number.isInteger(value) && Math.abs(value) <= PLAIN_INTEGER_LIMIT) {
    if (Object.is(value, -0)) return '-0';
    return Number.isSafeInteger(value) ? String(value) : BigInt(value).toString();
  }
  if (value === Infinity) return 'inf';
  if (value === -Infinity) return '-inf';
  if (Number.isNaN(value)) return 'nan';
  if (Math.abs(value) < 0.001 || Number.isInteger(value)) return formatShortest(value);
  // JavaScript has the same form, except for a large number with more than six decimals.
  const text = String(value);
  return Math.abs(value) < 10_000 || text.length - text.indexOf('.') <= 7 ? text : formatShortest(value);
}

/** Places the decimal point and chooses the exponent form like fpconv, the library that Redis uses. */
function formatShortest(value: number): string {
  const [mantissa = '', exponentText = ''] = Math.abs(value).toExponential().split('e');
  const sign = value < 0 ? '-' : '';
  const digits = mantissa.replace('.', '');
  const exponent = Number(exponentText);
  /** The power of ten of the last digit. */
  const scale = exponent - digits.length + 1;
  const magnitude = Math.abs(exponent);
  if (scale >= 0 && magnitude < digits.length + 7) return sign + digits + '0'.repeat(scale);
  if (scale < 0 && (scale > -7 || magnitude < 4)) {
    const point = digits.length + scale;
    if (point <= 0) return `${sign}0.${'0'.repeat(-point)}${digits}`;
    return `${sign}${digits.slice(0, point)}.${digits.slice(point)}`;
  }
  return `${sign}${mantissa}e${exponent < 0 ? '-' : '+'}${magnitude}`;
}

/** `value / 2 ** bits`, rounded half to even. */
export function shiftedToNearest(value: bigint, bits: number): bigint {
  if (bits === 0) return value;
  const shift = BigInt(bits);
  const floor = value >> shift;
  const rest = value - (floor << shift);
  const half = 1n << (shift - 1n);
  return rest > half || (rest === half && (floor & 1n) === 1n) ? floor + 1n : floor;
}

/** Converts a 64-bit integer into a number when it is safe, so that equal values are identical. */
export function narrowInteger(value: bigint): number | bigint {
  return value <= Number.MAX_SAFE_INTEGER && value >= Number.MIN_SAFE_INTEGER ? Number(value) : value;
}
