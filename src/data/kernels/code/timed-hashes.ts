/** As collections.ts, for hashes whose fields expire. data/value-types/hash/packed-expire-times.ts describes their packed form. */
import { DECLINED, PACKED, Word } from './areas.js';
import {
  contentOf,
  INTEGER,
  lengthOf,
  lengthOfPacked,
  LONG_ELEMENT,
  putPacked,
  startOfPacked,
  WIDE_INTEGER,
} from './listpack-reading.js';
import { endListpack, FIRST_ELEMENT, putElement, putInteger, putText, putWide } from './listpack-writing.js';
import { load16, load32, loadWide, store16, store32, store8, type Double, type Int } from './machine.js';
import { beginNames, isNewElement } from './names.js';

const HEAD_BYTES = 4;
const TIME_BYTES = 6;

/** Declines fields that are not in the order of their times, and a hash without times. */
export function packTimed(count: Int, maxBytes: Int, latestMs: Double): Int {
  const slotBits = beginNames((count / 3) | 0);
  if (slotBits === 0) return DECLINED;
  let to = PACKED + HEAD_BYTES;
  let timedEnd = to;
  let lastMs: Double = 1;
  for (let i = 0; i < count; i += 3) {
    const field = to;
    const value = putPacked(i, field);
    if (lengthOfPacked(field) > maxBytes || !isNewElement(i, field, slotBits)) return DECLINED;
    to = putPacked(i + 1, value);
    const length = lengthOfPacked(value);
    if (length > maxBytes) return DECLINED;
    const time = contentOf(i + 2);
    if (lengthOf(i + 2) === INTEGER && time === 0) continue;
    if (lengthOf(i + 2) !== WIDE_INTEGER || field !== timedEnd || length + TIME_BYTES >= LONG_ELEMENT)
      return DECLINED;
    if (loadWide(time) < lastMs || loadWide(time) > latestMs) return DECLINED;
    lastMs = loadWide(time);
    store8(value, length + TIME_BYTES);
    store32(to, load32(time));
    store16(to + 4, load16(time + 4));
    to += TIME_BYTES;
    timedEnd = to;
  }
  store32(PACKED, timedEnd - PACKED);
  return timedEnd === PACKED + HEAD_BYTES ? DECLINED : to - PACKED;
}

export function encodeTimed(start: Int, end: Int): Int {
  const timedEnd = start + load32(start);
  let to = FIRST_ELEMENT;
  let count = 0;
  for (let at = start + HEAD_BYTES; at < end; count += 3) {
    to = putElement(at, to);
    const value = startOfPacked(at) + lengthOfPacked(at);
    at = startOfPacked(value) + lengthOfPacked(value);
    if (at > timedEnd) to = putInteger(0, putElement(value, to));
    else {
      to = putText(startOfPacked(value), lengthOfPacked(value) - TIME_BYTES, to);
      store32(Word.Integer, load32(at - TIME_BYTES));
      store32(Word.Integer + 4, load16(at - 2));
      to = putWide(to);
    }
  }
  return endListpack(to, count);
}
