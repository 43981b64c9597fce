/**
 * The form of packed collections: the elements one after the other, each with its length before it in one byte, or 255
 * and four bytes. In a sorted set each member is followed by an element with its score: a double, or a whole number in up
 * to six bytes.
 */
import { copyBytes, equalBytes, viewOf } from '../resp/byte-ranges.js';

const LONG = 255;
const LONG_PREFIX_BYTES = 5;
const DOUBLE_BYTES = 8;
const WHOLE_SCORE_LIMIT = 2 ** 48;

/** The size of an element of this length. */
export function packedElementBytes(length: number): number {
  return length < LONG ? length + 1 : length + LONG_PREFIX_BYTES;
}

/** Writes the length of an element. Returns the position where its bytes belong. */
export function writeElementLength(target: Buffer, at: number, length: number): number {
  if (length < LONG) {
    target[at] = length;
    return at + 1;
  }
  target[at] = LONG;
  return target.writeUInt32LE(length, at + 1);
}

/** Writes an element. Returns the position after it. */
export function writeElement(target: Buffer, at: number, source: Buffer, start: number, end: number): number {
  const position = writeElementLength(target, at, end - start);
  copyBytes(source, start, target, position, end - start);
  return position + end - start;
}

/** Where the bytes of the element at a position begin. */
export function elementStart(bytes: Buffer, at: number): number {
  return bytes[at] === LONG ? at + LONG_PREFIX_BYTES : at + 1;
}

/** Where the bytes of the element at a position end. */
export function elementEnd(bytes: Buffer, at: number): number {
  const length = bytes[at];
  return length === LONG ? at + LONG_PREFIX_BYTES + bytes.readUInt32LE(at + 1) : at + 1 + length;
}

/** Whether the element at a position consists of these bytes. */
export function isElement(bytes: Buffer, at: number, other: Buffer, start: number, end: number): boolean {
  const length = end - start;
  if (length < LONG) return bytes[at] === length && equalBytes(bytes, at + 1, other, start, length);
  if (bytes[at] !== LONG || bytes.readUInt32LE(at + 1) !== length) return false;
  return equalBytes(bytes, at + LONG_PREFIX_BYTES, other, start, length);
}

/** Among pairs of elements from `from` to `to`: the position of the pair that begins with these bytes, or -1. */
export function findPair(
  bytes: Buffer,
  from: number,
  to: number,
  other: Buffer,
  start: number,
  end: number,
): number {
  const length = end - start;
  // Names mostly differ in their last byte. That of an empty name is its length.
  const last = length === 0 ? 0 : other[end - 1];
  for (let at = from; at < to;) {
    const second = elementEnd(bytes, at);
    if (bytes[second - 1] === last && isElement(bytes, at, other, start, end)) return at;
    at = elementEnd(bytes, second);
  }
  return -1;
}

/** The size of the element for a score. */
export function packedScoreBytes(score: number): number {
  const isWhole = Number.isInteger(score) && score >= 0 && score < WHOLE_SCORE_LIMIT && !Object.is(score, -0);
  if (!isWhole) return 1 + DOUBLE_BYTES;
  let sizeBytes = 1;
  for (let bound = 1; bound <= score; bound *= 256) sizeBytes++;
  return sizeBytes;
}

/** Writes a score as an element. Returns the position after it. */
export function writeScore(target: Buffer, at: number, score: number): number {
  const length = packedScoreBytes(score) - 1;
  target[at] = length;
  if (length === DOUBLE_BYTES) viewOf(target).setFloat64(at + 1, score, true);
  else
    for (let i = length, rest = score; i > 0; i--, rest = Math.floor(rest / 256))
      target[at + i] = rest & 0xff;
  return at + 1 + length;
}

export function scoreAt(bytes: Buffer, at: number): number {
  const length = bytes[at];
  if (length === DOUBLE_BYTES) return viewOf(bytes).getFloat64(at + 1, true);
  let score = 0;
  for (let i = 1; i <= length; i++) score = score * 256 + bytes[at + i];
  return score;
}
