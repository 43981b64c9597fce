/**
 * LZF, the compression of strings in RDB: runs of literals, and references back into the last 8 KiB of output.
 *
 *     000LLLLL <L+1 bytes>                     literals
 *     LLLooooo oooooooo                        copy L+2 bytes from o+1 bytes back, L = 1..6
 *     111ooooo LLLLLLLL oooooooo               the same with 7 + L
 */

import { EXPANDED, MAX_STRING, Word } from '../kernels/code/areas.js';
import { kernels, staged, wordOf, workspace } from '../kernels/workspace.js';
import { copyBytes } from '../../base/resp/buffer-operations.js';
import { corrupt } from './errors.js';

const MAX_MATCH_BYTES = 264;
const MAX_RUN_BYTES = 33;
const FARTHEST = 8192;
/** A long string is expanded in pieces of about this size. */
const PIECE_BYTES = 48 * 1024;
const INVALID = 'Invalid LZF compressed string';

/** The largest ratio of expanded to compressed bytes: three bytes stand for one match of the greatest length. */
export const MAX_LZF_EXPANSION = MAX_MATCH_BYTES / 3;

/**
 * - `thorough` finds the matches that Redis finds, so that payloads of DUMP have the same bytes.
 * - `fast` leaves out matches of three bytes, which save at most one, and takes longer steps through bytes without matches.
 *   When many strings of about one length have gained little, it tries only some of the next ones.
 */
export type LzfEffort = 'thorough' | 'fast';

/** A string that shrinks by less than this share is not worth the time of compressing and expanding it. */
const MIN_GAIN_SHIFT = 4;
/** After this many failures in a row, only one in {@link SAMPLE_INTERVAL} strings is tried. */
const FAILURES_TO_SAMPLE = 64;
const SAMPLE_INTERVAL = 8;

export class LzfCompressor {
  /** The strings since the last success, by the leading zeros of their length. Null: all are tried. */
  private readonly failures: Uint32Array | null;

  constructor(effort: LzfEffort = 'thorough') {
    this.failures = effort === 'fast' ? new Uint32Array(33) : null;
  }

  /**
   * Compresses up to 64 KiB into at most `maxBytes` of the workspace, from `COMPRESSED` on. Returns their number, or 0 when they
   * do not fit.
   */
  compress(input: Buffer, start: number, length: number, maxBytes: number): number {
    if (length < 4) return 0;
    const { failures } = this;
    const failed = failures === null ? 0 : failures[Math.clz32(length)]++;
    if (failed >= FAILURES_TO_SAMPLE && failed % SAMPLE_INTERVAL !== 0) return 0;
    const packedBytes = kernels.compressLzf(staged(input, start, length), length, failures === null ? 1 : 0);
    if (packedBytes > maxBytes) return 0;
    if (failures !== null && length - packedBytes >= length >> MIN_GAIN_SHIFT)
      failures[Math.clz32(length)] = 0;
    return packedBytes;
  }
}

/** Whether {@link expandInWorkspace} has room for a string. No valid compressed form is more than twice as long as the string. */
export function fitsWorkspace(packedBytes: number, length: number): boolean {
  return length <= MAX_STRING && packedBytes <= 2 * MAX_STRING;
}

/** Expands bytes to exactly `length` bytes of the workspace, from `EXPANDED` on. */
export function expandInWorkspace(input: Buffer, start: number, packedBytes: number, length: number): void {
  const at = staged(input, start, packedBytes);
  const end = kernels.expandLzf(at, at + packedBytes, EXPANDED, EXPANDED + length);
  if (end !== EXPANDED + length || wordOf(Word.Next) !== at + packedBytes) corrupt(INVALID);
}

/** Expands the input from `start` to `end` into exactly `length` bytes of `output`. The caller has checked that `length` is plausible. */
export function expandLzf(input: Buffer, start: number, end: number, output: Buffer, length: number): void {
  let doneBytes = 0;
  for (let from = start, target = EXPANDED; from < end;) {
    const pieceBytes = Math.min(end - from, PIECE_BYTES);
    const at = staged(input, from, pieceBytes);
    const stop = at + pieceBytes - (from + pieceBytes < end ? MAX_RUN_BYTES : 0);
    const reached = kernels.expandLzf(at, stop, target, target + PIECE_BYTES);
    from += wordOf(Word.Next) - at;
    if (reached < target || from > end || doneBytes + reached - target > length) corrupt(INVALID);
    copyBytes(workspace, target, output, doneBytes, reached - target);
    doneBytes += reached - target;
    // Matches of the next piece refer to the end of this one.
    target = Math.min(reached, EXPANDED + FARTHEST);
    if (from < end) workspace.copyWithin(EXPANDED, reached - (target - EXPANDED), reached);
  }
  if (doneBytes !== length) corrupt(INVALID);
}
