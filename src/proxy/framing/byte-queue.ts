/** Bytes that are added at one end and dropped at the other. They are contiguous, so a scanner reads them in place. */
import { allocateBytes, copyBytes } from '../../base/resp/byte-ranges.js';

const NO_BYTES = allocateBytes(0);
const FIRST_CAPACITY_BYTES = 1024;
/** An empty queue frees a buffer above this size at once, unless there is plenty of memory. Other buffers stay until {@link ByteQueue.trim}. */
const REUSED_CAPACITY_BYTES = 1024 * 1024;

/** The memory that all queues of a proxy have allocated. */
export interface MemoryAccount {
  usedBytes: number;
  /** Up to this use, large buffers are kept too. New memory costs several times as much as the copy into it. */
  readonly plentyBytes?: number;
}

export class ByteQueue {
  /** The content is `buffer[start, end)`. All three may change in `append` and `drop`. */
  buffer = NO_BYTES;
  start = 0;
  end = 0;
  private capacity = 0;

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

  drop(length: number): void {
    this.start += length;
    if (this.start < this.end) return;
    this.start = this.end = 0;
    const { account } = this;
    if (this.capacity > REUSED_CAPACITY_BYTES && account.usedBytes > (account.plentyBytes ?? 0)) this.free();
  }

  /** Frees the memory that a burst has left. */
  trim(): void {
    if (this.capacity <= FIRST_CAPACITY_BYTES || this.length > this.capacity / 8) return;
    if (this.length === 0) this.free();
    else this.moveTo(allocateBytes(Math.max(FIRST_CAPACITY_BYTES, this.length * 2)));
  }

  /** Drops all bytes and frees the buffer. */
  free(): void {
    this.start = this.end = 0;
    this.moveTo(NO_BYTES);
  }

  private makeRoom(addedBytes: number): void {
    const neededBytes = this.length + addedBytes;
    // A third of the buffer stays free, so that each byte is moved only a few times.
    if (neededBytes * 1.5 <= this.capacity) this.moveTo(this.buffer);
    else this.moveTo(allocateBytes(Math.max(FIRST_CAPACITY_BYTES, neededBytes * 2)));
  }

  private moveTo(buffer: Buffer): void {
    this.buffer.copy(buffer, 0, this.start, this.end);
    this.account.usedBytes += buffer.length - this.capacity;
    this.buffer = buffer;
    this.capacity = buffer.length;
    this.end -= this.start;
    this.start = 0;
  }
}
