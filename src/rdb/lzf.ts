/**
 * LZF, the compression of strings in RDB: runs of literals, and references back into the last 8 KiB of output.
 *
 *     000LLLLL <L+1 bytes>                     literals
 *     LLLooooo oooooooo                        copy L+2 bytes from o+1 bytes back, L = 1..6
 *     111ooooo LLLLLLLL oooooooo               the same with 7 + L
 *
 * Both directions copy whole words, and so write a little beyond the bytes that count.
 */

import { allocateBytes, copyBytes, viewOf } from '../resp/byte-ranges.js';
import { corrupt } from './errors.js';

const TABLE_BITS = 14;
const LONGEST_LITERAL = 32;
const LONGEST_MATCH = 264;
const FARTHEST = 8192;
/** The room that a copy of whole words may need after its end. */
const SLACK_BYTES = 16;
const INVALID = 'Invalid LZF compressed string';

/** The largest ratio of expanded to compressed bytes: three bytes stand for one match of the greatest length. */
export const LARGEST_LZF_EXPANSION = LONGEST_MATCH / 3;

/**
 * - `thorough` finds the matches that Redis finds, so that payloads of DUMP have the same bytes.
 * - `fast` leaves out matches of three bytes, which save at most one, and takes longer steps through bytes without matches.
 *   When many short strings of about one length have been incompressible, it tries only some of the next ones.
 */
export type LzfEffort = 'thorough' | 'fast';

/** With `fast` the step grows by one byte for every 32 bytes since the last match. */
const FAST_STEP_SHIFT = 5;
/** After so many failures in a row, one in {@link SAMPLE_INTERVAL} strings is tried. Longer strings are always tried. */
const FAILURES_TO_SAMPLE = 64;
const SAMPLE_INTERVAL = 8;
const LONGEST_SAMPLED = 255;

/** Compresses strings; keeps its tables between calls. */
export class LzfCompressor {
  /** The last position of each hash. Positions continue over all calls, so that the table need not be cleared. */
  private readonly table = new Int32Array(1 << TABLE_BITS);
  private base = 1;
  /** The bits of a word that are not a part of the shortest match. */
  private readonly ignoredBits: number;
  private readonly stepShift: number;
  /** The strings since the last success, by the leading zeros of their length. Null: all are tried. */
  private readonly failures: Uint32Array | null;
  /** The result of the last call. */
  output = allocateBytes(1024);

  constructor(effort: LzfEffort = 'thorough') {
    this.ignoredBits = effort === 'fast' ? 0 : 8;
    this.failures = effort === 'fast' ? new Uint32Array(33) : null;
    this.stepShift = effort === 'fast' ? FAST_STEP_SHIFT : 31;
  }

  /** Compresses some bytes into at most `maxBytes` of {@link output}. Returns their number, or 0 when they do not fit. */
  compress(input: Buffer, start: number, length: number, maxBytes: number): number {
    if (length < 4 || maxBytes < 1) return 0;
    const { failures } = this;
    if (failures === null || length > LONGEST_SAMPLED) return this.attempt(input, start, length, maxBytes);
    const failed = failures[Math.clz32(length)]++;
    if (failed >= FAILURES_TO_SAMPLE && failed % SAMPLE_INTERVAL !== 0) return 0;
    const packedBytes = this.attempt(input, start, length, maxBytes);
    if (packedBytes > 0) failures[Math.clz32(length)] = 0;
    return packedBytes;
  }

  private attempt(input: Buffer, start: number, length: number, maxBytes: number): number {
    // The output is never much longer than the input, so the loop need not check its room.
    if (this.output.length < 2 * length + SLACK_BYTES) this.output = allocateBytes(3 * length + SLACK_BYTES);
    if (this.base + length > 0x3fff_0000) {
      this.table.fill(0);
      this.base = 1;
    }
    const { table, ignoredBits, stepShift } = this;
    // A short string uses only a part of the table, which stays in the processor's cache.
    const hashShift = ignoredBits === 0 ? Math.max(32 - TABLE_BITS, Math.clz32(length) - 2) : 32 - TABLE_BITS;
    const from = viewOf(input);
    const to = viewOf(this.output);
    const base = this.base - start;
    // Also needed when this call fails: its positions must not count as positions of the next input.
    this.base += length;
    const end = start + length;
    // As in Redis, the last two bytes are never a part of a match, and the first position is never a source.
    const matchEnd = end - 2;
    const lastStart = matchEnd - 3;
    let out = 0;
    let literalStart = start;
    let position = start + 1;
    while (position <= lastStart) {
      const word = from.getInt32(position) >> ignoredBits;
      const hash = hashOf(word, hashShift);
      const candidate = table[hash] - base;
      table[hash] = position + base;
      if (
        candidate <= start ||
        from.getInt32(candidate) >> ignoredBits !== word ||
        position - candidate > FARTHEST
      ) {
        position += 1 + ((position - literalStart) >> stepShift);
        continue;
      }
      while (literalStart < position) {
        const count = Math.min(LONGEST_LITERAL, position - literalStart);
        to.setUint8(out++, count - 1);
        for (let i = 0; i < count; i += 4) to.setInt32(out + i, from.getInt32(literalStart + i, true), true);
        out += count;
        literalStart += count;
      }
      const matched = matchLength(from, candidate, position, Math.min(LONGEST_MATCH, matchEnd - position));
      const distance = position - candidate - 1;
      if (matched < 9) {
        to.setUint16(out, ((matched - 2) << 13) | distance);
        out += 2;
      } else {
        to.setInt32(out, ((0xe0 | (distance >> 8)) << 24) | ((matched - 9) << 16) | ((distance & 0xff) << 8));
        out += 3;
      }
      literalStart = position += matched;
      if (position > lastStart) break;
      // Only the end of a match becomes a source of later ones, because hashing all of it takes long and gains little.
      table[hashOf(from.getInt32(position - 2) >> ignoredBits, hashShift)] = position - 2 + base;
      table[hashOf(from.getInt32(position - 1) >> ignoredBits, hashShift)] = position - 1 + base;
    }
    const rest = end - literalStart;
    if (out + rest + Math.ceil(rest / LONGEST_LITERAL) > maxBytes) return 0;
    for (; literalStart < end; literalStart += LONGEST_LITERAL) {
      const count = Math.min(LONGEST_LITERAL, end - literalStart);
      to.setUint8(out, count - 1);
      copyBytes(input, literalStart, this.output, out + 1, count);
      out += count + 1;
    }
    return out;
  }
}

/** The first three bytes are known to be equal. Two more bytes can be read after `limit`. */
function matchLength(view: DataView, first: number, second: number, limit: number): number {
  let matched = 3;
  for (; matched + 2 <= limit; matched += 4) {
    const difference = view.getInt32(first + matched) ^ view.getInt32(second + matched);
    if (difference !== 0) return Math.min(limit, matched + (Math.clz32(difference) >> 3));
  }
  return matched >= limit || view.getUint8(first + matched) === view.getUint8(second + matched)
    ? limit
    : matched;
}

function hashOf(word: number, shift: number): number {
  return Math.imul(word, 0x9e3779b1) >>> shift;
}

/** Expands `input` to exactly `length` bytes. The caller has checked that `length` is plausible. */
export function decompressLzf(input: Buffer, length: number): Buffer {
  const output = Buffer.allocUnsafe(length);
  expandLzf(input, 0, input.length, output, length);
  return output;
}

/** As {@link decompressLzf}, from `start` to `end` of the input, into the first `length` bytes of `output`. Its rest is undefined. */
export function expandLzf(input: Buffer, start: number, end: number, output: Buffer, length: number): void {
  const source = viewOf(input);
  const target = viewOf(output);
  const lastWordsFrom = input.length - SLACK_BYTES;
  const lastWordsTo = output.length - SLACK_BYTES;
  let from = start;
  let to = 0;
  while (from < end) {
    const control = source.getUint8(from++);
    let count: number;
    if (control < 32) {
      count = control + 1;
      if (from + count > end || to + count > length) corrupt(INVALID);
      if (from + count > lastWordsFrom || to + count > lastWordsTo)
        copySingly(source, from, target, to, count);
      else copyWords(source, from, target, to, count);
      from += count;
    } else {
      count = (control >> 5) + 2;
      if (count === 9 && from < end) count += source.getUint8(from++);
      if (from >= end) corrupt(INVALID);
      const distance = ((control & 31) << 8) + source.getUint8(from++) + 1;
      if (distance > to || to + count > length) corrupt(INVALID);
      // Source and destination may overlap: a run of equal bytes is stored this way.
      if (distance < 4 || to + count > lastWordsTo) copySingly(target, to - distance, target, to, count);
      else copyWords(target, to - distance, target, to, count);
    }
    to += count;
  }
  if (to !== length) corrupt(INVALID);
}

/** Most runs need one round, so the processor predicts the end of the loop. */
function copyWords(source: DataView, from: number, target: DataView, to: number, count: number): void {
  let i = 0;
  do {
    target.setInt32(to + i, source.getInt32(from + i, true), true);
    target.setInt32(to + i + 4, source.getInt32(from + i + 4, true), true);
    target.setInt32(to + i + 8, source.getInt32(from + i + 8, true), true);
    i += 12;
  } while (i < count);
}

function copySingly(source: DataView, from: number, target: DataView, to: number, count: number): void {
  for (let i = 0; i < count; i++) target.setUint8(to + i, source.getUint8(from + i));
}
