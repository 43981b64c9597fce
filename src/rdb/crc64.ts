/**
 * CRC-64 "Jones", the checksum of RDB files and DUMP payloads: reflected polynomial 95ac9329ac4bc9b5, initial value 0,
 * no final xor. `crc64("123456789")` is e9c6d914c4b8d9ca.
 *
 * The value is kept in two 32-bit halves, and each step takes eight bytes from eight tables. A BigInt per byte would be
 * a hundred times slower.
 */

import { viewOf } from '../resp/byte-ranges.js';

const POLYNOMIAL_LOW = 0xac4bc9b5;
const POLYNOMIAL_HIGH = 0x95ac9329;

/** V8 compiles a long loop before it has seen the code after it, and then drops the result at the end of each call. */
const PIECE_BYTES = 1024;

/**
 * Table k gives the effect of a byte followed by k zero bytes. Each table has 256 entries, with the low and high halves
 * in separate arrays.
 */
const LOW = new Int32Array(8 * 256);
const HIGH = new Int32Array(8 * 256);
fillTables();

function fillTables(): void {
  for (let byte = 0; byte < 256; byte++) {
    let low = byte;
    let high = 0;
    for (let bit = 0; bit < 8; bit++) {
      const carry = low & 1;
      low = (low >>> 1) | (high << 31);
      high >>>= 1;
      if (carry === 1) {
        low ^= POLYNOMIAL_LOW;
        high ^= POLYNOMIAL_HIGH;
      }
    }
    LOW[byte] = low;
    HIGH[byte] = high;
  }
  for (let i = 256; i < 8 * 256; i++) {
    const low = LOW[i - 256];
    const high = HIGH[i - 256];
    LOW[i] = ((low >>> 8) | (high << 24)) ^ LOW[low & 0xff];
    HIGH[i] = (high >>> 8) ^ HIGH[low & 0xff];
  }
}

/** A running checksum. */
export class Crc64 {
  private low = 0;
  private high = 0;

  update(bytes: Buffer, start = 0, end = bytes.length): void {
    const view = viewOf(bytes);
    const wordsEnd = end - ((end - start) & 7);
    for (let at = start; at < wordsEnd; at += PIECE_BYTES)
      this.addWords(view, at, Math.min(at + PIECE_BYTES, wordsEnd));
    for (let at = wordsEnd; at < end; at++) {
      const index = (this.low ^ bytes[at]) & 0xff;
      this.low = ((this.low >>> 8) | (this.high << 24)) ^ LOW[index];
      this.high = (this.high >>> 8) ^ HIGH[index];
    }
  }

  private addWords(view: DataView, start: number, end: number): void {
    let { low, high } = this;
    for (let i = start; i < end; i += 8) {
      low ^= view.getInt32(i, true);
      high ^= view.getInt32(i + 4, true);
      const a = 1792 + (low & 0xff);
      const b = 1536 + ((low >>> 8) & 0xff);
      const c = 1280 + ((low >>> 16) & 0xff);
      const d = 1024 + (low >>> 24);
      const e = 768 + (high & 0xff);
      const f = 512 + ((high >>> 8) & 0xff);
      const g = 256 + ((high >>> 16) & 0xff);
      const h = high >>> 24;
      low = LOW[a] ^ LOW[b] ^ LOW[c] ^ LOW[d] ^ LOW[e] ^ LOW[f] ^ LOW[g] ^ LOW[h];
      high = HIGH[a] ^ HIGH[b] ^ HIGH[c] ^ HIGH[d] ^ HIGH[e] ^ HIGH[f] ^ HIGH[g] ^ HIGH[h];
    }
    this.low = low;
    this.high = high;
  }

  /** Writes the checksum in the form that files use: 8 bytes, least significant first. */
  writeTo(bytes: Buffer, offset: number): void {
    bytes.writeInt32LE(this.low, offset);
    bytes.writeInt32LE(this.high, offset + 4);
  }

  /** Compares with a stored checksum. */
  equals(bytes: Buffer, offset: number): boolean {
    return bytes.readInt32LE(offset) === this.low && bytes.readInt32LE(offset + 4) === this.high;
  }
}
