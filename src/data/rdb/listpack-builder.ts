/** Writes listpacks. Canonical integers are stored in their smallest form, other elements as strings. */

import { backLengthSize, mayBeWideInteger, type BackLengthForm } from './listpack-size.js';
import { allocateBytes, copyBytes, viewOf } from '../../base/resp/buffer-operations.js';
import { integerIn, MAX_FORMATTED_DOUBLE_LENGTH, writeDouble } from '../../base/resp/in-buffer-numbers.js';
import { parseInt64, parseSafeInteger } from '../../base/resp/numbers.js';
import { sliceBytes } from '../../base/resp/bytes-to-string.js';

const HEADER_BYTES = 6;
const END_MARK = 0xff;
/** The count in the header when there are at least this many elements. Readers then count the elements themselves. */
const COUNT_UNKNOWN = 65535;
const MAX_INTEGER_LENGTH = 20;
/** Encoding byte, length and back length of the largest string. */
const MAX_ELEMENT_OVERHEAD_BYTES = 10;

const scoreText = allocateBytes(MAX_FORMATTED_DOUBLE_LENGTH);

/** Builds listpacks one after the other in the same buffer. */
export class ListpackBuilder {
  /** After {@link end} the listpack lies at its beginning. */
  bytes = allocateBytes(1024);
  private used = HEADER_BYTES;
  private count = 0;

  constructor(private readonly form: BackLengthForm = 'long') {}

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
    this.bytes.latin1Write(text, at, text.length);
  }

  appendRange(source: Buffer, start: number, end: number): void {
    const length = end - start;
    if (mayBeInteger(source[start], length)) {
      const integer = integerIn(source, start, end);
      if (!Number.isNaN(integer)) return this.appendInteger(integer);
      if (mayBeWideInteger(source, start, end)) return this.append(sliceBytes(source, start, length));
    }
    const at = this.appendSpace(length);
    copyBytes(source, start, this.bytes, at, length);
  }

  /** Safe integers are stored as integers, except -0. */
  appendScore(score: number): void {
    if (Number.isSafeInteger(score) && !Object.is(score, -0)) this.appendInteger(score);
    else this.appendRange(scoreText, 0, writeDouble(scoreText, 0, score));
  }

  appendInteger(value: number | bigint): void {
    this.reserve(MAX_ELEMENT_OVERHEAD_BYTES);
    const view = viewOf(this.bytes);
    const start = this.used;
    let sizeBytes = 9;
    if (typeof value === 'bigint') {
      view.setUint8(start, 0xf4);
      view.setBigInt64(start + 1, value, true);
    } else if ((value | 0) !== value) {
      view.setUint8(start, 0xf4);
      view.setInt32(start + 1, value, true);
      view.setInt32(start + 5, Math.floor(value / 2 ** 32), true);
    } else if (value >= 0 && value <= 127) {
      view.setUint8(start, value);
      sizeBytes = 1;
    } else if (value >= -4096 && value <= 4095) {
      view.setUint16(start, 0xc000 | (value & 0x1fff));
      sizeBytes = 2;
    } else {
      sizeBytes = value >= -32768 && value <= 32767 ? 3 : value >= -8388608 && value <= 8388607 ? 4 : 5;
      view.setUint8(start, 0xee + sizeBytes);
      view.setInt32(start + 1, value, true);
    }
    view.setUint8(start + sizeBytes, sizeBytes);
    this.used = start + sizeBytes + 1;
    this.count++;
  }

  /** Ends the listpack and returns its size. It is valid until the next element is appended. */
  end(): number {
    this.reserve(1);
    this.bytes[this.used++] = END_MARK;
    const size = this.used;
    viewOf(this.bytes).setUint32(0, size, true);
    viewOf(this.bytes).setUint16(4, Math.min(this.count, COUNT_UNKNOWN), true);
    this.used = HEADER_BYTES;
    this.count = 0;
    return size;
  }

  /** As {@link end}. Returns a view of the listpack. */
  finish(): Buffer {
    const size = this.end();
    return this.bytes.subarray(0, size);
  }

  /** Appends a string of this length, and returns where the caller must write its bytes. */
  private appendSpace(length: number): number {
    this.reserve(length + MAX_ELEMENT_OVERHEAD_BYTES);
    const { bytes } = this;
    const start = this.used;
    if (length < 64) {
      bytes[start] = 0x80 | length;
      bytes[start + 1 + length] = 1 + length;
      this.used = start + length + 2;
      this.count++;
      return start + 1;
    }
    if (length < 4096) {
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
    const grown = allocateBytes(Math.max(this.bytes.length * 2, this.used + count));
    this.bytes.copy(grown, 0, 0, this.used);
    this.bytes = grown;
  }
}

function mayBeInteger(first: number, length: number): boolean {
  return length > 0 && length <= MAX_INTEGER_LENGTH && ((first >= 48 && first <= 57) || first === 45);
}
