/**
 * As collections.ts, for the fields and entries of a stream's node. data/value-types/stream/rdb-encode.ts describes its listpack, and
 * data/value-types/stream/entries/layout.ts its packed form. Both kernels decline wide ids.
 */
import { DECLINED, PACKED, Word } from './areas.js';
import {
  contentOf,
  INTEGER,
  lengthOf,
  lengthOfPacked,
  LONG_ELEMENT,
  putPacked,
  startOfPacked,
} from './listpack-reading.js';
import { endListpack, FIRST_ELEMENT, putElement, putInteger } from './listpack-writing.js';
import { load32, load8, store32, store8, type Int } from './machine.js';

/** The flags of an entry in a listpack, and those in the tag of a packed one. */
const DELETED = 1;
const SAME_FIELDS = 2;
const HAS_OWN_FIELDS = 1;
const HAS_WIDE_ID = 2;

/** An integer of at least 0 among so many elements; negative for anything else. @inline */
export function naturalAt(index: Int, count: Int): Int {
  return index < count && lengthOf(index) === INTEGER ? contentOf(index) : DECLINED;
}

/**
 * Writes the node after room for its header, and sets the words of a node. It declines a node without live entries.
 * @param maxDistanceMs the greatest distance from the base time that a narrow id can have
 */
export function packNode(count: Int, headerBytes: Int, baseSequence: Int, maxDistanceMs: Int): Int {
  let live = naturalAt(0, count);
  let deleted = naturalAt(1, count);
  const nodeFields = naturalAt(2, count);
  if (live <= 0 || deleted < 0 || nodeFields < 0 || nodeFields > count) return DECLINED;
  if (naturalAt(3 + nodeFields, count) !== 0) return DECLINED;
  let to = PACKED + headerBytes;
  for (let i = 0; i < nodeFields; i++) to = putPacked(3 + i, to);
  store32(Word.FirstEntry, to - PACKED);
  let lastDistanceMs = 0;
  let lastSequence = baseSequence - 1;
  for (let first = 4 + nodeFields; first < count;) {
    const flags = naturalAt(first, count);
    const distanceMs = naturalAt(first + 1, count);
    if (flags < 0 || first + 2 >= count || lengthOf(first + 2) !== INTEGER) return DECLINED;
    const sequence = (baseSequence + contentOf(first + 2)) | 0;
    if (sequence < 0 || distanceMs > maxDistanceMs || distanceMs < lastDistanceMs) return DECLINED;
    if (distanceMs === lastDistanceMs && sequence <= lastSequence) return DECLINED;
    lastDistanceMs = distanceMs;
    lastSequence = sequence;
    const hasOwnFields = (flags & SAME_FIELDS) === 0;
    const fields = hasOwnFields ? naturalAt(first + 3, count) : nodeFields;
    if (fields < 0 || fields > count) return DECLINED;
    const end = hasOwnFields ? first + 4 + 2 * fields : first + 3 + fields;
    if (naturalAt(end, count) !== end - first) return DECLINED;
    if ((flags & DELETED) !== 0) deleted--;
    else {
      const start = to;
      to = putNumber((distanceMs << 2) | (hasOwnFields ? HAS_OWN_FIELDS : 0), start + 1);
      to = putNumber(sequence, to);
      if (hasOwnFields) to = putNumber(fields, to);
      for (let i = hasOwnFields ? first + 4 : first + 3; i < end; i++) to = putPacked(i, to);
      to = endEntry(start, to);
      store32(Word.LastLiveId, distanceMs);
      store32(Word.LastLiveId + 4, sequence);
      live--;
    }
    first = end + 1;
  }
  store32(Word.GreatestId, lastDistanceMs);
  store32(Word.GreatestId + 4, lastSequence);
  return live === 0 && deleted === 0 ? to - PACKED : DECLINED;
}

/** @inline */
function putNumber(value: Int, start: Int): Int {
  let to = start;
  let rest = value;
  for (; rest >= 0x80; rest >>= 7) store8(to++, rest | 0x80);
  store8(to, rest);
  return to + 1;
}

/** Adds both lengths to an entry that was written after one free byte. @inline */
function endEntry(start: Int, end: Int): Int {
  const length = end - start - 1;
  if (length < LONG_ELEMENT) {
    store8(start, length);
    store8(end, length);
    return end + 1;
  }
  // The last word that moves may begin before the entry, where the length belongs.
  for (let at = end - 4; at > start - 3; at -= 4) store32(at + 4, load32(at));
  store8(start, LONG_ELEMENT);
  store32(start + 1, length);
  store32(end + 4, length);
  store8(end + 8, LONG_ELEMENT);
  return end + 9;
}

/** Encodes the bytes of a node between its header and its trailer. */
export function encodeNode(start: Int, end: Int, entries: Int, nodeFields: Int, baseSequence: Int): Int {
  let to = putInteger(nodeFields, putInteger(0, putInteger(entries, FIRST_ELEMENT)));
  let at = start;
  for (let i = 0; i < nodeFields; i++) {
    to = putElement(at, to);
    at = startOfPacked(at) + lengthOfPacked(at);
  }
  to = putInteger(0, to);
  let count = 4 + nodeFields;
  while (at < end) {
    const frameBytes = startOfPacked(at) - at;
    const tag = numberAt(at + frameBytes);
    if ((tag & HAS_WIDE_ID) !== 0) return DECLINED;
    const hasOwnFields = (tag & HAS_OWN_FIELDS) !== 0;
    to = putInteger(tag >> 2, putInteger(hasOwnFields ? 0 : SAME_FIELDS, to));
    to = putInteger(numberAt(load32(Word.Next)) - baseSequence, to);
    let texts = nodeFields;
    if (hasOwnFields) {
      texts = 2 * numberAt(load32(Word.Next));
      to = putInteger(texts >> 1, to);
    }
    at = load32(Word.Next);
    for (let i = 0; i < texts; i++) {
      to = putElement(at, to);
      at = startOfPacked(at) + lengthOfPacked(at);
    }
    const elements = texts + (hasOwnFields ? 4 : 3);
    to = putInteger(elements, to);
    count += elements + 1;
    at += frameBytes;
  }
  return endListpack(to, count);
}

/** Reads a variable-length number, and sets {@link Word.Next}. @inline */
function numberAt(start: Int): Int {
  let at = start;
  let value = load8(at) & 0x7f;
  for (let shift = 7; load8(at++) >= 0x80; shift += 7) value |= (load8(at) & 0x7f) << shift;
  store32(Word.Next, at);
  return value;
}
