/** Writes listpacks. Canonical integers are stored in their smallest form, other elements as strings. */

import { backLengthSize, LISTPACK_OVERHEAD_BYTES, type BackLengthForm } from './listpack-size.js';
import { copyBytes } from '../resp/byte-ranges.js';
import { integerIn } from '../resp/number-bytes.js';
import { formatDouble, parseInt64, parseSafeInteger, SAFE_DIGITS } from '../resp/numbers.js';
import { sliceBytes } from '../resp/short-bytes.js';

const HEADER_BYTES = 6;
const END_MARK = 0xff;
/** The count in the header when there are at least this many elements. Readers then count the elements themselves. */
const COUNT_UNKNOWN = 65535;
/** Longest decimal form of a 64-bit integer. */
const LONGEST_INTEGER = 20;
/** Encoding byte, length and back length of the largest string. */
const LARGEST_ELEMENT_OVERHEAD = 10;

/** Builds listpacks one after the other in the same buffer. */
export class ListpackBuilder {
  private bytes = Buffer.allocUnsafe(1024);
  private used = HEADER_BYTES;
  private count = 0;

  constructor(private readonly form: BackLengthForm = 'long') {}

  /** The size of the listpack with its present elements. */
  get sizeBytes(): number {
    return this.used + LISTPACK_OVERHEAD_BYTES - HEADER_BYTES;
  }

  get elementCount(): number {
    return this.count;
  }

  append(text: string): void {
    if (mayBeInteger(text.charCodeAt(0), text.length)) {
      const integer = parseSafeInteger(text);
      if (!Number.isNaN(integer)) return this.appendInteger(integer);
      const wide = parseInt64(text);
      if (wide !== null) return this.appendInteger(wide);
    }
    const at = this.appendSpace(text.length);
    this.bytes.latin1Write(text, at);
  }

  /** As {@link append}, for an element that lies in a buffer. */
  appendRange(source: Buffer, start: number, end: number): void {
    const length = end - start;
    if (mayBeInteger(source[start], length)) {
      const integer = integerIn(source, start, end);
      if (!Number.isNaN(integer)) return this.appendInteger(integer);
      if (length > SAFE_DIGITS) return this.append(sliceBytes(source, start, length));
    }
    const at = this.appendSpace(length);
    copyBytes(source, start, this.bytes, at, length);
  }

  /** Safe integers are stored as integers, except -0. */
  appendScore(score: number): void {
    if (Number.isSafeInteger(score) && !Object.is(score, -0)) this.appendInteger(score);
    else this.append(formatDouble(score));
  }

  appendInteger(value: number | bigint): void {
    this.reserve(LARGEST_ELEMENT_OVERHEAD);
    const { bytes } = this;
    const start = this.used;
    if (typeof value === 'bigint') {
      bytes[start] = 0xf4;
      this.used = bytes.writeBigInt64LE(value, start + 1);
    } else if (value >= 0 && value <= 127) {
      bytes[this.used++] = value;
    } else if (value >= -4096 && value <= 4095) {
      bytes[this.used++] = 0xc0 | ((value >> 8) & 0x1f);
      bytes[this.used++] = value & 0xff;
    } else if (value >= -32768 && value <= 32767) {
      bytes[start] = 0xf1;
      this.used = bytes.writeInt16LE(value, start + 1);
    } else if (value >= -8388608 && value <= 8388607) {
      bytes[start] = 0xf2;
      this.used = bytes.writeIntLE(value, start + 1, 3);
    } else if (value >= -2147483648 && value <= 2147483647) {
      bytes[start] = 0xf3;
      this.used = bytes.writeInt32LE(value, start + 1);
    } else {
      bytes[start] = 0xf4;
      this.used = bytes.writeBigInt64LE(BigInt(value), start + 1);
    }
    this.finishElement(this.used - start);
  }

  /** Ends the listpack. The returned view is valid until the next element is appended. */
  finish(): Buffer {
    this.reserve(1);
    this.bytes[this.used++] = END_MARK;
    const size = this.used;
    this.bytes.writeUInt32LE(size, 0);
    this.bytes.writeUInt16LE(Math.min(this.count, COUNT_UNKNOWN), 4);
    this.used = HEADER_BYTES;
    this.count = 0;
    return this.bytes.subarray(0, size);
  }

  /** Appends a string of this length, and returns where the caller must write its bytes. */
  private appendSpace(length: number): number {
    this.reserve(length + LARGEST_ELEMENT_OVERHEAD);
    const { bytes } = this;
    const start = this.used;
    if (length < 64) {
      bytes[this.used++] = 0x80 | length;
    } else if (length < 4096) {
      bytes[this.used++] = 0xe0 | (length >>> 8);
      bytes[this.used++] = length & 0xff;
    } else {
      bytes[start] = 0xf0;
      this.used = bytes.writeUInt32LE(length, start + 1);
    }
    const at = this.used;
    this.used += length;
    this.finishElement(this.used - start);
    return at;
  }

  /** Writes the element's size behind it, seven bits a byte, so that the listpack can be read backwards. */
  private finishElement(sizeBytes: number): void {
    this.count++;
    const size = backLengthSize(sizeBytes, this.form);
    for (let i = 0; i < size; i++) {
      const group = (sizeBytes >>> (7 * (size - 1 - i))) & 0x7f;
      this.bytes[this.used++] = i === 0 ? group : group | 0x80;
    }
  }

  private reserve(count: number): void {
    if (this.used + count <= this.bytes.length) return;
    const grown = Buffer.allocUnsafe(Math.max(this.bytes.length * 2, this.used + count));
    this.bytes.copy(grown, 0, 0, this.used);
    this.bytes = grown;
  }
}

function mayBeInteger(first: number, length: number): boolean {
  return length > 0 && length <= LONGEST_INTEGER && ((first >= 48 && first <= 57) || first === 45);
}
