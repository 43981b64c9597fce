/**
 * CRC-64 "Jones" in JavaScript, which has to keep the value in two halves. Table k gives the effect of a byte that k zero bytes
 * follow. crc64.as is the same for WebAssembly.
 */
import { CHECKSUM_TABLES, Word } from './areas.js';
import { load32, load8, store32, type Int } from './machine.js';

const POLYNOMIAL_LOW = 0xac4bc9b5;
const POLYNOMIAL_HIGH = 0x95ac9329;
const TABLES = 8;

function entryOf(table: Int, byte: Int): Int {
  return CHECKSUM_TABLES + ((table << 11) | ((byte & 0xff) << 3));
}

function fillTables(): void {
  for (let byte = 0; byte < 256; byte++) {
    let low = byte;
    let high = 0;
    for (let bit = 1; bit <= 8 * TABLES; bit++) {
      const carry = -(low & 1);
      low = ((low >>> 1) | (high << 31)) ^ (POLYNOMIAL_LOW & carry);
      high = (high >>> 1) ^ (POLYNOMIAL_HIGH & carry);
      if (bit % 8 !== 0) continue;
      store32(entryOf(bit / 8 - 1, byte), low);
      store32(entryOf(bit / 8 - 1, byte) + 4, high);
    }
  }
}

/** Adds bytes to {@link Word.Checksum}. */
export function extendCrc64(start: Int, end: Int): void {
  if (load32(entryOf(0, 1)) === 0) fillTables();
  let low = load32(Word.Checksum);
  let high = load32(Word.Checksum + 4);
  let at = start;
  for (; at + 8 <= end; at += 8) {
    const first = low ^ load32(at);
    const second = high ^ load32(at + 4);
    low = high = 0;
    for (let i = 0; i < 4; i++) {
      const one = entryOf(7 - i, first >> (8 * i));
      const other = entryOf(3 - i, second >> (8 * i));
      low ^= load32(one) ^ load32(other);
      high ^= load32(one + 4) ^ load32(other + 4);
    }
  }
  for (; at < end; at++) {
    const entry = entryOf(0, low ^ load8(at));
    low = ((low >>> 8) | (high << 24)) ^ load32(entry);
    high = (high >>> 8) ^ load32(entry + 4);
  }
  store32(Word.Checksum, low);
  store32(Word.Checksum + 4, high);
}
