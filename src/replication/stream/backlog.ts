/**
 * The replication backlog: the most recent part of the replication stream. All replicas and all partial resynchronizations read from this
 * one buffer.
 *
 * The bytes are in append-only blocks, so sockets can get slices of them without copying. Each replica has a cursor. A block is dropped
 * when no cursor has to read it and the remaining backlog is still as long as configured. Therefore a slow replica can make the backlog
 * longer than configured, up to the replica's output buffer limit.
 *
 * The blocks in the middle of a large command are views of the command's own buffer, and each holds a reference to that buffer.
 */
import { allocateBytes, copyBytes, equalBytes, withView } from '../../base/resp/buffer-operations.js';
import type { Request } from '../../base/resp/request.js';
import type { SharedBuffer } from '../../base/resp/shared-buffer.js';
import { blockCounts, shouldRelocate } from '../../data/keyspace/store/block-allocator.js';
import { BacklogBlockPool, isOverflow } from './backlog-block-pool.js';
import { advance, toOffset, type Offset } from '../ids-and-offsets.js';

/** The minimum of `repl-backlog-size`, as in Redis. */
const MIN_BACKLOG_BYTES = 16 * 1024;
const MAX_BLOCK_BYTES = 64 * 1024;
/** The backlog is trimmed by whole blocks, so a block is only a small part of it. */
const BLOCKS_PER_BACKLOG = 16;
/** Replica lag comes in bursts, so the overflow memory is kept for this many runs of the periodic work. */
const OVERFLOW_IDLE_CHECKS = 5;
/** One run of the periodic work copies at most this many bytes out of shared buffers, because clients wait meanwhile. */
const MAX_UNSHARED_BYTES = 8 * 1024 * 1024;

class Block {
  bytes: Buffer;
  /** The length of the block's buffer, cached because reading it from a Buffer is slower. */
  readonly capacity: number;
  used = 0;
  next: Block | null = null;
  /** The number of cursors whose next byte is, or will be, in this block. */
  readers = 0;
  /** False if the socket of a closed cursor may still hold a slice of the block. */
  isReusable = true;
  /** For the first block in a shared buffer: the range of that buffer that was appended, with the parts that were copied. */
  appended: { readonly start: number; readonly end: number } | null = null;

  constructor(
    /** Offset of the first byte. */
    readonly start: number,
    readonly pool: BacklogBlockPool,
    /** The shared buffer of which the block's bytes are a view; null if they come from the pool. */
    public shared: SharedBuffer | null = null,
    bytes = pool.take(),
  ) {
    this.bytes = bytes;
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
  private pool: BacklogBlockPool;
  private capacityBytes: number;
  private checkedOverflowCount = 0;
  private idleChecks = 0;
  /** The size of the blocks in shared buffers. */
  private sharedBytes = 0;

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

  get offset(): Offset {
    return toOffset(this.tail.end - 1);
  }

  /** Offset of the oldest byte kept; the offset after {@link offset} while the backlog is empty. */
  get first(): Offset {
    return toOffset(this.head.start);
  }

  get length(): number {
    return this.tail.end - this.head.start;
  }

  /** The configured size, as INFO's `repl_backlog_size`. */
  get sizeBytes(): number {
    return this.limitBytes;
  }

  get memoryBytes(): number {
    return this.capacityBytes;
  }

  resize(sizeBytes: number): void {
    const limitBytes = Math.max(sizeBytes, MIN_BACKLOG_BYTES);
    if (limitBytes === this.limitBytes) return;
    this.limitBytes = limitBytes;
    this.pool.releaseOverflow();
    this.pool = poolFor(limitBytes);
    this.trim();
  }

  /** The extra memory that was allocated for lagging readers, whether or not they still need it. */
  get overflowBytes(): number {
    return this.pool.overflowBytes;
  }

  /** Periodic work: frees the buffers that were allocated for a lagging replica, unless they were needed again. */
  releaseSpare(): void {
    const { overflowCount } = this.pool;
    this.idleChecks = overflowCount === this.checkedOverflowCount ? this.idleChecks + 1 : 0;
    this.checkedOverflowCount = overflowCount;
    if (this.idleChecks >= OVERFLOW_IDLE_CHECKS) this.releaseOverflow();
    if (this.sharedBytes > 0) this.unshare();
  }

  /** See {@link BacklogBlockPool.preparePages}. A full backlog reuses its own blocks. */
  preparePages(): void {
    if (this.length < this.limitBytes) this.pool.preparePages();
  }

  /** Leaves the shared buffers to the garbage collector, because sockets may still read them. */
  abandon(): void {
    blockCounts.garbageBytes += this.sharedBytes;
  }

  /** Frees the memory that was allocated for lagging readers. Returns false if there is none, or if a reader still needs it. */
  releaseOverflow(): boolean {
    const { pool } = this;
    if (pool.overflowBytes === 0) return false;
    // Move the remaining blocks out of the slabs, or an idle stream would keep an entire slab for its last blocks.
    for (let block: Block | null = this.head; block !== null; block = block.next) {
      if (block.pool !== pool || block.shared !== null || !isOverflow(block.bytes)) continue;
      const bytes = pool.takePermanent();
      if (bytes === null) return false;
      block.bytes.copy(bytes, 0, 0, block.used);
      block.bytes = bytes;
    }
    pool.releaseOverflow();
    return true;
  }

  /** Appends the bytes. They are copied, except for the whole blocks of a large range in a shared buffer. */
  append(bytes: Buffer, start = 0, end = bytes.length, shared: SharedBuffer | null = null): void {
    if (shared === null) return this.appendCopy(bytes, start, end);
    const { blockBytes } = this.pool;
    const from = start + this.tail.capacity - this.tail.used;
    // The last byte is copied, so that a cursor at the end of the stream keeps no shared buffer.
    const to = from + Math.floor((end - 1 - from) / blockBytes) * blockBytes;
    if (!shared.isWorthHolding(to - from)) return this.appendCopy(bytes, start, end);
    this.appendCopy(bytes, start, from);
    for (let at = from; at < to; at += blockBytes) {
      const block = new Block(
        this.tail.end,
        this.pool,
        shared.hold(),
        withView(bytes.subarray(at, at + blockBytes)),
      );
      block.used = blockBytes;
      if (at === from) block.appended = { start, end };
      this.sharedBytes += blockBytes;
      this.addBlock(block);
    }
    this.appendCopy(bytes, to, end);
  }

  private appendCopy(bytes: Buffer, start: number, end: number): void {
    let copiedUpTo = start;
    while (copiedUpTo < end) {
      if (this.tail.used === this.tail.capacity) this.addBlock(new Block(this.tail.end, this.pool));
      const { tail } = this;
      const copied = Math.min(end - copiedUpTo, tail.capacity - tail.used);
      copyBytes(bytes, copiedUpTo, tail.bytes, tail.used, copied);
      tail.used += copied;
      copiedUpTo += copied;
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
      if (head.shared !== null) this.release(head, head.shared);
      else if (head.pool === this.pool) head.pool.release(head.bytes, head.isReusable);
    }
  }

  private release({ capacity, isReusable }: Block, shared: SharedBuffer): void {
    this.sharedBytes -= capacity;
    if (isReusable) shared.release();
    else blockCounts.garbageBytes += shared.bytes.length;
  }

  /** Copies the blocks that pin much more memory than they use: the remainder of a trimmed command, and blocks in a sparse region. */
  private unshare(): void {
    const trimmed = this.trimmedBuffer();
    let leftBytes = MAX_UNSHARED_BYTES;
    for (let block: Block | null = this.head; block !== null && leftBytes > 0; block = block.next) {
      const { shared, pool, capacity } = block;
      if (shared === null || block.readers > 0 || !block.isReusable) continue;
      if (shared !== trimmed && !shouldRelocate(shared.bytes)) continue;
      const bytes = pool === this.pool ? pool.take() : allocateBytes(capacity);
      bytes.set(block.bytes);
      block.bytes = bytes;
      block.shared = null;
      this.release(block, shared);
      blockCounts.garbageBytes += capacity;
      leftBytes -= capacity;
    }
  }

  /** The oldest shared buffer, if the backlog alone holds it and uses only a part of it. */
  private trimmedBuffer(): SharedBuffer | null {
    let block: Block | null = this.head;
    while (block !== null && block.shared === null) block = block.next;
    const shared = block?.shared ?? null;
    if (shared === null) return null;
    let [count, usedBytes] = [0, 0];
    for (; block?.shared === shared; block = block.next)
      [count, usedBytes] = [count + 1, usedBytes + block.used];
    return shared.holderCount === count && !shared.isWorthHolding(usedBytes) ? shared : null;
  }

  private addBlock(block: Block): void {
    this.capacityBytes += block.capacity;
    this.tail.next = block;
    this.tail = block;
    this.trim();
  }
}

function poolFor(backlogBytes: number): BacklogBlockPool {
  return new BacklogBlockPool(
    Math.min(MAX_BLOCK_BYTES, Math.ceil(backlogBytes / BLOCKS_PER_BACKLOG)),
    backlogBytes,
  );
}

export interface StreamCursor {
  /** The bytes that are held in memory for this cursor. */
  readonly pendingBytes: number;
  /** Whether the cursor's next bytes come from the AOF (disk-backlog/). */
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

  get next(): Offset {
    return toOffset(this.block.start + this.position);
  }

  get pendingBytes(): number {
    return advance(this.backlog.offset, 1) - this.next;
  }

  /** Reads at most to the end of a block. The result is a view of bytes that do not change before this cursor reads again. */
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

  /** Views of the next blocks, with at least `minBytes` in total if available. They are valid until the backlog or the cursor changes. */
  peekBlocks(minBytes: number): Buffer[] {
    const views: Buffer[] = [];
    let block: Block | null = this.block;
    for (
      let start = this.position, left = minBytes;
      block !== null && left > 0;
      block = block.next, start = 0
    ) {
      if (start < block.used) views.push(block.bytes.subarray(start, block.used));
      left -= block.used - start;
    }
    return views;
  }

  /** At least `count` bytes must be pending. */
  skip(count: number): void {
    let position = this.position + count;
    while (position > this.block.used) {
      position -= this.block.used;
      this.moveTo(this.block.next!);
    }
    this.position = position;
  }

  /** Advances the cursor over the next bytes if they equal the given range. That many bytes must be pending. */
  skipEqual(bytes: Buffer, start: number, end: number): boolean {
    let { block, position } = this;
    for (let at = start; at < end; block = block.next!, position = 0) {
      const length = Math.min(end - at, block.used - position);
      const isSame =
        block.shared?.bytes === bytes && block.bytes.byteOffset + position === bytes.byteOffset + at;
      if (!isSame && !equalBytes(block.bytes, position, bytes, at, length)) return false;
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
    if (this.locateInShared(request, maxBytes)) return true;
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

  /** A command that continues in a shared buffer is contiguous there, so it needs no copy. */
  private locateInShared(request: Request, maxBytes: number): boolean {
    const { next, used } = this.block;
    if (next === null || next.shared === null || next.appended === null) return false;
    const { bytes } = next.shared;
    const start = next.bytes.byteOffset - bytes.byteOffset - (used - this.position);
    return (
      start >= next.appended.start &&
      request.locate(bytes, start, Math.min(next.appended.end, start + maxBytes))
    );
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
