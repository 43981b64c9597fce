/**
 * Reads the primitives of the RDB format from the bytes that have arrived. If a primitive is incomplete, it throws
 * {@link UNDERFLOW}. The reader then returns to its last mark and waits for more bytes.
 *
 * Bytes are read from the caller's chunk and copied only when an item continues in the next chunk. Memory grows with
 * the bytes received, not with the length that a header announces.
 */

import { EXPANDED, WINDOW, WINDOW_BYTES } from '../kernels/code/areas.js';
import { workspace } from '../kernels/workspace.js';
import type { ByteRange } from '../../base/resp/byte-range.js';
import { allocateBytes, copyBytes, NO_BYTES, viewOf } from '../../base/resp/buffer-operations.js';
import { withinInt64 } from '../../base/resp/numbers.js';
import { sliceBytes } from '../../base/resp/bytes-to-string.js';
import { MAX_STRING_BYTES, MAX_VALUE_BYTES } from '../../base/resp/string-limits.js';
import type { ExpansionCheck } from './compact-elements.js';
import type { Blob } from './compact-encodings.js';
import { dialectOf, TEMPLATES_VERSION, type Dialect } from './dialect.js';
import { DEFAULT_RDB_VERSION, OTHER_MEANING, StringEncoding, ValueTypeCode } from './format.js';
import { corrupt, ExpansionOutOfMemory, unsupported } from './errors.js';
import { expandInWorkspace, expandLzf, fitsWorkspace, MAX_LZF_EXPANSION } from './lzf.js';

/** Thrown when more bytes are needed. It does not mean an error. */
export const UNDERFLOW = Symbol('more bytes are needed');

/** The maximum size of the packed form of a collection, or of a part of one. Redis begins another part at 1 GiB. */
const MAX_BLOB_BYTES = 2 * 1024 * 1024 * 1024;

/** String values of this size or more are read piece by piece. */
const LARGE_STRING_BYTES = 1024 * 1024;

/** A longer remainder of an item is not copied to the workspace and back for each chunk. */
const MAX_STAGED_REST_BYTES = 72 * 1024;

const MAX_SPARE_BYTES = 2 * 1024 * 1024;
const UINT32_LIMIT = 0x1_0000_0000;

export class RdbInput {
  /** The version of the snapshot or payload. The owner sets it when it has read the magic or the footer. */
  version: number = DEFAULT_RDB_VERSION;
  /** Checks the free memory before a compressed string is expanded, and while a packed form of many elements is read. */
  mayExpand: ExpansionCheck | null = null;
  /** Whether a loaded value is consumed before anything else is read, so that it may refer to bytes of the input or of a shared buffer. */
  lendsBytes = false;
  templates: { open(id: number): RdbInput | null } | null = null;
  private window = NO_BYTES;
  private view = viewOf(NO_BYTES);
  private position = 0;
  private end = 0;
  /** Whether the window is memory of this class, to which bytes can be appended. */
  private ownsWindow = false;
  /** The last window that this class allocated, kept for reuse unless it was very large. */
  private spare = NO_BYTES;
  private discardedBytes = 0;
  private readonly blobRange = { bytes: NO_BYTES, start: 0, end: 0 };
  /** The compressed length of the string that is being read. */
  private packedLength = 0;

  get dialect(): Dialect {
    return dialectOf(this.version);
  }

  get mayHaveTemplates(): boolean {
    return this.version >= TEMPLATES_VERSION && this.dialect === 'redis';
  }

  /** Bytes from the start of the snapshot to the next unread byte. */
  get offset(): number {
    return this.discardedBytes + this.position;
  }

  get availableBytes(): number {
    return this.end - this.position;
  }

  /** The window. {@link mark} is the position in it. */
  get bytes(): Buffer {
    return this.window;
  }

  get mark(): number {
    return this.position;
  }

  /** Returns to a mark in this window. */
  rewind(mark: number): void {
    this.position = mark;
  }

  /** Adds received bytes. The chunk must stay unchanged until {@link keep}. */
  append(chunk: Buffer): void {
    const left = this.availableBytes;
    if (left === 0) {
      this.discardedBytes += this.position;
      this.setWindow(chunk);
      this.position = 0;
      this.end = chunk.length;
      this.ownsWindow = false;
      return;
    }
    if (!this.ownsWindow || this.end + chunk.length > this.window.length) this.makeRoom(chunk.length);
    chunk.copy(this.window, this.end);
    this.end += chunk.length;
  }

  /**
   * As {@link append}, but the bytes are read in the workspace, where kernels need no copy of each item. The caller uses no
   * other input of this kind before it calls {@link keep}.
   */
  appendInWorkspace(chunk: Buffer): void {
    const left = this.availableBytes;
    if (left > MAX_STAGED_REST_BYTES || left + chunk.length > WINDOW_BYTES) return this.append(chunk);
    this.window.copy(workspace, WINDOW, this.position, this.end);
    workspace.set(chunk, WINDOW + left);
    this.discardedBytes += this.position - WINDOW;
    this.setWindow(workspace);
    this.position = WINDOW;
    this.end = WINDOW + left + chunk.length;
    this.ownsWindow = false;
  }

  /** Drops all earlier input, and reads this buffer up to `end`. The buffer must stay unchanged. */
  restart(bytes: Buffer, end: number, start = 0): void {
    this.setWindow(bytes);
    this.position = start;
    this.end = end;
    this.ownsWindow = false;
    this.discardedBytes = -start;
  }

  /** Copies the unread rest of the caller's chunk, so that the caller can reuse it. */
  keep(): void {
    if (!this.ownsWindow) this.makeRoom(0);
  }

  takeRest(): Buffer {
    const rest = Buffer.from(this.window.subarray(this.position, this.end));
    this.position = this.end;
    return rest;
  }

  byte(): number {
    if (this.position >= this.end) throw UNDERFLOW;
    return this.view.getUint8(this.position++);
  }

  /** Reads the type of a value. The dialects use the bytes after those of version 11 for different types. */
  valueType(): ValueTypeCode {
    const byte = this.byte() as ValueTypeCode;
    if (byte <= ValueTypeCode.Stream3 || this.mayHaveTemplates) return byte;
    return byte <= ValueTypeCode.Array && this.dialect !== 'valkey' ? byte : OTHER_MEANING | byte;
  }

  int32(): number {
    return this.window.readInt32LE(this.advance(4));
  }

  /** A signed 64-bit integer as a number. Values beyond the safe range are not exact. */
  int64(): number {
    const at = this.advance(8);
    return withinInt64(this.view.getInt32(at + 4, true) * UINT32_LIMIT + this.view.getUint32(at, true));
  }

  double(): number {
    return this.view.getFloat64(this.advance(8), true);
  }

  /** Bytes without a length before them, as a byte string. */
  rawText(length: number): string {
    const at = this.advance(length);
    return this.window.latin1Slice(at, at + length);
  }

  skip(length: number): void {
    this.advance(length);
  }

  /** A length as a plain number. Values above 2^53 become Infinity. */
  lengthOf(): number {
    const first = this.byte();
    if (first >= 0xc0)
      return corrupt('Unknown length encoding: a string encoding where a length is expected');
    return this.lengthFrom(first);
  }

  /** An unsigned 64-bit number. Values beyond the safe range are exact, as a bigint. */
  uint64(): number | bigint {
    const mark = this.position;
    const value = this.lengthOf();
    if (Number.isSafeInteger(value)) return value;
    return this.window.readBigUInt64BE(mark + 1);
  }

  /** A string in any of its encodings. An integer of up to 32 bits stays a number. */
  stringOrInteger(): string | number {
    const first = this.byte();
    if (first < 0xc0) return this.text(textLength(this.lengthFrom(first)));
    if ((first as StringEncoding) !== StringEncoding.Compressed) return this.integerFrom(first);
    const { bytes, start, end } = this.expanded(textLength(this.compressedLengths()));
    return bytes.latin1Slice(start, end);
  }

  /**
   * The length of a string value that is so long that it is read piece by piece, with {@link readUpTo}. Returns null and reads nothing for
   * a shorter one, which {@link range} reads.
   */
  longValueLength(): number | null {
    const mark = this.position;
    const first = this.byte();
    const length = first < 0xc0 ? valueLength(this.lengthFrom(first)) : 0;
    if (length >= LARGE_STRING_BYTES) return length;
    this.position = mark;
    return null;
  }

  /** Reads at least one and at most `maxBytes` of the next bytes. The result is valid until more bytes are appended. */
  readUpTo(maxBytes: number): Buffer {
    if (this.availableBytes === 0) throw UNDERFLOW;
    const at = this.advance(Math.min(maxBytes, this.availableBytes));
    return this.window.subarray(at, this.position);
  }

  /**
   * Reads a string into a range, which is valid until more bytes are appended.
   * @param isValue it is the value of a key, which may be longer than an element. Its range ends with the next read of any input.
   */
  range(into: ByteRange, isValue = false): ByteRange {
    const first = this.byte();
    if (first >= 0x40) return this.otherRange(first, into, isValue);
    const at = this.advance(first);
    return into.set(this.window, at, at + first);
  }

  private otherRange(first: number, into: ByteRange, isValue: boolean): ByteRange {
    const isPlain = first < 0xc0;
    if (!isPlain && (first as StringEncoding) !== StringEncoding.Compressed)
      return into.setInteger(this.integerFrom(first));
    const announced = isPlain ? this.lengthFrom(first) : this.compressedLengths();
    const length = isValue ? valueLength(announced) : textLength(announced);
    if (isPlain) return into.set(this.window, this.advance(length), this.position);
    const { bytes, start, end } = this.expanded(length);
    if (isValue || bytes !== workspace) return into.set(bytes, start, end);
    copyBytes(bytes, start, into.reserve(length).bytes, 0, length);
    return into;
  }

  string(): string {
    const value = this.stringOrInteger();
    return typeof value === 'string' ? value : String(value);
  }

  /** A string that holds a compact encoding. It is valid until the next read of any input. */
  blob(): Blob {
    const { blobRange } = this;
    const first = this.byte();
    if ((first as StringEncoding) === StringEncoding.Compressed)
      return this.expanded(blobLength(this.compressedLengths()));
    if (first < 0xc0) {
      blobRange.start = this.advance(blobLength(this.lengthFrom(first)));
      blobRange.end = this.position;
      blobRange.bytes = this.window;
    } else {
      blobRange.bytes = Buffer.from(String(this.integerFrom(first)), 'latin1');
      blobRange.start = 0;
      blobRange.end = blobRange.bytes.length;
    }
    return blobRange;
  }

  private integerFrom(first: StringEncoding): number {
    if (first === StringEncoding.Int8) return this.view.getInt8(this.advance(1));
    if (first === StringEncoding.Int16) return this.view.getInt16(this.advance(2), true);
    if (first === StringEncoding.Int32) return this.view.getInt32(this.advance(4), true);
    return corrupt(`Unknown RDB string encoding type ${first & 0x3f}`);
  }

  private text(length: number): string {
    const at = this.advance(length);
    return sliceBytes(this.window, at, length);
  }

  /** Reads the compressed length and returns the expanded length. The compressed bytes have to be expanded next. */
  private compressedLengths(): number {
    this.packedLength = blobLength(this.lengthOf());
    const length = this.lengthOf();
    if (length > this.packedLength * MAX_LZF_EXPANSION) corrupt('Invalid LZF compressed string');
    if (this.mayExpand?.(length) === false) throw new ExpansionOutOfMemory();
    return length;
  }

  private expanded(length: number): Blob {
    const { blobRange, packedLength } = this;
    const at = this.advance(packedLength);
    const fits = fitsWorkspace(packedLength, length);
    blobRange.bytes = fits ? workspace : allocateBytes(length);
    blobRange.start = fits ? EXPANDED : 0;
    blobRange.end = blobRange.start + length;
    if (fits) expandInWorkspace(this.window, at, packedLength, length);
    else expandLzf(this.window, at, at + packedLength, blobRange.bytes, length);
    return blobRange;
  }

  private lengthFrom(first: number): number {
    switch (first >>> 6) {
      case 0:
        return first & 0x3f;
      case 1:
        return ((first & 0x3f) << 8) | this.byte();
      default:
        break;
    }
    if (first === 0x80) return this.view.getUint32(this.advance(4));
    if (first !== 0x81) return corrupt(`Unknown length encoding ${first} in rdbLoadLen()`);
    const at = this.advance(8);
    const value = this.window.readUInt32BE(at) * UINT32_LIMIT + this.window.readUInt32BE(at + 4);
    return Number.isSafeInteger(value) ? value : Infinity;
  }

  /** Skips `count` bytes and returns the position of the first one. */
  private advance(count: number): number {
    const at = this.position;
    if (at + count > this.end) throw UNDERFLOW;
    this.position = at + count;
    return at;
  }

  private setWindow(bytes: Buffer): void {
    this.window = bytes;
    this.view = viewOf(bytes);
  }

  private makeRoom(addedBytes: number): void {
    const left = this.availableBytes;
    const needed = left + addedBytes;
    const ownedWindow = this.ownsWindow ? this.window : this.spare;
    const target = needed * 2 <= ownedWindow.length ? ownedWindow : allocateBytes(Math.max(needed * 2, 1024));
    if (target.length <= MAX_SPARE_BYTES) this.spare = target;
    this.window.copy(target, 0, this.position, this.end);
    this.discardedBytes += this.position;
    this.setWindow(target);
    this.position = 0;
    this.end = left;
    this.ownsWindow = true;
  }
}

/** Checks the length of a key, a field, an element or a function source. */
function textLength(length: number): number {
  if (length <= MAX_STRING_BYTES) return length;
  return unsupported(
    `A key or an element has ${length} bytes; this server cannot hold more than ${MAX_STRING_BYTES}`,
  );
}

function valueLength(length: number): number {
  if (length <= MAX_VALUE_BYTES) return length;
  return unsupported(`A value has ${length} bytes; this server cannot hold more than ${MAX_VALUE_BYTES}`);
}

function blobLength(length: number): number {
  if (length <= MAX_BLOB_BYTES) return length;
  return corrupt(`A packed form of ${length} bytes is longer than the limit of ${MAX_BLOB_BYTES}`);
}
