/** Writes the elements of a listpack, as data/rdb/listpack-builder.ts does. Each function returns the position after its bytes. */
import { LISTPACK, Word } from './areas.js';
import { copy } from './copying.js';
import { lengthOfPacked, startOfPacked } from './listpack-reading.js';
import { load32, load8, parseWide, store16, store32, store8, type Int } from './machine.js';

export const FIRST_ELEMENT = LISTPACK + 6;

/** Returns the size of the listpack. */
export function endListpack(to: Int, count: Int): Int {
  store8(to, 0xff);
  store32(LISTPACK, to + 1 - LISTPACK);
  store16(LISTPACK + 4, count < 0xffff ? count : 0xffff);
  return to + 1 - LISTPACK;
}

/** Writes the packed element at a position. @inline */
export function putElement(at: Int, to: Int): Int {
  return putText(startOfPacked(at), lengthOfPacked(at), to);
}

/** For a text that is shorter than a border element (data/rdb/listpack-size.ts). @inline */
export function putText(start: Int, length: Int, to: Int): Int {
  if (length <= 20 && mayBeInteger(start, length) && parseWide(start, start + length, Word.Integer))
    return putWide(to);
  if (length >= 64) return putLongText(start, length, to);
  store8(to, 0x80 | length);
  copy(start, to + 1, length);
  store8(to + 1 + length, 1 + length);
  return to + 2 + length;
}

/** Looks at up to four bytes at once, because texts such as hexadecimal ones often begin with a digit. @inline */
function mayBeInteger(start: Int, length: Int): boolean {
  const word = length >= 4 ? load32(start) : load8(start);
  return (word & 0x4040_4040) === 0;
}

function putLongText(start: Int, length: Int, to: Int): Int {
  const headBytes = length < 4096 ? 2 : 5;
  if (length < 4096) store16(to, 0xe0 | (length >> 8) | ((length & 0xff) << 8));
  else {
    store8(to, 0xf0);
    store32(to + 1, length);
  }
  copy(start, to + headBytes, length);
  const sizeBytes = headBytes + length;
  if (sizeBytes <= 127) {
    store8(to + sizeBytes, sizeBytes);
    return to + sizeBytes + 1;
  }
  store16(to + sizeBytes, (sizeBytes >> 7) | ((sizeBytes & 0x7f) << 8) | 0x8000);
  return to + sizeBytes + 2;
}

/** Writes {@link Word.Integer}. @inline */
export function putWide(to: Int): Int {
  const low = load32(Word.Integer);
  const high = load32(Word.Integer + 4);
  if (high === low >> 31) return putInteger(low, to);
  store8(to, 0xf4);
  store32(to + 1, low);
  store32(to + 5, high);
  store8(to + 9, 9);
  return to + 10;
}

/** @inline */
export function putInteger(value: Int, to: Int): Int {
  if (value >>> 7 === 0) {
    store16(to, value | 0x100);
    return to + 2;
  }
  const magnitude = value ^ (value >> 31);
  if (magnitude < 0x1000) {
    store32(to, 0xc0 | ((value >> 8) & 0x1f) | ((value & 0xff) << 8) | 0x2_0000);
    return to + 3;
  }
  const sizeBytes = magnitude < 0x8000 ? 3 : magnitude < 0x80_0000 ? 4 : 5;
  store8(to, 0xee + sizeBytes);
  store32(to + 1, value);
  store8(to + sizeBytes, sizeBytes);
  return to + sizeBytes + 1;
}
