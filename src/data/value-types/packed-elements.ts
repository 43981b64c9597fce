/**
 * The form of packed collections: the elements one after the other, each with its length before it in one byte, or 255
 * and four bytes.
 */
import { copyBytes, equalBytes } from '../../base/resp/buffer-operations.js';

const LONG = 255;
const LONG_PREFIX_BYTES = 5;

export function packedElementBytes(length: number): number {
  return length < LONG ? length + 1 : length + LONG_PREFIX_BYTES;
}

/** Returns the position at which the element's bytes belong. */
export function writeElementLength(target: Buffer, at: number, length: number): number {
  if (length < LONG) {
    target[at] = length;
    return at + 1;
  }
  target[at] = LONG;
  return target.writeUInt32LE(length, at + 1);
}

/** Returns the position after the element. */
export function writeElement(target: Buffer, at: number, source: Buffer, start: number, end: number): number {
  const position = writeElementLength(target, at, end - start);
  copyBytes(source, start, target, position, end - start);
  return position + end - start;
}

export function elementStart(bytes: Buffer, at: number): number {
  return bytes[at] === LONG ? at + LONG_PREFIX_BYTES : at + 1;
}

export function elementEnd(bytes: Buffer, at: number): number {
  const length = bytes[at];
  return length === LONG ? at + LONG_PREFIX_BYTES + bytes.readUInt32LE(at + 1) : at + 1 + length;
}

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
  // The last byte is compared first, because names mostly differ there. For an empty name that byte is its length.
  const last = length === 0 ? 0 : other[end - 1];
  for (let at = from; at < to;) {
    const second = elementEnd(bytes, at);
    if (bytes[second - 1] === last && isElement(bytes, at, other, start, end)) return at;
    at = elementEnd(bytes, second);
  }
  return -1;
}
