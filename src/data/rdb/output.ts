/**
 * Collects the bytes of a snapshot before they go to a file, a socket or a DUMP reply: a growing buffer with the
 * primitives of the format (lengths, strings, doubles, ids).
 */

import { COMPRESSED, LISTPACK, PAYLOAD } from '../kernels/code/areas.js';
import { kernels, payloadRoom, workspace } from '../kernels/workspace.js';
import {
  allocateBytes,
  copyBytes,
  scratchBytesOf,
  viewOf,
  withView,
} from '../../base/resp/buffer-operations.js';
import { integerIn } from '../../base/resp/in-buffer-numbers.js';
import { ListpackBuilder } from './listpack-builder.js';
import type { BackLengthForm } from './listpack-size.js';
import { MAX_BUFFER_BYTES } from '../../base/resp/string-limits.js';
import { LzfCompressor, type LzfEffort } from './lzf.js';
import { dialectOf, type Dialect } from './dialect.js';
import { DEFAULT_RDB_VERSION, StringEncoding, type WritableRdbVersion } from './format.js';

/** A large value is written in steps of this much work; see {@link RdbOutput.workBytes}. */
export const STEP_BYTES = 16 * 1024;
/** The fixed cost of writing a string, expressed in bytes of work. */
const STRING_COST_BYTES = 16;

const FIRST_CAPACITY = 4096;
/** Redis compresses strings longer than this, and only if that saves four bytes. */
const MIN_COMPRESSED_LENGTH = 20;
const COMPRESSION_GAIN = 4;
/** Longer strings are not compressed, because that would take longer than a time slice. */
const MAX_COMPRESSED_LENGTH = 64 * 1024;
/** Up to this length a loop is faster than the call into the native encoder. */
const SHORT_STRING = 24;
const MAX_INT32_LENGTH = 11;
const NINE = 57;
const UINT32_LIMIT = 0x1_0000_0000;

/** The number of buffers kept for reuse. They come back many at a time when a disk or a replica has been behind. */
const MAX_SPARE_BUFFERS = 128;

export class RdbOutput {
  /** For a value that is written as a listpack. It must be finished within one step. */
  readonly listpack: ListpackBuilder;
  private readonly spare: Buffer[] = [];
  private used = 0;
  private extraWorkBytes = 0;
  private stepEnd = STEP_BYTES;
  private readonly compressor: LzfCompressor | null;

  /** @param version the version that the bytes are for; it must hold the extensions of all values that are written */
  constructor(
    compression: boolean,
    public version: WritableRdbVersion = DEFAULT_RDB_VERSION,
    backLengths: BackLengthForm = 'long',
    effort: LzfEffort = 'thorough',
    private bytes: Buffer = allocateBytes(FIRST_CAPACITY),
  ) {
    this.listpack = new ListpackBuilder(backLengths);
    this.compressor = compression ? new LzfCompressor(effort) : null;
  }

  get dialect(): Dialect {
    return dialectOf(this.version);
  }

  /** Bytes collected since the last {@link take}. */
  get length(): number {
    return this.used;
  }

  /** The work since the last {@link take}, in bytes. Compression is counted by its input, however small the output is. */
  get workBytes(): number {
    return this.used + this.extraWorkBytes;
  }

  /** Whether the writer of a large value should pause. A true result begins the next step. */
  endsStep(): boolean {
    if (this.workBytes < this.stepEnd) return false;
    this.stepEnd = this.workBytes + STEP_BYTES;
    return true;
  }

  /** The buffer with the collected bytes, from 0 to {@link length}. Valid until more bytes are added. */
  get collected(): Buffer {
    return this.bytes;
  }

  clear(): void {
    this.used = this.extraWorkBytes = 0;
    this.stepEnd = STEP_BYTES;
  }

  /** Returns the collected bytes and starts a new buffer. */
  take(): Buffer {
    const buffer = withView(this.bytes.subarray(0, this.used));
    this.bytes = this.spare.pop() ?? allocateBytes(FIRST_CAPACITY + this.used + (this.used >>> 2));
    this.clear();
    return buffer;
  }

  /**
   * Takes back a buffer that {@link take} returned, to overwrite it. The caller passes the whole buffer, and no other
   * code may use it. Without this a snapshot leaves as much garbage as it has bytes, and garbage collection blocks the
   * server.
   */
  recycle(buffer: Buffer): void {
    if (this.spare.length < MAX_SPARE_BUFFERS) this.spare.push(withView(Buffer.from(buffer.buffer)));
  }

  /** Adds bytes that the caller writes. Returns their position in {@link collected}. */
  skip(count: number): number {
    this.reserve(count);
    return (this.used += count) - count;
  }

  byte(value: number): void {
    this.reserve(1);
    viewOf(this.bytes).setUint8(this.used++, value);
  }

  /** A signed 64-bit integer that is safe. */
  int64(value: number): void {
    this.reserve(8);
    const view = viewOf(this.bytes);
    view.setInt32(this.used, value, true);
    view.setInt32(this.used + 4, Math.floor(value / UINT32_LIMIT), true);
    this.used += 8;
  }

  double(value: number): void {
    this.reserve(8);
    viewOf(this.bytes).setFloat64(this.used, value, true);
    this.used += 8;
  }

  /** An unsigned number in the format's variable-length form. */
  lengthOf(value: number | bigint): void {
    if (typeof value !== 'number' || value >= 0x4000) return this.longLength(value);
    this.reserve(2);
    viewOf(this.bytes).setUint16(this.used, value < 0x40 ? value << 8 : 0x4000 | value);
    this.used += value < 0x40 ? 1 : 2;
  }

  private longLength(value: number | bigint): void {
    this.reserve(9);
    const bytes = this.bytes;
    if (typeof value === 'bigint') {
      bytes[this.used] = 0x81;
      bytes.writeBigUInt64BE(value, this.used + 1);
      this.used += 9;
    } else if (value < UINT32_LIMIT) {
      bytes[this.used] = 0x80;
      bytes.writeUInt32BE(value, this.used + 1);
      this.used += 5;
    } else {
      bytes[this.used] = 0x81;
      bytes.writeUInt32BE(Math.floor(value / UINT32_LIMIT), this.used + 1);
      bytes.writeUInt32BE(value % UINT32_LIMIT, this.used + 5);
      this.used += 9;
    }
  }

  /** A string in its shortest form: as an integer, compressed, or plain. */
  string(text: string): void {
    this.range(scratchBytesOf(text), 0, text.length);
  }

  range(bytes: Buffer, start: number, end: number): void {
    const length = end - start;
    this.extraWorkBytes += STRING_COST_BYTES;
    if (length > MIN_COMPRESSED_LENGTH && this.compressed(bytes, start, length)) return;
    if (length <= MAX_INT32_LENGTH && length > 0 && viewOf(bytes).getUint8(end - 1) <= NINE) {
      const integer = integerIn(bytes, start, end);
      if (integer >= -0x8000_0000 && integer <= 0x7fff_ffff) return this.integerString(integer);
    }
    this.lengthOf(length);
    this.rawRange(bytes, start, length);
  }

  /** Ends {@link listpack}, and writes it as a string. */
  endListpack(): void {
    const sizeBytes = this.listpack.end();
    this.range(this.listpack.bytes, 0, sizeBytes);
  }

  /** Writes the listpack that a kernel has made. */
  encodedListpack(sizeBytes: number): void {
    this.range(workspace, LISTPACK, LISTPACK + sizeBytes);
  }

  raw(bytes: Buffer): void {
    this.reserve(bytes.length);
    this.used += bytes.copy(this.bytes, this.used);
  }

  /** The bytes of a byte string, without a length. */
  rawText(text: string): void {
    const length = text.length;
    this.reserve(length);
    if (length > SHORT_STRING) {
      this.used += this.bytes.latin1Write(text, this.used, text.length);
      return;
    }
    const bytes = this.bytes;
    let to = this.used;
    for (let i = 0; i < length; i++) bytes[to++] = text.charCodeAt(i);
    this.used = to;
  }

  private integerString(value: number): void {
    this.reserve(5);
    const view = viewOf(this.bytes);
    const sizeBits = value >= -128 && value <= 127 ? 0 : value >= -32768 && value <= 32767 ? 1 : 2;
    view.setUint8(this.used, StringEncoding.Int8 + sizeBits);
    view.setInt32(this.used + 1, value, true);
    this.used += 1 + (1 << sizeBits);
  }

  /** Returns false, and writes nothing, if the string is not compressed. */
  private compressed(bytes: Buffer, start: number, length: number): boolean {
    const { compressor } = this;
    if (compressor === null || length > MAX_COMPRESSED_LENGTH) return false;
    const packedLength = compressor.compress(bytes, start, length, length - COMPRESSION_GAIN);
    if (packedLength === 0) return false;
    this.extraWorkBytes += length - packedLength;
    this.byte(StringEncoding.Compressed);
    this.lengthOf(packedLength);
    this.lengthOf(length);
    this.rawRange(workspace, COMPRESSED, packedLength);
    return true;
  }

  rawRange(bytes: Buffer, start: number, length: number): void {
    this.reserve(length);
    if (this.bytes === payloadRoom && bytes === workspace) kernels.copy(start, PAYLOAD + this.used, length);
    else copyBytes(bytes, start, this.bytes, this.used, length);
    this.used += length;
  }

  reserve(count: number): void {
    if (this.used + count > this.bytes.length) this.grow(this.used + count);
  }

  private grow(needed: number): void {
    const grown = allocateBytes(Math.max(needed, Math.min(this.bytes.length * 2, MAX_BUFFER_BYTES)));
    this.bytes.copy(grown, 0, 0, this.used);
    this.bytes = grown;
  }
}
