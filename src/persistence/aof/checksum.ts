/**
 * CRC-32 (as in gzip) over a range of bytes. It runs over each byte of the log, mostly in short ranges, where a call into zlib
 * would cost more than the work. Checksums are signed 32-bit integers, which V8 need not allocate.
 */

const POLYNOMIAL = 0xedb88320;
/** Four tables of 256 entries, for four bytes at a time. */
const TABLES = makeTables();

export const EMPTY_CHECKSUM = 0;

/** The checksum after further bytes. */
export function extendChecksum(checksum: number, bytes: Uint8Array, start = 0, end = bytes.length): number {
  let crc = ~checksum;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    crc =
      TABLES[768 + ((crc ^ bytes[at]) & 255)] ^
      TABLES[512 + (((crc >>> 8) ^ bytes[at + 1]) & 255)] ^
      TABLES[256 + (((crc >>> 16) ^ bytes[at + 2]) & 255)] ^
      TABLES[(crc >>> 24) ^ bytes[at + 3]];
  }
  for (; at < end; at++) crc = TABLES[(crc ^ bytes[at]) & 255] ^ (crc >>> 8);
  return ~crc;
}

export function formatChecksum(checksum: number): string {
  return (checksum >>> 0).toString(16).padStart(8, '0');
}

function makeTables(): Int32Array {
  const tables = new Int32Array(1024);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    tables[byte] = crc;
  }
  for (let at = 256; at < 1024; at++) tables[at] = (tables[at - 256] >>> 8) ^ tables[tables[at - 256] & 255];
  return tables;
}
