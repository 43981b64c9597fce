/**
 * The hash slot of a key: CRC16 (XMODEM) over the key or its hash tag, modulo 16384.
 *
 * Keys are byte strings. The hash tag is the text between the first `{` and the next `}`, if it is not empty.
 * Reference: Redis Cluster 7.2.
 */
import { scratchBytesOf } from './byte-ranges.js';

const OPENING_BRACE = 123;
const CLOSING_BRACE = 125;
const POLYNOMIAL = 0x1021;
export const SLOT_COUNT = 16384;
const SLOT_MASK = SLOT_COUNT - 1;

const TABLE = crcTable();

function crcTable(): Uint16Array {
  const table = new Uint16Array(256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ POLYNOMIAL;
    table[byte] = crc & 0xffff;
  }
  return table;
}

/** @returns 0 to 16383 */
export function keySlot(key: string): number {
  return slotOfRange(scratchBytesOf(key), 0, key.length);
}

/** As {@link keySlot}, for a key that lies in a buffer. */
export function slotOfRange(bytes: Buffer, start: number, end: number): number {
  let crc = 0;
  let tagCrc = 0;
  /** The position after the first `{`; -1 before it, and `end` after an empty tag. */
  let tagStart = -1;
  for (let i = start; i < end; i++) {
    const byte = bytes[i];
    crc = nextCrc(crc, byte);
    if (tagStart === -1) {
      if (byte === OPENING_BRACE) tagStart = i + 1;
    } else if (byte !== CLOSING_BRACE) tagCrc = nextCrc(tagCrc, byte);
    else if (i > tagStart) return tagCrc & SLOT_MASK;
    else tagStart = end;
  }
  return crc & SLOT_MASK;
}

function nextCrc(crc: number, byte: number): number {
  return ((crc << 8) & 0xffff) ^ TABLE[((crc >> 8) ^ byte) & 0xff];
}
