/** A score as an element of a packed sorted set: a whole number from 0 to 2^48 in up to six bytes, or a double. */
import { viewOf } from '../../../base/resp/buffer-operations.js';

const DOUBLE_BYTES = 8;
const INTEGER_SCORE_LIMIT = 2 ** 48;

export function packedScoreBytes(score: number): number {
  if (score > 0 && (score | 0) === score) return 5 - (Math.clz32(score) >> 3);
  const isInteger =
    Number.isInteger(score) && score >= 0 && score < INTEGER_SCORE_LIMIT && !Object.is(score, -0);
  if (!isInteger) return 1 + DOUBLE_BYTES;
  let sizeBytes = 1;
  for (let bound = 1; bound <= score; bound *= 256) sizeBytes++;
  return sizeBytes;
}

/** Returns the position after the element. */
export function writeScore(target: Buffer, at: number, score: number): number {
  const length = packedScoreBytes(score) - 1;
  target[at] = length;
  if (length === DOUBLE_BYTES) viewOf(target).setFloat64(at + 1, score, true);
  else if (length <= 4) for (let i = length, rest = score | 0; i > 0; i--, rest >>= 8) target[at + i] = rest;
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
