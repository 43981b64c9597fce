/**
 * Encodes a client's replies into pooled chunks and writes them to the connection. A reply allocates nothing while
 * the chunk has room.
 */
import type { Connection } from '../platform/platform.js';
import { allocateBytes, copyBytes } from './byte-ranges.js';
import { formatDouble } from './numbers.js';
import type { ProtocolVersion, ReplySink } from './reply-sink.js';

const CHUNK_BYTES = 16 * 1024;
/** A client whose replies exceed the first chunk gets one of this size instead, because each write to a socket is costly. */
const LARGE_CHUNK_BYTES = 80 * 1024;
/** Up to this length a loop over characters is faster than a call into C++. */
const SHORT_STRING_LENGTH = 24;
/** Strings longer than this get a separate buffer instead of filling chunks. */
const OWN_BUFFER_LENGTH = CHUNK_BYTES / 2;
const POOL_LIMIT = 256;
const LARGE_POOL_LIMIT = 64;

const CARRIAGE_RETURN = 13;
const LINE_FEED = 10;

/** The free chunks of one server. A client holds chunks only from writing a reply until its flush. */
export class ChunkPool {
  private readonly free: Buffer[] = [];
  private readonly freeLarge: Buffer[] = [];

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

  private chunk: Buffer | null = null;
  /** The length of the chunk. Reading it from a Buffer takes longer. */
  private chunkBytes = 0;
  private used = 0;
  /** The last output did not fit into a small chunk, so the next one probably does not either. */
  private wasLarge = false;
  /** Complete pieces that precede the current chunk. */
  private pieces: Buffer[] = [];
  /** The chunks that the pieces are in; null for buffers that belong to somebody else. */
  private pieceChunks: (Buffer | null)[] = [];
  private pieceBytes = 0;

  constructor(private readonly pool: ChunkPool) {}

  /** Bytes that are written and not yet flushed. */
  get pendingBytes(): number {
    return this.pieceBytes + this.used;
  }

  ok(): void {
    if (this.isMuted) return;
    this.reserve(5);
    const chunk = this.chunk!;
    const at = this.used;
    chunk[at] = 43;
    chunk[at + 1] = 79;
    chunk[at + 2] = 75;
    chunk[at + 3] = CARRIAGE_RETURN;
    chunk[at + 4] = LINE_FEED;
    this.used = at + 5;
  }

  simple(text: string): void {
    this.line(43, text);
  }

  error(text: string): void {
    this.errorCount++;
    this.lastError = text;
    this.line(45, text.replace(/[\r\n]/g, ' '));
  }

  integer(value: number): void {
    this.header(58, value);
  }

  bigInteger(value: bigint): void {
    this.line(58, value.toString());
  }

  bulk(bytes: string): void {
    if (this.isMuted) return;
    const length = bytes.length;
    this.header(36, length);
    if (length > OWN_BUFFER_LENGTH) {
      this.append(Buffer.from(bytes, 'latin1'));
      this.reserve(2);
    } else {
      this.reserve(length + 2);
      this.used = writeLatin1(this.chunk!, this.used, bytes);
    }
    this.lineEnd();
  }

  bulkBuffer(bytes: Buffer, start = 0, end = bytes.length): void {
    if (this.isMuted) return;
    const length = end - start;
    this.header(36, length);
    if (length > OWN_BUFFER_LENGTH) {
      // Copied, because the value may change in place before the socket has sent it.
      this.append(Buffer.from(bytes.subarray(start, end)));
      this.reserve(2);
    } else {
      this.reserve(length + 2);
      copyBytes(bytes, start, this.chunk!, this.used, length);
      this.used += length;
    }
    this.lineEnd();
  }

  /** Copies bulk strings that are encoded already. */
  encodedBulks(bytes: Buffer, start: number, end: number): void {
    if (this.isMuted) return;
    for (let at = start; at < end;) {
      this.reserve(1);
      const copied = Math.min(end - at, this.chunkBytes - this.used);
      copyBytes(bytes, at, this.chunk!, this.used, copied);
      this.used += copied;
      at += copied;
    }
  }

  bulkInteger(value: number): void {
    this.bulk(String(value));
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
    if (this.protocol === 2) this.bulk(formatDouble(value));
    else this.line(44, formatDouble(value));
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
    if (this.isMuted) return;
    if (bytes.length > OWN_BUFFER_LENGTH) {
      this.append(Buffer.from(bytes, 'latin1'));
      return;
    }
    this.reserve(bytes.length);
    this.used = writeLatin1(this.chunk!, this.used, bytes);
  }

  /** Appends encoded RESP. The buffer must not change afterwards. */
  append(bytes: Buffer): void {
    if (this.isMuted) return;
    this.closeChunk();
    this.addPiece(bytes, null);
  }

  clear(): void {
    if (this.chunk !== null) this.pool.release(this.chunk);
    this.chunk = null;
    this.used = 0;
    this.clearPieces();
  }

  /** Removes and returns all bytes, so that the caller can send them later. */
  take(): Buffer[] {
    const { chunk, used } = this;
    if (this.pieces.length === 0) {
      // A short reply is copied, so that other clients can use its chunk in the meantime.
      const copy = chunk === null ? [] : [Buffer.from(chunk.subarray(0, used))];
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
    if (chunk === null) return;
    const used = this.used;
    this.wasLarge = used > CHUNK_BYTES;
    this.chunk = null;
    this.used = 0;
    if (used === 0) {
      this.pool.release(chunk);
      return;
    }
    const written = connection.tryWrite?.(chunk, used) ?? 0;
    if (written < used) connection.write(chunk.subarray(written, used));
    if (connection.bufferedBytes === 0) this.pool.release(chunk);
  }

  private reserve(bytes: number): void {
    if (this.chunk !== null && this.chunkBytes - this.used >= bytes) return;
    this.makeRoom(bytes);
    this.chunkBytes = this.chunk!.length;
  }

  private makeRoom(bytes: number): void {
    const { chunk, pool } = this;
    if (chunk?.length === CHUNK_BYTES && bytes <= CHUNK_BYTES) {
      this.chunk = pool.takeLarge();
      chunk.copy(this.chunk, 0, 0, this.used);
      pool.release(chunk);
      return;
    }
    this.closeChunk();
    if (bytes > CHUNK_BYTES) this.chunk = allocateBytes(bytes);
    else this.chunk = this.pieces.length === 0 && !this.wasLarge ? pool.take() : pool.takeLarge();
  }

  private closeChunk(): void {
    if (this.chunk === null) return;
    if (this.used > 0) {
      this.addPiece(this.chunk.subarray(0, this.used), this.chunk);
    } else {
      this.pool.release(this.chunk);
    }
    this.chunk = null;
    this.used = 0;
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
    const chunk = this.chunk!;
    chunk[this.used] = CARRIAGE_RETURN;
    chunk[this.used + 1] = LINE_FEED;
    this.used += 2;
  }

  private line(type: number, text: string): void {
    if (this.isMuted) return;
    this.reserve(text.length + 3);
    this.chunk![this.used++] = type;
    this.used = writeLatin1(this.chunk!, this.used, text);
    this.lineEnd();
  }

  private header(type: number, value: number): void {
    if (this.isMuted) return;
    this.reserve(24);
    this.used = writeHeader(this.chunk!, this.used, type, value);
  }
}

/** Writes `type`, a decimal integer and CRLF. Returns the position after them. The target needs 24 free bytes. */
export function writeHeader(target: Buffer, position: number, type: number, value: number): number {
  let at = position;
  target[at++] = type;
  if (value >= 0 && value < 10) {
    target[at++] = 48 + value;
  } else if (value >= 0 && value < 2147483648) {
    let digits = 1;
    for (let bound = 10; bound <= value; bound *= 10) digits++;
    let rest = value;
    for (let i = at + digits - 1; i >= at; i--) {
      const next = (rest / 10) | 0;
      target[i] = 48 + rest - next * 10;
      rest = next;
    }
    at += digits;
  } else {
    at = writeLatin1(target, at, String(value));
  }
  target[at] = CARRIAGE_RETURN;
  target[at + 1] = LINE_FEED;
  return at + 2;
}

/** Writes a byte string. Returns the position after it. The target needs enough room. */
export function writeLatin1(target: Buffer, position: number, bytes: string): number {
  const length = bytes.length;
  if (length > SHORT_STRING_LENGTH) return position + target.latin1Write(bytes, position, length);
  for (let i = 0; i < length; i++) target[position + i] = bytes.charCodeAt(i);
  return position + length;
}
