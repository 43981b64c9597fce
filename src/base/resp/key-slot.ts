/**
 * The hash slot of a key: CRC16 (XMODEM) over the key or its hash tag, modulo 16384.
 *
 * Keys are byte strings. The hash tag is the text between the first `{` and the next `}`, if it is not empty.
 * Reference: Redis Cluster 7.2.
 */
import { scratchBytesOf } from './buffer-operations.js';

const OPENING_BRACE = 123;
const CLOSING_BRACE = 125;
const POLYNOMIAL = 0x1021;
export const SLOT_COUNT = 16384;
const SLOT_MASK = SLOT_COUNT - 1;

/**
 * Entry `256 * n + byte` is the CRC of this byte followed by `n` zeros. So four bytes are processed in one step, with independent lookups.
 */
const TABLE = crcTable();

function crcTable(): Uint16Array {
  const table = new Uint16Array(4 * 256);
  for (let index = 0; index < table.length; index++) {
    let crc = index < 256 ? index << 8 : table[index - 256];
    for (let bit = 0; bit < 8; bit++) crc = (crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ POLYNOMIAL;
    table[index] = crc & 0xffff;
  }
  return table;
}

/** @returns 0 to 16383 */
export function keySlot(key: string): number {
  return slotOfRange(scratchBytesOf(key), 0, key.length);
}

/** As {@link keySlot}, for a key that lies in a buffer. */
export function slotOfRange(bytes: Buffer, start: number, end: number): number {
  let opening = start;
  while (opening < end && bytes[opening] !== OPENING_BRACE) opening++;
  let closing = opening + 1;
  while (closing < end && bytes[closing] !== CLOSING_BRACE) closing++;
  const hasTag = closing < end && closing > opening + 1;
  return (hasTag ? crcOf(bytes, opening + 1, closing) : crcOf(bytes, start, end)) & SLOT_MASK;
}

function crcOf(bytes: Buffer, start: number, end: number): number {
  let crc = 0;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    const carried = TABLE[768 + ((crc >> 8) ^ bytes[at])] ^ TABLE[512 + ((crc & 0xff) ^ bytes[at + 1])];
    crc = carried ^ TABLE[256 + bytes[at + 2]] ^ TABLE[bytes[at + 3]];
  }
  for (; at < end; at++) crc = ((crc << 8) & 0xffff) ^ TABLE[(crc >> 8) ^ bytes[at]];
  return crc;
}
