/** Counts and combines the bits of strings. */
import { load32, load8, multiply, store32, type Int } from './machine.js';

export function countOnes(start: Int, end: Int): Int {
  let count = 0;
  let at = start;
  for (; at + 4 <= end; at += 4) count += onesOf(load32(at));
  for (; at < end; at++) count += onesOf(load8(at));
  return count;
}

function onesOf(word: Int): Int {
  const pairs = (word - ((word >>> 1) & 0x5555_5555)) | 0;
  const nibbles = (pairs & 0x3333_3333) + ((pairs >>> 2) & 0x3333_3333);
  return multiply((nibbles + (nibbles >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}

/**
 * Writes a function of the bits of two ranges to a third one, which may be one of them. It takes whole steps of 32 bytes.
 * @param terms the function is the exclusive or of these: 1 stands for the first bit, 2 for the second, 4 for both, 8 for a one
 */
export function combineBits(to: Int, first: Int, second: Int, length: Int, terms: Int): void {
  const ofFirst = (terms << 31) >> 31;
  const ofSecond = (terms << 30) >> 31;
  const ofBoth = (terms << 29) >> 31;
  const one = (terms << 28) >> 31;
  for (let i = 0; i < ((length + 31) & ~31); i += 4) {
    const a = load32(first + i);
    store32(to + i, one ^ (a & ofFirst) ^ (load32(second + i) & (ofSecond ^ (a & ofBoth))));
  }
}
