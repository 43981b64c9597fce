/** Finds repeated fields and members. The hash function has no secret key, so the number of names is limited. */
import { NAME_TABLE } from './areas.js';
import { contentOf, lengthOf } from './listpack-reading.js';
import { clearVector, leadingZeros, load32, load8, multiply, store32, type Int } from './machine.js';

const MAX_NAMES = 512;

/** Empties the table for `count` names. Returns the argument for {@link isNewName}, or 0 if there are too many. */
export function beginNames(count: Int): Int {
  if (count > MAX_NAMES) return 0;
  const slotBits = 35 - leadingZeros(count | 1) < 12 ? 35 - leadingZeros(count | 1) : 12;
  for (let at = 0; at < 4 << slotBits; at += 16) clearVector(NAME_TABLE + at);
  return slotBits;
}

/** Notes a name. Returns false if an earlier one may be equal. @inline */
export function isNewName(start: Int, length: Int, slotBits: Int): boolean {
  let hash = multiply(length, 0x0101_0101);
  let at = start;
  for (; at + 4 <= start + length; at += 4) hash = mix(hash, load32(at));
  hash = mix(hash, load32(at) & ~(-1 << ((length & 3) << 3)));
  hash |= 1;
  let slot = hash >>> (32 - slotBits);
  for (; load32(NAME_TABLE + (slot << 2)) !== 0; slot = (slot + 1) & ((1 << slotBits) - 1))
    if (load32(NAME_TABLE + (slot << 2)) === hash) return false;
  store32(NAME_TABLE + (slot << 2), hash);
  return true;
}

/** @inline */
function mix(hash: Int, word: Int): Int {
  return multiply(((hash << 15) | (hash >>> 17)) ^ word, -0x61c8864f);
}

/** As {@link isNewName}, for an element that was packed at a position. Bytes that were just written are slow to read. @inline */
export function isNewElement(index: Int, packed: Int, slotBits: Int): boolean {
  const isText = lengthOf(index) >= 0;
  return isNewName(
    isText ? contentOf(index) : packed + 1,
    isText ? lengthOf(index) : load8(packed),
    slotBits,
  );
}
