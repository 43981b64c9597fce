/** Finds repeated fields and members. The hash has no key, so their number is limited. */
import { NAME_TABLE } from './areas.js';
import { clearVector, leadingZeros, load32, multiply, store32, type Int } from './machine.js';

const MOST_NAMES = 512;

/** Empties the table for so many names. Returns the argument for {@link isNewName}, or 0 if they are too many. */
export function beginNames(count: Int): Int {
  if (count > MOST_NAMES) return 0;
  const slotBits = 35 - leadingZeros(count | 1) < 12 ? 35 - leadingZeros(count | 1) : 12;
  for (let at = 0; at < 4 << slotBits; at += 16) clearVector(NAME_TABLE + at);
  return slotBits;
}

/** Notes a packed element, and overwrites the word after it. Returns false if an earlier one may be equal. @inline */
export function isNewName(start: Int, end: Int, slotBits: Int): boolean {
  store32(end, 0);
  let hash = 0;
  for (let at = start; at < end; at += 4)
    hash = multiply(((hash << 15) | (hash >>> 17)) ^ load32(at), -0x61c8864f);
  hash |= 1;
  let slot = hash >>> (32 - slotBits);
  for (; load32(NAME_TABLE + (slot << 2)) !== 0; slot = (slot + 1) & ((1 << slotBits) - 1))
    if (load32(NAME_TABLE + (slot << 2)) === hash) return false;
  store32(NAME_TABLE + (slot << 2), hash);
  return true;
}
