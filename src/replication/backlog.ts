/**
 * The last part of the replication stream. All replicas and all partial resynchronisations read from this one copy.
 *
 * The bytes are in blocks that are only appended to, so sockets can get pieces of them without a copy. Each replica has a
 * cursor. A block is dropped when no cursor has to read it and the remaining backlog is still as long as configured.
 * Therefore a slow replica can make the backlog longer than configured, up to the replica's output buffer limit.
 */
import { allocateBytes, copyBytes, equalBytes } from '../base/resp/byte-ranges.js';
import type { Request } from '../base/resp/request.js';
import { BlockPool, isOverflow } from './block-pool.js';
import { advance, toOffset, type Offset } from './identity.js';

/** The minimum of `repl-backlog-size`, as in Redis. */
const MIN_BACKLOG_BYTES = 16 * 1024;
const MAX_BLOCK_BYTES = 64 * 1024;
/** The backlog is trimmed by whole blocks, so a block is only a small part of it. */
const BLOCKS_PER_BACKLOG = 16;
/** Lag comes in bursts, so its memory is kept for so many calls of the periodic work. */
const OVERFLOW_IDLE_CHECKS = 5;

class Block {
  bytes: Buffer;
  /** The length of the buffer. Reading it from a Buffer takes longer. */
  readonly capacity: number;
  used = 0;
  next: Block | null = null;
  /** The number of cursors whose next byte is, or will be, in this block. */
  readers = 0;
  /** False if the socket of a closed cursor may still have a piece of it. */
  isReusable = true;

  constructor(
    /** Offset of the first byte. */
    readonly start: number,
    readonly pool: BlockPool,
  ) {
    this.bytes = pool.take();
    this.capacity = pool.blockBytes;
  }

  /** Offset of the byte after the last one. */
  get end(): number {
    return this.start + this.used;
  }
}

export class Backlog {
  private head: Block;
  private tail: Block;
  private limitBytes: number;
  private pool: BlockPool;
  private capacityBytes: number;
  private checkedOverflowCount = 0;
  private idleChecks = 0;

  /**
   * @param sizeBytes how many bytes to keep
   * @param offset the present offset of the stream; the next byte has the offset after it
   */
  constructor(sizeBytes: number, offset: Offset) {
    this.limitBytes = Math.max(sizeBytes, MIN_BACKLOG_BYTES);
    this.pool = poolFor(this.limitBytes);
    this.head = new Block(offset + 1, this.pool);
    this.tail = this.head;
    this.capacityBytes = this.head.capacity;
  }

  /** The offset of the last byte appended. */
  get offset(): Offset {
    return toOffset(this.tail.end - 1);
  }

  /** Offset of the oldest byte kept; the offset after {@link offset} while the backlog is empty. */
  get first(): Offset {
    return toOffset(this.head.start);
  }

  /** How many bytes are kept. */
  get length(): number {
    return this.tail.end - this.head.start;
  }

  /** The configured size, as INFO's `repl_backlog_size`. */
  get sizeBytes(): number {
    return this.limitBytes;
  }

  /** The memory of all blocks. */
  get memoryBytes(): number {
    return this.capacityBytes;
  }

  /** `repl-backlog-size` changed. */
  resize(sizeBytes: number): void {
    const limitBytes = Math.max(sizeBytes, MIN_BACKLOG_BYTES);
    if (limitBytes === this.limitBytes) return;
    this.limitBytes = limitBytes;
    this.pool.releaseOverflow();
    this.pool = poolFor(limitBytes);
    this.trim();
  }

  /** The memory that lagging readers have caused, whether or not they still need it. */
  get overflowBytes(): number {
    return this.pool.overflowBytes;
  }

  /** Periodic work: gives up the buffers that a replica which lagged has left, unless they were needed again. */
  releaseSpare(): void {
    const { overflowCount } = this.pool;
    this.idleChecks = overflowCount === this.checkedOverflowCount ? this.idleChecks + 1 : 0;
    this.checkedOverflowCount = overflowCount;
    if (this.idleChecks >= OVERFLOW_IDLE_CHECKS) this.releaseOverflow();
  }

  /** Gives up the memory that lagging readers have left. Returns false if there is none, or if one still needs it. */
  releaseOverflow(): boolean {
    const { pool } = this;
    if (pool.overflowBytes === 0) return false;
    // An idle stream would keep a whole slab for its last blocks.
    for (let block: Block | null = this.head; block !== null; block = block.next) {
      if (block.pool !== pool || !isOverflow(block.bytes)) continue;
      const bytes = pool.takePermanent();
      if (bytes === null) return false;
      block.bytes.copy(bytes, 0, 0, block.used);
      block.bytes = bytes;
    }
    pool.releaseOverflow();
    return true;
  }

  /** Appends a copy of the bytes. */
  append(bytes: Buffer, start = 0, end = bytes.length): void {
    let taken = start;
    while (taken < end) {
      if (this.tail.used === this.tail.capacity) this.addBlock();
      const { tail } = this;
      const copied = Math.min(end - taken, tail.capacity - tail.used);
      copyBytes(bytes, taken, tail.bytes, tail.used, copied);
      tail.used += copied;
      taken += copied;
    }
  }

  /** Opens a cursor at the byte with offset `from`, which must be in the backlog or the next byte to be appended. */
  open(from: Offset): BacklogCursor {
    if (from < this.head.start || from > this.tail.end) {
      throw new RangeError(`offset ${from} is not in the backlog ${this.head.start}..${this.tail.end}`);
    }
    let block = this.head;
    while (from >= block.end && block.next !== null) block = block.next;
    return new BacklogCursor(this, block, from - block.start);
  }

  /** Drops blocks that are no longer needed. Called after a block was added and after a cursor has left a block. */
  trim(): void {
    for (;;) {
      const { head } = this;
      if (head.next === null || head.readers > 0 || this.length - head.used < this.limitBytes) return;
      this.capacityBytes -= head.capacity;
      this.head = head.next;
      if (head.pool === this.pool) head.pool.giveBack(head.bytes, head.isReusable);
    }
  }

  private addBlock(): void {
    const block = new Block(this.tail.end, this.pool);
    this.capacityBytes += block.capacity;
    this.tail.next = block;
    this.tail = block;
    this.trim();
  }
}

function poolFor(backlogBytes: number): BlockPool {
  return new BlockPool(Math.min(MAX_BLOCK_BYTES, Math.ceil(backlogBytes / BLOCKS_PER_BACKLOG)), backlogBytes);
}

/** The position of a replica in the stream. */
export interface StreamCursor {
  /** The bytes that memory holds for it. */
  readonly pendingBytes: number;
  /** Its next bytes come from the append-only log (disk-backlog/). */
  readonly isOnDisk: boolean;
  /** As {@link BacklogCursor.read}. */
  read(maxBytes: number): Buffer | null;
  close(): void;
}

/** The position of one reader. A cursor must be closed, because the backlog keeps all bytes after it. */
export class BacklogCursor implements StreamCursor {
  readonly isOnDisk = false;
  private closed = false;

  constructor(
    private readonly backlog: Backlog,
    private block: Block,
    private position: number,
  ) {
    block.readers++;
  }

  /** Offset of the next byte to read. */
  get next(): Offset {
    return toOffset(this.block.start + this.position);
  }

  /** The number of bytes that can be read now. */
  get pendingBytes(): number {
    return advance(this.backlog.offset, 1) - this.next;
  }

  /**
   * Reads up to `maxBytes` bytes, at most to the end of a block; null when no bytes are left. The returned buffer is a view
   * of bytes that do not change before this cursor reads again.
   */
  read(maxBytes: number): Buffer | null {
    if (this.position === this.block.used) {
      if (this.block.next === null) return null;
      this.moveTo(this.block.next);
    }
    const end = Math.min(this.block.used, this.position + maxBytes);
    const bytes = this.block.bytes.subarray(this.position, end);
    this.position = end;
    return bytes;
  }

  /** Passes bytes, which must be pending. */
  skip(count: number): void {
    let position = this.position + count;
    while (position > this.block.used) {
      position -= this.block.used;
      this.moveTo(this.block.next!);
    }
    this.position = position;
  }

  /** Passes the next bytes if they are equal to a range. So many must be pending. */
  skipEqual(bytes: Buffer, start: number, end: number): boolean {
    let { block, position } = this;
    for (let at = start; at < end; block = block.next!, position = 0) {
      const length = Math.min(end - at, block.used - position);
      if (!equalBytes(block.bytes, position, bytes, at, length)) return false;
      at += length;
    }
    this.skip(end - start);
    return true;
  }

  /** As {@link Request.locate}, for the command within the next `maxBytes` pending bytes. The cursor stays before it. */
  locate(request: Request, maxBytes: number): boolean {
    const { block, position } = this;
    let length = Math.min(maxBytes, block.used - position);
    if (request.locate(block.bytes, position, position + length)) return true;
    while (length < maxBytes) {
      length = Math.min(maxBytes, 4 * length + 256);
      if (request.locate(this.peek(length), 0, length)) return true;
    }
    return false;
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.block.isReusable = false;
    this.block.readers--;
    this.backlog.trim();
  }

  private peek(length: number): Buffer {
    const bytes = allocateBytes(length);
    let { block, position } = this;
    for (let at = 0; at < length; block = block.next!, position = 0)
      at += block.bytes.copy(bytes, at, position, block.used);
    return bytes;
  }

  private moveTo(block: Block): void {
    this.block.readers--;
    block.readers++;
    this.block = block;
    this.position = 0;
    this.backlog.trim();
  }
}
