/**
 * LZF, the compression of strings in RDB: runs of literals, and references back into the last 8 KiB of output.
 *
 *     000LLLLL <L+1 bytes>                     literals
 *     LLLooooo oooooooo                        copy L+2 bytes from o+1 bytes back, L = 1..6
 *     111ooooo LLLLLLLL oooooooo               the same with 7 + L
 */

import { allocateBytes } from '../resp/byte-ranges.js';
import { corrupt } from './errors.js';

const TABLE_BITS = 14;
const LONGEST_LITERAL = 32;
const LONGEST_MATCH = 264;
const FARTHEST = 8192;

/** The largest ratio of expanded to compressed bytes: three bytes stand for one match of the greatest length. */
export const LARGEST_LZF_EXPANSION = LONGEST_MATCH / 3;

/** Compresses strings; keeps its tables between calls. */
export class LzfCompressor {
  /**
   * The last position of each hash of three bytes. Positions continue over all calls, so that the table need not be
   * cleared.
   */
  private readonly table = new Int32Array(1 << TABLE_BITS);
  private base = 1;
  /** The result of the last call. */
  output = allocateBytes(1024);

  /** Compresses some bytes into at most `maxBytes` of {@link output}. Returns their number, or 0 when they do not fit. */
  compress(input: Buffer, start: number, length: number, maxBytes: number): number {
    if (length < 4 || maxBytes < 1) return 0;
    if (this.output.length < maxBytes) this.output = allocateBytes(maxBytes * 2);
    const { table } = this;
    if (this.base + length > 0x3fff_0000) {
      table.fill(0);
      this.base = 1;
    }
    const base = this.base - start;
    // Also needed when this call fails: its positions must not count as positions of the next input.
    this.base += length;
    let out = 0;
    let literalStart = start;
    let position = start;
    const lastStart = start + length - 2;
    let three = (input[position] << 8) | input[position + 1];
    while (position < lastStart) {
      three = ((three << 8) | input[position + 2]) & 0xff_ffff;
      const hash = hashOf(three);
      const candidate = table[hash] - base;
      table[hash] = position + base;
      // The first position is never used as a source, so that the output equals that of Redis.
      if (candidate <= start || position - candidate > FARTHEST || threeAt(input, candidate) !== three) {
        position++;
        continue;
      }
      const limit = Math.min(LONGEST_MATCH, lastStart - position);
      if (limit < 3) break;
      let matched = 3;
      while (matched < limit && input[candidate + matched] === input[position + matched]) matched++;
      out = this.writeLiterals(input, literalStart, position, out, maxBytes);
      if (out === -1 || out + 3 > maxBytes) return 0;
      out = this.writeMatch(matched - 2, position - candidate - 1, out);
      const end = position + matched;
      // Only the end of a match becomes a source of later ones, because hashing all of it takes long and gains little.
      for (position = end - 2; position < end; position++)
        table[hashOf((three = threeAt(input, position)))] = position + base;
      literalStart = end;
    }
    return Math.max(0, this.writeLiterals(input, literalStart, start + length, out, maxBytes));
  }

  private writeLiterals(input: Buffer, start: number, end: number, out: number, maxBytes: number): number {
    const { output } = this;
    let to = out;
    for (let from = start; from < end; from += LONGEST_LITERAL) {
      const count = Math.min(LONGEST_LITERAL, end - from);
      if (to + count + 1 > maxBytes) return -1;
      output[to++] = count - 1;
      for (let i = 0; i < count; i++) output[to++] = input[from + i];
    }
    return to;
  }

  private writeMatch(length: number, distance: number, out: number): number {
    const { output } = this;
    let to = out;
    if (length < 7) {
      output[to++] = (length << 5) | (distance >>> 8);
    } else {
      output[to++] = 0xe0 | (distance >>> 8);
      output[to++] = length - 7;
    }
    output[to++] = distance & 0xff;
    return to;
  }
}

function threeAt(bytes: Buffer, position: number): number {
  return (bytes[position] << 16) | (bytes[position + 1] << 8) | bytes[position + 2];
}

function hashOf(three: number): number {
  return Math.imul(three, 0x9e3779b1) >>> (32 - TABLE_BITS);
}

/** Expands `input` to exactly `length` bytes. The caller has checked that `length` is plausible. */
export function decompressLzf(input: Buffer, length: number): Buffer {
  const output = Buffer.allocUnsafe(length);
  expandLzf(input, 0, input.length, output, length);
  return output;
}

/** As {@link decompressLzf}, from `start` to `end` of the input, into the first `length` bytes of `output`. */
export function expandLzf(input: Buffer, start: number, end: number, output: Buffer, length: number): void {
  let from = start;
  let to = 0;
  while (from < end) {
    const control = input[from++];
    if (control < 32) {
      const count = control + 1;
      if (from + count > end || to + count > length) corrupt('Invalid LZF compressed string');
      for (let i = 0; i < count; i++) output[to++] = input[from++];
      continue;
    }
    let count = control >>> 5;
    if (count === 7) count += from < end ? input[from++] : corrupt('Invalid LZF compressed string');
    count += 2;
    if (from >= end) corrupt('Invalid LZF compressed string');
    let source = to - ((control & 31) << 8) - input[from++] - 1;
    if (source < 0 || to + count > length) corrupt('Invalid LZF compressed string');
    // Copied byte by byte, because source and destination may overlap: a run of equal bytes is stored this way.
    for (let i = 0; i < count; i++) output[to++] = output[source++];
  }
  if (to !== length) corrupt('Invalid LZF compressed string');
}
