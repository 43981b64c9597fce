/**
 * The bytes of a file: those that processes see, and those that are durable. A sync makes the visible bytes durable. A
 * crash restores the durable bytes.
 */
import type { SeededRandom } from '../seeded-random.js';

const INITIAL_CAPACITY_BYTES = 256;
const SECTOR_BYTES = 512;

export class FileContent {
  private buffer: Buffer = Buffer.alloc(INITIAL_CAPACITY_BYTES);
  private size = 0;
  /** The same buffer as `buffer` until a byte below `durableSize` is overwritten, so that a sync copies nothing. */
  private durableBuffer = this.buffer;
  private durableSize = 0;
  /** The number of bytes at the beginning that are the same in both. */
  private commonSize = 0;

  get sizeBytes(): number {
    return this.size;
  }

  /** A copy of the visible bytes. */
  bytes(start = 0, end = this.size): Buffer {
    return Buffer.from(this.buffer.subarray(start, Math.min(end, this.size)));
  }

  durableBytes(): Buffer {
    return Buffer.from(this.durableBuffer.subarray(0, this.durableSize));
  }

  /** Writes at a position. If it is beyond the end, the gap is filled with zeros. */
  writeAt(position: number, bytes: Buffer): void {
    const start = Math.min(position, this.size);
    const end = position + bytes.length;
    const overwritesDurable = this.durableBuffer === this.buffer && start < this.durableSize;
    if (end > this.buffer.length || overwritesDurable) this.moveToOwnBuffer(end);
    this.buffer.fill(0, start, position);
    bytes.copy(this.buffer, position);
    this.size = Math.max(this.size, end);
    this.commonSize = Math.min(this.commonSize, start);
  }

  truncate(sizeBytes: number): void {
    if (sizeBytes > this.size) this.writeAt(sizeBytes, Buffer.alloc(0));
    this.size = sizeBytes;
    this.commonSize = Math.min(this.commonSize, sizeBytes);
  }

  sync(): void {
    this.durableBuffer = this.buffer;
    this.durableSize = this.size;
    this.commonSize = this.size;
  }

  /**
   * Drops the bytes that were not synced. A torn crash keeps a random part of them, because the kernel may have written
   * it already: appended bytes up to a random position, and random sectors of the overwritten ones.
   */
  crash(torn: boolean, random: SeededRandom): void {
    const appendedBytes = this.size - this.durableSize;
    if (torn && appendedBytes > 0 && this.commonSize === this.durableSize) {
      this.size = this.durableSize + random.integer(appendedBytes + 1);
    } else if (torn && this.commonSize < this.durableSize) {
      this.buffer = this.mixedSectors(random);
      this.size = this.buffer.length;
    } else {
      this.buffer = this.durableBytes();
      this.size = this.durableSize;
    }
    this.sync();
  }

  /**
   * A truncation is not torn: the bytes behind the new end are there or not. (A real file system can leave zeros there up
   * to the end of the sector. A log whose repair is interrupted in that way must be repaired with vedette-check-aof.)
   */
  private mixedSectors(random: SeededRandom): Buffer {
    const mixed = Buffer.alloc(random.chance(0.5) ? this.size : this.durableSize);
    const cached = this.buffer.subarray(0, this.size);
    this.durableBytes().copy(mixed);
    for (let start = 0; start < Math.min(mixed.length, this.size); start += SECTOR_BYTES) {
      if (random.chance(0.5)) cached.subarray(start, start + SECTOR_BYTES).copy(mixed, start);
    }
    return mixed;
  }

  private moveToOwnBuffer(neededBytes: number): void {
    const larger = Buffer.alloc(neededBytes > this.buffer.length ? neededBytes * 2 : this.buffer.length);
    this.buffer.copy(larger, 0, 0, this.size);
    this.buffer = larger;
  }
}
