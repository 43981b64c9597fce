/** The replies of a client that wait for an earlier one. Most replies of a pipeline do, so they share one buffer and need no objects. */
import { allocateBytes, copyBytes, NO_BYTES } from '../../../base/resp/buffer-operations.js';
import type { MemoryAccount } from '../../framing/byte-queue.js';

const FIRST_CAPACITY_BYTES = 4096;
const INITIAL_RING_SIZE = 16;
const ABSENT = -1;
const EMPTY_RING: number[] = [];

export class ReplyReorderBuffer {
  sizeBytes = 0;
  /** The reply that was taken last is `buffer[start, end)`. */
  buffer = NO_BYTES;
  start = 0;
  end = 0;
  private count = 0;
  private usedBytes = 0;
  private capacityBytes = 0;
  /** Ring buffers of each reply's start and length, indexed by the low bits of its command's number. */
  private starts = EMPTY_RING;
  private lengths = EMPTY_RING;
  private mask = -1;

  constructor(private readonly memory: MemoryAccount) {}

  /** @param head the oldest command without a reply */
  add(number: number, head: number, bytes: Buffer, start: number, end: number): void {
    const length = end - start;
    while (number - head > this.mask) this.growRings(head);
    if (this.usedBytes + length > this.capacityBytes) this.makeRoom(length);
    copyBytes(bytes, start, this.buffer, this.usedBytes, length);
    this.starts[number & this.mask] = this.usedBytes;
    this.lengths[number & this.mask] = length;
    this.usedBytes += length;
    this.sizeBytes += length;
    this.count++;
  }

  has(number: number, head: number): boolean {
    return number - head <= this.mask && this.lengths[number & this.mask] !== ABSENT;
  }

  /** Returns false if the reply has not arrived. */
  take(number: number): boolean {
    const index = number & this.mask;
    if (this.count === 0 || this.lengths[index] === ABSENT) return false;
    this.start = this.starts[index];
    this.end = this.start + this.lengths[index];
    this.sizeBytes -= this.lengths[index];
    this.lengths[index] = ABSENT;
    this.count--;
    return true;
  }

  /** The replies that were taken have been written, so their space can be reused. */
  onFlushed(): void {
    if (this.count === 0) this.usedBytes = 0;
  }

  /** Frees the memory that a burst has left. */
  trim(): void {
    if (this.count === 0) this.free();
  }

  free(): void {
    this.use(NO_BYTES);
    this.starts = this.lengths = EMPTY_RING;
    this.mask = -1;
    this.count = this.sizeBytes = 0;
  }

  private growRings(head: number): void {
    const { starts, lengths, mask } = this;
    const ringSize = Math.max(INITIAL_RING_SIZE, 2 * starts.length);
    this.starts = new Array<number>(ringSize).fill(0);
    this.lengths = new Array<number>(ringSize).fill(ABSENT);
    this.mask = ringSize - 1;
    for (let number = head; number <= head + mask; number++) {
      this.starts[number & this.mask] = starts[number & mask];
      this.lengths[number & this.mask] = lengths[number & mask];
    }
  }

  /** Copies the waiting replies to a new buffer. The old one stays as it is, because the client's output may refer to it. */
  private makeRoom(addedBytes: number): void {
    const { buffer, starts, lengths } = this;
    // The buffer also grows with the rings, so that the walk over them is rare.
    this.use(
      allocateBytes(Math.max(FIRST_CAPACITY_BYTES, 2 * (this.sizeBytes + starts.length)) + addedBytes),
    );
    for (let index = 0; index < starts.length; index++) {
      if (lengths[index] === ABSENT) continue;
      copyBytes(buffer, starts[index], this.buffer, this.usedBytes, lengths[index]);
      starts[index] = this.usedBytes;
      this.usedBytes += lengths[index];
    }
  }

  private use(buffer: Buffer): void {
    this.memory.usedBytes += buffer.length - this.capacityBytes;
    this.buffer = buffer;
    this.capacityBytes = buffer.length;
    this.usedBytes = 0;
  }
}
