/** As collections.ts, for sorted sets. data/value-types/sorted-set/packed-scores.ts describes their scores. */
import { DECLINED, PACKED, STAGE, STAGE_BYTES, Word } from './areas.js';
import {
  contentOf,
  INTEGER,
  lengthOf,
  lengthOfPacked,
  putPacked,
  startOfPacked,
} from './listpack-reading.js';
import { endListpack, FIRST_ELEMENT, putElement, putText, putWide } from './listpack-writing.js';
import {
  formatDouble,
  leadingZeros,
  load32,
  load8,
  loadDouble,
  loadWide,
  parseDouble,
  store32,
  store8,
  storeDouble,
  storeWide,
  toDouble,
  type Double,
  type Int,
} from './machine.js';
import { beginNames, isNewElement } from './names.js';

const WHOLE_SCORE_LIMIT: Double = 281_474_976_710_656;
const SAFE_LIMIT: Double = 9_007_199_254_740_992;
/** Scratch space for a score as text, in the slack after the stage area. */
const SCORE_TEXT = STAGE + STAGE_BYTES + 64;

/** Declines members that are not in order. */
export function packScored(count: Int, maxBytes: Int): Int {
  const slotBits = beginNames(count >> 1);
  if (slotBits === 0) return DECLINED;
  let to = PACKED;
  let lastMember = 0;
  let lastScore: Double = 0;
  for (let i = 0; i < count; i += 2) {
    const member = to;
    to = putPacked(i, member);
    if (lengthOfPacked(member) > maxBytes || !isNewElement(i, member, slotBits)) return DECLINED;
    const score = scoreOf(i + 1);
    if (score !== score) return DECLINED;
    if (i > 0 && score <= lastScore && (score < lastScore || !follows(member, lastMember))) return DECLINED;
    to = putScore(score, to);
    lastMember = member;
    lastScore = score;
  }
  return to - PACKED;
}

/** @inline */
function scoreOf(index: Int): Double {
  const length = lengthOf(index);
  const content = contentOf(index);
  if (length === INTEGER) return toDouble(content);
  return length < 0 ? loadWide(content) : parseDouble(content, content + length);
}

/** Compares two packed elements. */
function follows(element: Int, other: Int): boolean {
  const length = lengthOfPacked(element);
  const otherLength = lengthOfPacked(other);
  for (let i = 0; i < length && i < otherLength; i++) {
    const difference = load8(startOfPacked(element) + i) - load8(startOfPacked(other) + i);
    if (difference !== 0) return difference > 0;
  }
  return length > otherLength;
}

/** Negative zero becomes zero, because a listpack cannot hold it. @inline */
function putScore(score: Double, to: Int): Int {
  if (!(score >= 0 && score < WHOLE_SCORE_LIMIT && Math.floor(score) === score)) {
    store8(to, 8);
    storeDouble(to + 1, score);
    return to + 9;
  }
  storeWide(Word.Integer, score);
  const high = load32(Word.Integer + 4);
  const length = high === 0 ? 4 - (leadingZeros(load32(Word.Integer)) >> 3) : 8 - (leadingZeros(high) >> 3);
  store8(to, length);
  for (let i = 0; i < length; i++) store8(to + length - i, load8(Word.Integer + i));
  return to + 1 + length;
}

export function encodeScored(start: Int, end: Int): Int {
  let to = FIRST_ELEMENT;
  let count = 0;
  for (let at = start; at < end; count += 2) {
    to = putElement(at, to);
    at = startOfPacked(at) + lengthOfPacked(at);
    const length = load8(at);
    if (length === 8) to = putDouble(loadDouble(at + 1), to);
    else {
      let low = 0;
      let high = 0;
      for (let i = 1; i <= length; i++) {
        high = (high << 8) | (low >>> 24);
        low = (low << 8) | load8(at + i);
      }
      store32(Word.Integer, low);
      store32(Word.Integer + 4, high);
      to = putWide(to);
    }
    at += 1 + length;
  }
  return endListpack(to, count);
}

function putDouble(score: Double, to: Int): Int {
  if (score === 0 || Math.abs(score) >= SAFE_LIMIT || Math.floor(score) !== score)
    return putText(SCORE_TEXT, formatDouble(SCORE_TEXT, score) - SCORE_TEXT, to);
  storeWide(Word.Integer, score);
  return putWide(to);
}
