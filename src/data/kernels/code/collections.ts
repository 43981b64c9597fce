/**
 * Hashes, sets and lists between listpacks and packed forms. A `pack` function takes the elements of `listElements`, writes
 * {@link PACKED} and returns its length. An `encode` function writes a listpack and returns its size.
 */
import { DECLINED, LISTPACK, PACKED, Word } from './areas.js';
import { lengthOfPacked, LONG_ELEMENT, putPacked, startOfPacked } from './listpack-reading.js';
import { endListpack, FIRST_ELEMENT, putElement, putText } from './listpack-writing.js';
import { load32, store32, store8, type Int } from './machine.js';
import { beginNames, isNewElement, isNewName } from './names.js';

/** @param stride 1 for a set and 2 for a hash */
export function packNamed(count: Int, stride: Int, maxBytes: Int): Int {
  const slotBits = beginNames(count >> (stride - 1));
  if (slotBits === 0) return DECLINED;
  let to = PACKED;
  for (let i = 0; i < count; i++) {
    const start = to;
    to = putPacked(i, start);
    if (lengthOfPacked(start) > maxBytes) return DECLINED;
    if ((i & (stride - 1)) === 0 && !isNewElement(i, start, slotBits)) return DECLINED;
  }
  return to - PACKED;
}

/** Declines the first `count` elements in {@link PACKED} if two of them may be equal. */
export function findRepeated(count: Int): Int {
  const slotBits = beginNames(count);
  if (slotBits === 0) return DECLINED;
  for (let i = 0, at = PACKED; i < count; i++) {
    if (!isNewName(startOfPacked(at), lengthOfPacked(at), slotBits)) return DECLINED;
    at = startOfPacked(at) + lengthOfPacked(at);
  }
  return 0;
}

/** The integer width that the members of an intset need. Declines members that are not in ascending order. */
export function widthOfIntset(start: Int, count: Int, width: Int): Int {
  if (width !== 2 && width !== 4 && width !== 8) return DECLINED;
  let needed = 2;
  let lastLow = 0;
  let lastHigh = 0;
  for (let i = 0; i < count; i++) {
    const word = load32(start + i * width);
    const low = width === 2 ? (word << 16) >> 16 : word;
    const high = width === 8 ? load32(start + i * width + 4) : low >> 31;
    // With the highest bit inverted, signed words have the order of unsigned ones.
    const ordered = low ^ (1 << 31);
    if (i > 0 && (high < lastHigh || (high === lastHigh && ordered <= lastLow))) return DECLINED;
    if (high !== low >> 31) needed = 8;
    else if (needed === 2 && low !== (low << 16) >> 16) needed = 4;
    lastLow = ordered;
    lastHigh = high;
  }
  return needed;
}

export function encodeNamed(start: Int, end: Int): Int {
  let to = FIRST_ELEMENT;
  let count = 0;
  for (let at = start; at < end; at = startOfPacked(at) + lengthOfPacked(at)) {
    to = putElement(at, to);
    count++;
  }
  return endListpack(to, count);
}

/** Makes a run (data/value-types/list/element-sequences.ts) of some elements, and sets {@link Word.ListpackBytes}. */
export function packRun(first: Int, count: Int): Int {
  let to = PACKED;
  let listpackBytes = 0;
  for (let i = first; i < first + count; i++) {
    const start = to;
    to = putPacked(i, start);
    const length = lengthOfPacked(start);
    // The listpack that was read need not have the shortest forms.
    listpackBytes += putText(to - length, length, LISTPACK) - LISTPACK;
    if (length >= LONG_ELEMENT) {
      store32(to, length);
      to += 4;
    }
    store8(to++, length < LONG_ELEMENT ? length : LONG_ELEMENT);
  }
  store32(Word.ListpackBytes, listpackBytes);
  return to - PACKED;
}

/** Encodes `count` elements of a run, and sets {@link Word.Next}. */
export function encodeRun(start: Int, count: Int): Int {
  let to = FIRST_ELEMENT;
  let at = start;
  for (let i = 0; i < count; i++) {
    const length = lengthOfPacked(at);
    to = putElement(at, to);
    at += length + (length < LONG_ELEMENT ? 2 : 10);
  }
  store32(Word.Next, at);
  return endListpack(to, count);
}
