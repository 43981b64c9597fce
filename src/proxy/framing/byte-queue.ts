/** Bytes that are added at one end and dropped at the other. They are contiguous, so a scanner reads them in place. */
import { allocateBytes, copyBytes } from '../../base/resp/buffer-operations.js';
import type { SharedBuffer } from '../../base/resp/shared-buffer.js';
import type { BufferPool } from './buffer-pool.js';

const NO_BYTES = allocateBytes(0);
const FIRST_CAPACITY_BYTES = 1024;
/** An empty queue frees a buffer above this size immediately. Other buffers stay until {@link ByteQueue.trim}. */
const REUSED_CAPACITY_BYTES = 1024 * 1024;
/** Room for what follows a large string: the options of its command, or the notices after a reply. */
const TRAILING_BYTES = 1024;

/** The memory that all queues of a proxy have allocated. */
export interface MemoryAccount {
  usedBytes: number;
  /** Up to this total use, a large string is allocated as soon as its length is known. */
  readonly preallocationLimitBytes?: number;
  readonly pool?: BufferPool;
}

export class ByteQueue {
  /** The content is `buffer[start, end)`. All three may change in `append` and `drop`. */
  buffer = NO_BYTES;
  start = 0;
  end = 0;
  private capacity = 0;
  /** Set if the buffer is from the pool. Outputs hold it while their connections send from it. */
  private shared: SharedBuffer | null = null;

  constructor(private readonly account: MemoryAccount) {}

  get length(): number {
    return this.end - this.start;
  }

  append(source: Buffer, from: number, to: number): void {
    const length = to - from;
    if (this.end + length > this.capacity) this.makeRoom(length);
    copyBytes(source, from, this.buffer, this.end, length);
    this.end += length;
  }

  /** Reserves room for bytes that are about to be added, because growing in steps would copy them several times. */
  expect(missingBytes: number): void {
    const { account } = this;
    const neededBytes = this.length + missingBytes + TRAILING_BYTES;
    if (this.end + missingBytes <= this.capacity || account.pool === undefined) return;
    // A queue with many large strings grows geometrically instead.
    if (neededBytes < account.pool.minSharedBytes || missingBytes < this.length / 2) return;
    if (account.usedBytes + neededBytes <= (account.preallocationLimitBytes ?? 0))
      this.moveToNew(neededBytes);
  }

  drop(length: number): void {
    this.start += length;
    if (this.start < this.end) return;
    if (this.capacity > REUSED_CAPACITY_BYTES || this.isHeldByOthers) this.free();
    else this.start = this.end = 0;
  }

  /** Frees the memory that a burst has left. */
  trim(): void {
    if (this.capacity <= FIRST_CAPACITY_BYTES || this.length > this.capacity / 8) return;
    if (this.length === 0) this.free();
    else this.moveToNew(this.length * 2);
  }

  free(): void {
    this.start = this.end = 0;
    this.moveTo(NO_BYTES, null);
  }

  private makeRoom(addedBytes: number): void {
    const neededBytes = this.length + addedBytes;
    // A third of the buffer stays free, so that each byte is moved only a few times.
    if (neededBytes * 1.5 <= this.capacity && !this.isHeldByOthers) this.moveTo(this.buffer, this.shared);
    else this.moveToNew(neededBytes * 2);
  }

  private get isHeldByOthers(): boolean {
    return this.shared !== null && !this.shared.isExclusive;
  }

  private moveToNew(sizeBytes: number): void {
    const { pool } = this.account;
    const shared = pool !== undefined && sizeBytes >= pool.minSharedBytes ? pool.acquire(sizeBytes) : null;
    this.moveTo(shared?.bytes ?? allocateBytes(Math.max(FIRST_CAPACITY_BYTES, sizeBytes)), shared);
  }

  private moveTo(buffer: Buffer, shared: SharedBuffer | null): void {
    this.buffer.copy(buffer, 0, this.start, this.end);
    if (shared !== this.shared) this.shared?.release();
    this.shared = shared;
    this.account.usedBytes += buffer.length - this.capacity;
    this.buffer = buffer;
    this.capacity = buffer.length;
    this.end -= this.start;
    this.start = 0;
  }
}
