/** The loops of LZF; data/rdb/lzf.ts describes the format. They avoid branches, because the processor cannot predict them here. */
import { COMPRESSED, DECLINED, EXPANDED, MATCH_TABLE, Word } from './areas.js';
import { copy } from './copying.js';
import {
  clearVector,
  copyVector,
  equalInVectors,
  leadingZeros,
  load32,
  load8,
  multiply,
  store32,
  store8,
  type Int,
} from './machine.js';

const TABLE_BITS = 14;
const MAX_LITERAL = 32;
const MAX_MATCH = 264;
const FARTHEST = 8192;
const GOLDEN_RATIO = -0x61c8864f;

/** The table has the last position of each hash. Positions continue over all calls, so that it need not be cleared. */
let nextBase = 0;

/**
 * Compresses at least four bytes into {@link COMPRESSED}, and returns the length of the result.
 * @param thorough 1 or 0; see `LzfEffort`
 */
export function compressLzf(start: Int, length: Int, thorough: Int): Int {
  if (nextBase > 0x3f00_0000) {
    for (let at = 0; at < 4 << TABLE_BITS; at += 16) clearVector(MATCH_TABLE + at);
    nextBase = 0;
  }
  const base = nextBase - start;
  nextBase += length;
  if (thorough !== 0) return compress(start, length, base, 32 - TABLE_BITS, true);
  // A part of the table is enough, and stays in the processor's first cache.
  return compress(start, length, base, length >= 1024 ? 20 : leadingZeros(length) - 2, false);
}

/** @inline */
function compress(start: Int, length: Int, base: Int, shift: Int, isThorough: boolean): Int {
  // The bytes of the shortest match.
  const mask = isThorough ? 0xff_ffff : -1;
  // The step grows by one byte for every 32 bytes since the last match.
  const stepShift = isThorough ? 31 : 5;
  const end = start + length;
  // As in Redis, the last two bytes are never a part of a match, and the first position is never a source.
  const matchEnd = end - 2;
  const lastStart = matchEnd - 3;
  let out = COMPRESSED;
  let literalStart = start;
  let position = start + 1;
  let word = load32(position) & mask;
  let slot = slotOf(word, shift);
  while (position <= lastStart) {
    // The next word is read before the table is written, because a read may wait for earlier writes.
    const next = position + 1 + ((position - literalStart) >> stepShift);
    const nextWord = load32(next) & mask;
    const noted = load32(slot) - base;
    store32(slot, position + base);
    // A table entry left by an earlier call is replaced by position 0.
    const isOwn = (start - noted) >> 31;
    if ((load32(noted & isOwn) & mask) !== word || isOwn === 0 || position - noted > FARTHEST) {
      position = next;
      word = nextWord;
      slot = slotOf(nextWord, shift);
      continue;
    }
    const distance = position - noted - 1;
    for (; position - literalStart > MAX_LITERAL; literalStart += MAX_LITERAL)
      out = putLiterals(literalStart, MAX_LITERAL, out);
    out = putLiterals(literalStart, position - literalStart, out);
    const limit = matchEnd - position < MAX_MATCH ? matchEnd - position : MAX_MATCH;
    let matched = equalInVectors(noted, position);
    for (let more = matched; more === 16 && matched < limit; matched += more)
      more = equalInVectors(noted + matched, position + matched);
    if (matched > limit) matched = limit;
    const isLong = (8 - matched) >> 31;
    const short = ((matched - 2) << 5) | ((distance & 0xff) << 8);
    const long = 0xe0 | ((matched - 9) << 8) | ((distance & 0xff) << 16);
    store32(out, (long & isLong) | (short & ~isLong) | (distance >> 8));
    out += 2 - isLong;
    position += matched;
    literalStart = position;
    // Only the end of a match becomes a source of later ones, because hashing all of it takes long and gains little.
    const firstSlot = slotOf(load32(position - 2) & mask, shift);
    const secondSlot = slotOf(load32(position - 1) & mask, shift);
    word = load32(position) & mask;
    slot = slotOf(word, shift);
    store32(firstSlot, position - 2 + base);
    store32(secondSlot, position - 1 + base);
  }
  for (; end - literalStart > MAX_LITERAL; literalStart += MAX_LITERAL)
    out = putLiterals(literalStart, MAX_LITERAL, out);
  return putLiterals(literalStart, end - literalStart, out) - COMPRESSED;
}

/** @inline */
function slotOf(word: Int, shift: Int): Int {
  return MATCH_TABLE + ((multiply(word, GOLDEN_RATIO) >>> shift) << 2);
}

/** Writes 0 to 32 literals. Returns the position after them. @inline */
function putLiterals(from: Int, count: Int, out: Int): Int {
  store8(out, count - 1);
  copyVector(from, out + 1);
  copyVector(from + 16, out + 17);
  return out + count - (-count >> 31);
}

/**
 * Expands bytes into {@link EXPANDED} from `target` on, until one of the two limits is reached or passed. Returns the position
 * after the result, and sets {@link Word.Next}. It declines a match that begins before the area.
 */
export function expandLzf(start: Int, end: Int, target: Int, limit: Int): Int {
  let from = start;
  let to = target;
  while (from < end && to < limit) {
    const word = load32(from);
    const control = word & 0xff;
    const isMatch = (31 - control) >> 31;
    const isLong = (0xdf - control) >> 31;
    const distance = ((control & 31) << 8) + ((word >> (8 + (8 & isLong))) & 0xff) + 1;
    const count =
      (((control >> 5) + 2 + ((word >> 8) & 0xff & isLong)) & isMatch) | ((control + 1) & ~isMatch);
    const source = ((to - distance) & isMatch) | ((from + 1) & ~isMatch);
    from += 2 - isLong + (control & ~isMatch);
    if (((16 - count) | (((distance - count) | (source - EXPANDED)) & isMatch)) >= 0) copyVector(source, to);
    else if (isMatch !== 0 && source < EXPANDED) return DECLINED;
    else if (isMatch === 0 || distance >= 16) copy(source, to, count);
    else repeat(source, to, count);
    to += count;
  }
  store32(Word.Next, from);
  return to;
}

/** Copies a match that overlaps its source, which is how a run of equal bytes is stored. */
function repeat(source: Int, to: Int, count: Int): void {
  let period = to - source;
  while (period < 16) period *= 2;
  let done = 0;
  for (; done < count && done < period; done++) store8(to + done, load8(source + done));
  if (done < count) copy(to, to + done, count - done);
}
