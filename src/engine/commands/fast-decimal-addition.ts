/**
 * Adds decimals such as `10.25` with exactly the results of long-double.ts, but without bigints and strings. A long double is
 * held as the sum of two doubles, which has 106 bits. The few results that are too near to a tie for that precision, and all
 * unusual numbers, are left to long-double.ts.
 */
import type { ByteRange } from '../../base/resp/byte-range.js';
import { integerLength, writeInteger } from '../../base/resp/in-buffer-numbers.js';

const MINUS = 45;
const POINT = 46;
const ZERO = 48;
const MAX_INTEGER_DIGITS = 15;
/** The 17 decimals of a reply are handled in two parts. */
const UPPER_DECIMALS = 8;
const DECIMALS = 17;
const UPPER_SCALE = 1e8;
const LOWER_SCALE = 1e9;
const SCALE = 1e17;
const POWERS_OF_TEN = Float64Array.from({ length: DECIMALS + 1 }, (_, exponent) => Number(`1e${exponent}`));
/** A rounding that moves a number by more than this fraction of a unit in the last place is too near to a tie. */
const NEARLY_HALF = 0.49999;
/** The exact sum of numbers that differ by more than this factor may not fit into two doubles. */
const MAX_RATIO = 2 ** 36;
const MAX_RESULT_LENGTH = 40;

const floatView = new DataView(new ArrayBuffer(8));

/** `high + low`. */
class DoubleDouble {
  high = 0.5;
  low = 0.5;

  /** Returns false unless the bytes are a plain decimal that can be rounded here. */
  read(bytes: Buffer, start: number, end: number): boolean {
    const isNegative = start < end && bytes[start] === MINUS;
    const first = isNegative ? start + 1 : start;
    let at = first;
    let integerPart = 0;
    for (; at < end && at - first < MAX_INTEGER_DIGITS && isDigit(bytes[at]); at++)
      integerPart = integerPart * 10 + (bytes[at] - ZERO);
    if (at === first) return false;
    this.high = integerPart;
    this.low = 0;
    if (at < end && (bytes[at] !== POINT || !this.addDecimals(bytes, at + 1, end))) return false;
    if (isNegative) this.negate();
    return true;
  }

  /** Returns false if the sum cannot be rounded here. */
  add({ high, low }: DoubleDouble): boolean {
    const ratio = Math.abs(this.high / high);
    if (high !== 0 && ratio !== 0 && (ratio > MAX_RATIO || ratio < 1 / MAX_RATIO)) return false;
    const lows = this.low + low;
    this.setSum(this.high, high);
    this.setSum(this.high, this.low + lows);
    this.roundLow();
    return true;
  }

  /** Writes the number with up to 17 decimals, and destroys it. Returns false if it cannot be rounded here. */
  write(target: ByteRange): boolean {
    const isNegative = this.high < 0;
    if (isNegative) this.negate();
    let integerPart = Math.floor(this.high);
    this.setSum(this.high - integerPart, this.low);
    const scaled = this.high * UPPER_SCALE;
    let upper = Math.floor(scaled);
    const exact =
      (scaled - upper + (productError(this.high, UPPER_SCALE) + this.low * UPPER_SCALE)) * LOWER_SCALE;
    let lower = Math.round(exact);
    if (Math.abs(exact - lower) > NEARLY_HALF) return false;
    const carry = Math.floor(lower / LOWER_SCALE);
    lower -= carry * LOWER_SCALE;
    upper += carry;
    integerPart += Math.floor(upper / UPPER_SCALE);
    upper -= Math.floor(upper / UPPER_SCALE) * UPPER_SCALE;

    const { bytes } = target.reserve(MAX_RESULT_LENGTH);
    let at = 0;
    if (isNegative && integerPart + upper + lower > 0) bytes[at++] = MINUS;
    const point = writeInteger(bytes, at, integerPart, integerLength(integerPart));
    bytes[point] = POINT;
    at = writeInteger(bytes, point + 1, upper, UPPER_DECIMALS);
    if (lower > 0) at = writeInteger(bytes, at, lower, DECIMALS - UPPER_DECIMALS);
    while (bytes[at - 1] === ZERO) at--;
    target.end = at === point + 1 ? point : at;
    return true;
  }

  private addDecimals(bytes: Buffer, start: number, end: number): boolean {
    const count = end - start;
    if (count > DECIMALS) return false;
    let upper = 0;
    let lower = 0;
    for (let i = 0; i < count; i++) {
      const code = bytes[start + i];
      if (!isDigit(code)) return false;
      if (i < UPPER_DECIMALS) upper = upper * 10 + (code - ZERO);
      else lower = lower * 10 + (code - ZERO);
    }
    // Both products are exact, because their powers of two take no bits of a double.
    const upperScaled = upper * POWERS_OF_TEN[DECIMALS - Math.min(count, UPPER_DECIMALS)];
    const lowerScaled = lower * POWERS_OF_TEN[DECIMALS - count];
    const quotient = (upperScaled + lowerScaled) / SCALE;
    const remainder = upperScaled - quotient * SCALE + lowerScaled - productError(quotient, SCALE);
    this.setSum(this.high, quotient);
    this.setSum(this.high, this.low + remainder / SCALE);
    return this.roundLow();
  }

  private negate(): void {
    this.high = -this.high;
    this.low = -this.low;
  }

  /** The exact sum (Knuth). */
  private setSum(a: number, b: number): void {
    const sum = a + b;
    const fromB = sum - a;
    this.high = sum;
    this.low = a - (sum - fromB) + (b - fromB);
  }

  /** Rounds to 64 bits, half to even. Returns false if the number was near a tie. */
  private roundLow(): boolean {
    const { high, low } = this;
    if (low === 0) return true;
    floatView.setFloat64(0, high);
    floatView.setInt32(0, floatView.getInt32(0) & 0x7ff0_0000);
    floatView.setInt32(4, 0);
    const power = floatView.getFloat64(0);
    const isBelowPower = Math.abs(high) === power && high < 0 !== low < 0;
    const unit = power / (isBelowPower ? 2 ** 64 : 2 ** 63);
    // The unit in the last place of `shift` is `unit`, so adding `shift` does the rounding.
    const shift = unit * 1.5 * 2 ** 52;
    this.low = low + shift - shift;
    return Math.abs(this.low - low) <= unit * NEARLY_HALF;
  }
}

function isDigit(code: number): boolean {
  return code >= ZERO && code <= ZERO + 9;
}

/** The exact product minus the rounded one (Dekker). */
function productError(a: number, b: number): number {
  const aHigh = upperHalf(a);
  const bHigh = upperHalf(b);
  return aHigh * bHigh - a * b + aHigh * (b - bHigh) + (a - aHigh) * bHigh + (a - aHigh) * (b - bHigh);
}

function upperHalf(number: number): number {
  const shifted = number * (2 ** 27 + 1);
  return shifted - (shifted - number);
}

const sum = new DoubleDouble();
const amount = new DoubleDouble();

export function isPlainDecimal({ bytes, start, end }: ByteRange): boolean {
  return amount.read(bytes, start, end);
}

/** Writes the sum to `result`. Returns false if long-double.ts has to compute it. */
export function addPlainDecimals(first: ByteRange, second: ByteRange, result: ByteRange): boolean {
  return (
    sum.read(first.bytes, first.start, first.end) &&
    isPlainDecimal(second) &&
    sum.add(amount) &&
    sum.write(result)
  );
}
