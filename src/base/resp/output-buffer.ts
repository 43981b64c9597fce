/**
 * Encodes a client's replies into pooled chunks and writes them to the connection. A reply allocates nothing while
 * the chunk has room. Large strings stay in shared buffers, which are held until the connection has sent them.
 */
import type { Connection } from '../platform/platform.js';
import { writeAll } from '../platform/write-all.js';
import { withoutLineBreaks } from './ascii.js';
import { allocateBytes, copyBytes, NO_BYTES, viewOf, writeLatin1 } from './buffer-operations.js';
import {
  integerLength,
  MAX_FORMATTED_DOUBLE_LENGTH,
  MAX_HEADER_BYTES,
  writeDouble,
  writeHeader,
  writeInteger,
  writeLineEnd,
} from './in-buffer-numbers.js';
import type { ProtocolVersion, ReplySink } from './reply-sink.js';
import { releaseAll, SharedBuffer, UNSHARED_BUFFERS } from './shared-buffer.js';

const CHUNK_BYTES = 16 * 1024;
/** A client whose replies exceed the first chunk gets one of this size instead, because each write to a socket is costly. */
const LARGE_CHUNK_BYTES = 80 * 1024;
/** Longer strings get a buffer of their own, because the pool would not have enough chunks. */
const DEDICATED_BUFFER_LENGTH = 4 * 1024 * 1024;
/** The header and the line end of a bulk string. */
const FRAME_BYTES = MAX_HEADER_BYTES + 2;
const POOL_LIMIT = 256;
const LARGE_POOL_LIMIT = 64;

const DOLLAR = 36;
/** `+OK\r` as a little-endian word. */
const OK = 0x0d4b4f2b;
const LINE_FEED = 10;
const COMMA = 44;

const doubleText = allocateBytes(MAX_FORMATTED_DOUBLE_LENGTH);

/** Stops a command whose reply has reached {@link OutputBuffer.limit}. */
export class ReplyTooLarge extends Error {}

/** The free chunks of one server. A client holds chunks only from writing a reply until its flush. */
export class ChunkPool {
  private readonly free: Buffer[] = [];
  private readonly freeLarge: Buffer[] = [];

  /** @param memory for strings that are too large for chunks */
  constructor(readonly memory = UNSHARED_BUFFERS) {}

  take(): Buffer {
    return this.free.pop() ?? allocateBytes(CHUNK_BYTES);
  }

  takeLarge(): Buffer {
    return this.freeLarge.pop() ?? allocateBytes(LARGE_CHUNK_BYTES);
  }

  release(chunk: Buffer): void {
    if (chunk.length === CHUNK_BYTES && this.free.length < POOL_LIMIT) this.free.push(chunk);
    if (chunk.length === LARGE_CHUNK_BYTES && this.freeLarge.length < LARGE_POOL_LIMIT)
      this.freeLarge.push(chunk);
  }
}

export class OutputBuffer implements ReplySink {
  protocol: ProtocolVersion = 2;
  errorCount = 0;
  lastError = '';
  /** Replies are dropped, but errors are still counted. Used for CLIENT REPLY and closed clients. */
  isMuted = false;
  /** Set while a command writes its reply. The limit is checked only when the output grows by a chunk. */
  limit: { readonly replyLimitBytes: number } | null = null;

  private chunk = NO_BYTES;
  /** The length of the chunk. Reading it from a Buffer takes longer. */
  private chunkBytes = 0;
  private used = 0;
  /** Whether the last output exceeded a small chunk, in which case the next one probably does too. */
  private wasLarge = false;
  /** Complete pieces that precede the current chunk. */
  private pieces: Buffer[] = [];
  /** The chunks that the pieces are in; null for buffers that belong to somebody else. */
  private pieceChunks: (Buffer | null)[] = [];
  private pieceBytes = 0;
  /** The shared buffers of the pieces, and those that the connection may still read. Null while there are none. */
  private holds: SharedBuffer[] | null = null;
  private sentHolds: SharedBuffer[] | null = null;

  constructor(private readonly pool: ChunkPool) {}

  /** Bytes that are written and not yet flushed. */
  get pendingBytes(): number {
    return this.pieceBytes + this.used;
  }

  get minSharedBytes(): number {
    return this.pool.memory.minSharedBytes;
  }

  ok(): void {
    if (!this.reserve(5)) return;
    const view = viewOf(this.chunk);
    view.setInt32(this.used, OK, true);
    view.setUint8(this.used + 4, LINE_FEED);
    this.used += 5;
  }

  simple(text: string): void {
    this.line(43, text);
  }

  error(text: string): void {
    this.errorCount++;
    this.lastError = text;
    this.line(45, withoutLineBreaks(text));
  }

  integer(value: number): void {
    this.header(58, value);
  }

  /** A line with a number, of a type that RESP does not have. */
  numberLine(type: number, value: number): void {
    this.header(type, value);
  }

  bigInteger(value: bigint): void {
    this.line(58, value.toString());
  }

  bulk(bytes: string): void {
    const { chunk, used } = this;
    if (used + bytes.length + FRAME_BYTES <= this.chunkBytes && !this.isMuted) {
      this.used = writeLineEnd(
        chunk,
        writeLatin1(chunk, writeHeader(chunk, used, DOLLAR, bytes.length), bytes),
      );
      return;
    }
    this.header(DOLLAR, bytes.length);
    this.raw(bytes);
    this.lineEnd();
  }

  /** @param mayKeep nobody changes the bytes afterwards, so long ones need no copy */
  bulkBuffer(bytes: Buffer, start = 0, end = bytes.length, mayKeep = false): void {
    const length = end - start;
    const { chunk, used } = this;
    if (used + length + FRAME_BYTES > this.chunkBytes || this.isMuted) {
      this.header(DOLLAR, length);
      if (mayKeep && length > DEDICATED_BUFFER_LENGTH) this.append(bytes.subarray(start, end));
      else this.rawRange(bytes, start, end);
      this.lineEnd();
      return;
    }
    const at = writeHeader(chunk, used, DOLLAR, length);
    copyBytes(bytes, start, chunk, at, length);
    this.used = writeLineEnd(chunk, at + length);
  }

  bulkShared(shared: SharedBuffer, start: number, end: number): void {
    if (this.isMuted || !shared.isWorthHolding(end - start)) return this.bulkBuffer(shared.bytes, start, end);
    this.header(DOLLAR, end - start);
    this.append(shared.bytes.subarray(start, end));
    (this.holds ??= []).push(shared.hold());
    this.lineEnd();
  }

  /** Copies bulk strings that are encoded already. */
  encodedBulks(bytes: Buffer, start: number, end: number): void {
    this.rawRange(bytes, start, end);
  }

  bulkInteger(value: number): void {
    const length = integerLength(value);
    if (!this.reserve(length + FRAME_BYTES)) return;
    const { chunk } = this;
    this.used = writeLineEnd(
      chunk,
      writeInteger(chunk, writeHeader(chunk, this.used, DOLLAR, length), value, length),
    );
  }

  nullBulk(): void {
    this.raw(this.protocol === 2 ? '$-1\r\n' : '_\r\n');
  }

  nullArray(): void {
    this.raw(this.protocol === 2 ? '*-1\r\n' : '_\r\n');
  }

  boolean(value: boolean): void {
    if (this.protocol === 2) this.integer(value ? 1 : 0);
    else this.raw(value ? '#t\r\n' : '#f\r\n');
  }

  double(value: number): void {
    if (this.protocol === 3) {
      if (!this.reserve(MAX_FORMATTED_DOUBLE_LENGTH + 3)) return;
      this.chunk[this.used] = COMMA;
      this.used = writeLineEnd(this.chunk, writeDouble(this.chunk, this.used + 1, value));
    } else if (Number.isSafeInteger(value) && value !== 0) this.bulkInteger(value);
    else this.bulkBuffer(doubleText, 0, writeDouble(doubleText, 0, value));
  }

  bigNumber(digits: string): void {
    if (this.protocol === 2) this.bulk(digits);
    else this.line(40, digits);
  }

  verbatim(format: string, text: string): void {
    if (this.protocol === 2) {
      this.bulk(text);
    } else {
      this.header(61, text.length + 4);
      this.raw(format + ':');
      this.raw(text);
      this.raw('\r\n');
    }
  }

  arrayHeader(count: number): void {
    this.header(42, count);
  }

  mapHeader(pairCount: number): void {
    if (this.protocol === 2) this.header(42, pairCount * 2);
    else this.header(37, pairCount);
  }

  setHeader(count: number): void {
    this.header(this.protocol === 2 ? 42 : 126, count);
  }

  pushHeader(count: number): void {
    this.header(this.protocol === 2 ? 42 : 62, count);
  }

  attributeHeader(pairCount: number): void {
    this.header(124, pairCount);
  }

  raw(bytes: string): void {
    if (bytes.length <= CHUNK_BYTES) {
      if (this.reserve(bytes.length)) this.used = writeLatin1(this.chunk, this.used, bytes);
    } else if (!this.isMuted) writeLatin1(this.appendRoom(bytes.length), 0, bytes);
  }

  /** Appends encoded RESP. The buffer must not change afterwards. */
  append(bytes: Buffer): void {
    if (this.isMuted) return;
    this.checkLimit(bytes.length);
    this.closeChunk();
    this.addPiece(bytes, null);
  }

  clear(): void {
    this.pool.release(this.chunk);
    this.forgetChunk();
    this.clearPieces();
    if (this.holds !== null) releaseAll(this.takeHolds()!);
  }

  /** Discards what was written since {@link pendingBytes} had this value. */
  truncate(length: number): void {
    if (length >= this.pendingBytes) return;
    this.closeChunk();
    while (this.pieceBytes > length) {
      const piece = this.pieces.pop()!;
      const chunk = this.pieceChunks.pop()!;
      this.pieceBytes -= piece.length;
      if (this.pieceBytes < length) this.addPiece(piece.subarray(0, length - this.pieceBytes), chunk);
    }
  }

  /** Copies the last bytes that were written and not yet flushed. */
  copyLast(length: number, target: Buffer, at: number): void {
    const { pieces, used } = this;
    let missing = Math.max(0, length - used);
    copyBytes(this.chunk, used - length + missing, target, at + missing, length - missing);
    for (let i = pieces.length - 1; missing > 0; i--) {
      const copied = Math.min(missing, pieces[i].length);
      missing -= copied;
      pieces[i].copy(target, at + missing, pieces[i].length - copied);
    }
  }

  /**
   * Transfers the references to the shared buffers of the unwritten bytes to the caller, which then calls {@link take}, and later
   * {@link send}.
   */
  takeHolds(): SharedBuffer[] | null {
    const { holds } = this;
    this.holds = null;
    return holds;
  }

  /**
   * Removes and returns all bytes, so that the caller can send them later. They are copied unless the caller has called {@link takeHolds}.
   */
  take(): Buffer[] {
    if (this.holds !== null) {
      const copy = allocateBytes(this.pendingBytes);
      this.copyLast(copy.length, copy, 0);
      this.clear();
      return [copy];
    }
    const { chunk, used } = this;
    if (this.pieces.length === 0) {
      // A short reply is copied, so that other clients can use its chunk in the meantime.
      const copy = chunk === NO_BYTES ? [] : [Buffer.from(chunk.subarray(0, used))];
      this.clear();
      return copy;
    }
    this.closeChunk();
    const { pieces } = this;
    this.clearPieces();
    return pieces;
  }

  /** Writes all bytes to the connection. */
  flush(connection: Connection): void {
    if (this.holds !== null) return this.flushShared(connection);
    if (this.pieces.length > 0) {
      const { pieces, pieceChunks } = this;
      this.clearPieces();
      for (let i = 0; i < pieces.length; i++) {
        if (pieces[i].length > 0) connection.write(pieces[i]);
        const chunk = pieceChunks[i];
        if (chunk !== null && connection.bufferedBytes === 0) this.pool.release(chunk);
      }
    }
    const chunk = this.chunk;
    if (chunk === NO_BYTES) return;
    const used = this.used;
    this.wasLarge = used > CHUNK_BYTES;
    this.forgetChunk();
    if (used === 0) {
      this.pool.release(chunk);
      return;
    }
    const written = connection.tryWrite?.(chunk, used) ?? 0;
    if (written < used) connection.write(chunk.subarray(written, used));
    if (connection.bufferedBytes === 0) this.pool.release(chunk);
  }

  /** Writes bytes that were removed with {@link take}, and takes back the references to their shared buffers. */
  send(connection: Connection, pieces: readonly Buffer[], holds: SharedBuffer[] | null): void {
    if (holds === null) {
      for (const piece of pieces) connection.write(piece);
      return;
    }
    writeAll(connection, pieces);
    this.sentHolds = this.sentHolds?.concat(holds) ?? holds;
    if (connection.bufferedBytes === 0) this.releaseSent();
  }

  /** Called when the connection has drained, or is closed. */
  releaseSent(): void {
    if (this.sentHolds !== null) releaseAll(this.sentHolds);
    this.sentHolds = null;
  }

  private flushShared(connection: Connection): void {
    this.closeChunk();
    const { pieces, pieceChunks } = this;
    this.clearPieces();
    this.send(connection, pieces, this.takeHolds());
    if (connection.bufferedBytes > 0) return;
    for (const chunk of pieceChunks) if (chunk !== null) this.pool.release(chunk);
  }

  /** Appends a piece in a dedicated buffer, which the caller fills. */
  private appendRoom(length: number): Buffer {
    this.checkLimit(length);
    const shared = length < this.minSharedBytes ? null : SharedBuffer.allocate(this.pool.memory, length);
    const room = shared?.bytes.subarray(0, length) ?? Buffer.allocUnsafe(length);
    if (shared !== null) (this.holds ??= []).push(shared);
    this.closeChunk();
    this.addPiece(room, null);
    return room;
  }

  /** Makes room for at most the bytes of a small chunk. Returns false if replies are dropped. */
  private reserve(bytes: number): boolean {
    if (this.isMuted) return false;
    if (this.used + bytes > this.chunkBytes) this.makeRoom();
    return true;
  }

  private makeRoom(): void {
    const { chunk, pool } = this;
    if (this.chunkBytes === CHUNK_BYTES) {
      this.chunk = pool.takeLarge();
      copyBytes(chunk, 0, this.chunk, 0, this.used);
      pool.release(chunk);
    } else {
      this.checkLimit(0);
      this.closeChunk();
      this.chunk = this.pieces.length === 0 && !this.wasLarge ? pool.take() : pool.takeLarge();
    }
    this.chunkBytes = this.chunk.length;
  }

  private checkLimit(addedBytes: number): void {
    if (this.limit !== null && this.pendingBytes + addedBytes > this.limit.replyLimitBytes)
      throw new ReplyTooLarge();
  }

  private closeChunk(): void {
    if (this.used > 0) this.addPiece(this.chunk.subarray(0, this.used), this.chunk);
    else this.pool.release(this.chunk);
    this.forgetChunk();
  }

  private forgetChunk(): void {
    this.chunk = NO_BYTES;
    this.chunkBytes = this.used = 0;
  }

  /** The bytes are copied, because a value may change in place before the socket has sent it. */
  private rawRange(bytes: Buffer, start: number, end: number): void {
    if (end - start >= Math.min(this.minSharedBytes, DEDICATED_BUFFER_LENGTH) && !this.isMuted) {
      bytes.copy(this.appendRoom(end - start), 0, start, end);
      return;
    }
    for (let at = start; at < end && this.reserve(1);) {
      const copied = Math.min(end - at, this.chunkBytes - this.used);
      copyBytes(bytes, at, this.chunk, this.used, copied);
      this.used += copied;
      at += copied;
    }
  }

  private addPiece(piece: Buffer, chunk: Buffer | null): void {
    this.pieces.push(piece);
    this.pieceChunks.push(chunk);
    this.pieceBytes += piece.length;
  }

  private clearPieces(): void {
    if (this.pieces.length === 0) return;
    this.pieces = [];
    this.pieceChunks = [];
    this.pieceBytes = 0;
  }

  private lineEnd(): void {
    if (this.reserve(2)) this.used = writeLineEnd(this.chunk, this.used);
  }

  private line(type: number, text: string): void {
    if (!this.reserve(1)) return;
    this.chunk[this.used++] = type;
    this.raw(text);
    this.lineEnd();
  }

  private header(type: number, value: number): void {
    if (this.reserve(MAX_HEADER_BYTES)) this.used = writeHeader(this.chunk, this.used, type, value);
  }
}
