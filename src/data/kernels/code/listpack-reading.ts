/** Checks a listpack and lists its elements. Further kernels turn them into packed elements (data/value-types/packed-elements.ts). */
import { DECLINED, ELEMENTS, Word } from './areas.js';
import { copy } from './copying.js';
import { formatShort, formatWide, load16, load32, load8, store32, store8, type Int } from './machine.js';

/** Markers that replace an element's length: the element's other word is the integer itself, or the position of its 64 bits. */
export const INTEGER = -1;
export const WIDE_INTEGER = -2;
/** A packed element of this length or more begins with this byte, followed by four bytes for its length. */
export const LONG_ELEMENT = 255;

const END_MARK = 0xff;

/** Returns the number of elements. It declines strings of 4096 bytes or more. */
export function listElements(start: Int, end: Int): Int {
  const last = end - 1;
  if (end - start < 7 || load32(start) !== end - start || load8(last) !== END_MARK) return DECLINED;
  let cell = ELEMENTS;
  let at = start + 6;
  while (at < last) {
    const first = load8(at);
    let length = INTEGER;
    let content = first;
    let sizeBytes = 1;
    if ((first & 0xc0) === 0x80) {
      length = first & 0x3f;
      content = at + 1;
      sizeBytes = 1 + length;
    } else if (first > 0xf0) {
      if (first > 0xf4) return DECLINED;
      if (first === 0xf4) {
        length = WIDE_INTEGER;
        content = at + 1;
        sizeBytes = 9;
      } else {
        const unusedBits = (0xf3 - first) << 3;
        content = (load32(at + 1) << unusedBits) >> unusedBits;
        sizeBytes = first - 0xee;
      }
    } else if (first >= 0xe0) {
      if (first === 0xf0) return DECLINED;
      length = ((first & 0x0f) << 8) | load8(at + 1);
      content = at + 2;
      sizeBytes = 2 + length;
      if (at + sizeBytes >= last) return DECLINED;
    } else if (first >= 0xc0) {
      content = (((first << 8) | load8(at + 1)) << 19) >> 19;
      sizeBytes = 2;
    }
    at += sizeBytes;
    if (sizeBytes <= 127) {
      if (load8(at++) !== sizeBytes) return DECLINED;
    } else {
      if (load16(at) !== ((sizeBytes >> 7) | ((sizeBytes & 0x7f) << 8) | 0x8000)) return DECLINED;
      at += 2;
    }
    store32(cell, length);
    store32(cell + 4, content);
    cell += 8;
  }
  const count = (cell - ELEMENTS) >> 3;
  return at === last && load16(start + 4) === count ? count : DECLINED;
}

/** The length of a string, {@link INTEGER} or {@link WIDE_INTEGER}. @inline */
export function lengthOf(index: Int): Int {
  return load32(ELEMENTS + (index << 3));
}

/** @inline */
export function contentOf(index: Int): Int {
  return load32(ELEMENTS + (index << 3) + 4);
}

/** Writes an element as a packed one. Returns the position after it. @inline */
export function putPacked(index: Int, to: Int): Int {
  const length = lengthOf(index);
  if (length === INTEGER && contentOf(index) >= 0 && contentOf(index) < 100_000_000) {
    const end = formatShort(contentOf(index), to + 1);
    store8(to, end - to - 1);
    return end;
  }
  if (length >>> 8 !== 0 || length === LONG_ELEMENT) return putOther(length, contentOf(index), to);
  store8(to, length);
  copy(contentOf(index), to + 1, length);
  return to + 1 + length;
}

function putOther(length: Int, content: Int, to: Int): Int {
  if (length > 0) {
    store8(to, LONG_ELEMENT);
    store32(to + 1, length);
    copy(content, to + 5, length);
    return to + 5 + length;
  }
  if (length === INTEGER) {
    store32(Word.Integer, content);
    store32(Word.Integer + 4, content >> 31);
  }
  const end = formatWide(length === INTEGER ? Word.Integer : content, to + 1);
  store8(to, end - to - 1);
  return end;
}

/** Where the bytes of the packed element at a position begin. @inline */
export function startOfPacked(at: Int): Int {
  return load8(at) === LONG_ELEMENT ? at + 5 : at + 1;
}

/** @inline */
export function lengthOfPacked(at: Int): Int {
  const length = load8(at);
  return length === LONG_ELEMENT ? load32(at + 1) : length;
}
