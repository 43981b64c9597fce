/**
 * CRC-32 (as in gzip) over a range of bytes. It runs over each byte of the AOF, mostly in short ranges, where a call into zlib would cost
 * more than the work. Checksums are signed 32-bit integers, which V8 need not allocate.
 */
import { STAGE_BYTES, Word } from '../../../data/kernels/code/areas.js';
import { MIN_FOLDED_BYTES } from '../../../data/kernels/code/folding.js';
import { kernels, setWordOf, staged, wordOf, workspace } from '../../../data/kernels/workspace.js';
import { crc32 } from '../../../base/platform/node/crc32.js';
import { allocateBytes, viewOf } from '../../../base/resp/buffer-operations.js';

const POLYNOMIAL = 0xedb88320;
/** Eight tables of 256 entries, for eight bytes at a time. */
const TABLES = makeTables();
const MIN_ZLIB_BYTES = 512;
const HEXADECIMAL = '0123456789abcdef';
const DIGITS = 8;
const formatted = allocateBytes(DIGITS);

export const EMPTY_CHECKSUM = 0;

export function extendChecksum(checksum: number, bytes: Buffer, start = 0, end = bytes.length): number {
  let crc = checksum;
  let from = start;
  while (end - from >= MIN_FOLDED_BYTES) {
    const length = Math.min(STAGE_BYTES, end - from);
    const at = staged(bytes, from, length);
    // The state of this CRC is the inverse of its result.
    setWordOf(Word.Checksum, 0, ~crc);
    const rest = kernels.foldForCrc(at, at + length, 32);
    crc = extendByTables(~0, workspace, rest, wordOf(Word.Next));
    from += length;
  }
  return extendByTables(crc, bytes, from, end);
}

function extendByTables(checksum: number, bytes: Buffer, start: number, end: number): number {
  const view = viewOf(bytes);
  if (end - start >= MIN_ZLIB_BYTES)
    return crc32(new Uint8Array(view.buffer, view.byteOffset + start, end - start), checksum >>> 0) | 0;
  let crc = ~checksum;
  let at = start;
  for (; at + 8 <= end; at += 8) {
    const low = crc ^ view.getInt32(at, true);
    const high = view.getInt32(at + 4, true);
    crc =
      TABLES[768 + (high & 255)] ^
      TABLES[512 + ((high >>> 8) & 255)] ^
      TABLES[256 + ((high >>> 16) & 255)] ^
      TABLES[high >>> 24] ^
      (TABLES[1792 + (low & 255)] ^ TABLES[1536 + ((low >>> 8) & 255)]) ^
      (TABLES[1280 + ((low >>> 16) & 255)] ^ TABLES[1024 + (low >>> 24)]);
  }
  for (; at < end; at++) crc = TABLES[(crc ^ bytes[at]) & 255] ^ (crc >>> 8);
  return ~crc;
}

/** The checksum before these bytes, given the one after them: the inverse of {@link extendChecksum}. */
export function rewindChecksum(checksum: number, bytes: Buffer): number {
  // The high bytes of the table's entries all differ, so the state reveals the entry of the last step.
  const indexByHighByte = new Uint8Array(256);
  for (let index = 0; index < 256; index++) indexByHighByte[TABLES[index] >>> 24] = index;
  let crc = ~checksum;
  for (let at = bytes.length - 1; at >= 0; at--) {
    const index = indexByHighByte[crc >>> 24];
    crc = ((crc ^ TABLES[index]) << 8) | (index ^ bytes[at]);
  }
  return ~crc;
}

/** Writes eight hexadecimal digits. Returns the position after them. */
export function writeChecksum(target: Buffer, start: number, checksum: number): number {
  for (let i = 0; i < DIGITS; i++)
    target[start + i] = HEXADECIMAL.charCodeAt((checksum >>> (28 - 4 * i)) & 15);
  return start + DIGITS;
}

export function formatChecksum(checksum: number): string {
  return formatted.latin1Slice(0, writeChecksum(formatted, 0, checksum));
}

function makeTables(): Int32Array {
  const tables = new Int32Array(2048);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    tables[byte] = crc;
  }
  for (let at = 256; at < 2048; at++) tables[at] = (tables[at - 256] >>> 8) ^ tables[tables[at - 256] & 255];
  return tables;
}
