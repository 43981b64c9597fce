/**
 * Shortens the input of a CRC without changing its result, which is several times faster than tables.
 *
 * Adding a multiple of the polynomial changes no CRC. So a byte can be dropped if it is added to later bytes, at distances that
 * are the gaps between the highest term of such a multiple and its others. Only as many bytes as the greatest distance remain.
 * The multiples have few terms. Squaring one doubles its gaps, so gaps in bits are also valid as gaps in bytes.
 */
import { FOLDED, Word } from './areas.js';
import { clearVector, copyVector, load32, mixVector, store32, type Int } from './machine.js';

/** At least the greatest distance, and a multiple of the vector's size. */
const KEPT_BYTES = 3344;
/** Shorter inputs are not worth folding. */
export const MIN_FOLDED_BYTES = 8192;

/**
 * Folds bytes, and the state of the CRC before them, which is {@link Word.Checksum}. The rest has the same CRC if that begins
 * with the state 0. Returns its position, and sets {@link Word.Next} to its end.
 * @param bits 64 for CRC-64 "Jones", 32 for the CRC of gzip
 */
export function foldForCrc(start: Int, end: Int, bits: Int): Int {
  const droppedBytes = (end - start - KEPT_BYTES) & ~15;
  copyVector(start, FOLDED);
  for (let at = 0; at < bits >> 3; at += 4)
    store32(FOLDED + at, load32(start + at) ^ load32(Word.Checksum + at));
  fold(start + 16, FOLDED + 16, FOLDED + 16, droppedBytes - 16, bits);
  // The remaining bytes are not folded into any later ones.
  const gap = FOLDED + droppedBytes;
  for (let at = 0; at <= KEPT_BYTES; at += 16) clearVector(gap + at);
  const rest = gap + KEPT_BYTES + 16;
  fold(start + droppedBytes, gap, rest, end - start - droppedBytes, bits);
  store32(Word.Next, rest + end - start - droppedBytes);
  return rest;
}

function fold(from: Int, folded: Int, to: Int, length: Int, bits: Int): void {
  if (bits === 32) {
    for (let i = 0; i < length; i += 16) mixVector(from + i, to + i, folded + i, 1160, 1464, 1688, 2400);
    return;
  }
  for (let i = 0; i < length; i += 16) {
    mixVector(from + i, to + i, folded + i, 516, 897, 1130, 1781);
    mixVector(to + i, to + i, folded + i, 2039, 2154, 2329, 3341);
  }
}
