/**
 * The bytes of a file: those that processes see, and those that are durable. A sync makes the changed bytes durable. A failed one
 * forgets that they were changed, as Linux does: they stay visible, and no later sync writes them. A crash restores the durable bytes.
 */
import type { SeededRandom } from '../seeded-random.js';

const INITIAL_CAPACITY_BYTES = 256;
const SECTOR_BYTES = 512;

interface Range {
  readonly start: number;
  end: number;
}

export class FileContent {
  private buffer: Buffer = Buffer.alloc(INITIAL_CAPACITY_BYTES);
  private size = 0;
  /** Null while the durable bytes are the beginning of `buffer`, as in a file that is only appended to. */
  private durableBuffer: Buffer | null = null;
  private durableSize = 0;
  /** No byte before this has been changed since the last sync. */
  private commonSize = 0;
  private changed: Range[] = [];
  private hasFailedSync = false;

  get sizeBytes(): number {
    return this.size;
  }

  /** A copy of the visible bytes. */
  bytes(start = 0, end = this.size): Buffer {
    return Buffer.from(this.buffer.subarray(start, Math.min(end, this.size)));
  }

  durableBytes(): Buffer {
    return Buffer.from((this.durableBuffer ?? this.buffer).subarray(0, this.durableSize));
  }

  /** Writes at a position. If it is beyond the end, the gap is filled with zeros. */
  writeAt(position: number, bytes: Buffer): void {
    const start = Math.min(position, this.size);
    const end = position + bytes.length;
    if (start < this.durableSize) this.durableBuffer ??= this.durableBytes();
    this.buffer = withCapacity(this.buffer, end);
    this.buffer.fill(0, start, position);
    bytes.copy(this.buffer, position);
    this.size = Math.max(this.size, end);
    this.commonSize = Math.min(this.commonSize, start);
    const last = this.changed.at(-1);
    if (last?.end === start) last.end = end;
    else this.changed.push({ start, end });
  }

  truncate(sizeBytes: number): void {
    if (sizeBytes > this.size) this.writeAt(sizeBytes, Buffer.alloc(0));
    this.size = sizeBytes;
    this.commonSize = Math.min(this.commonSize, sizeBytes);
  }

  /** @param startSizeBytes the size when the sync began. It does not cover what has been appended since. */
  sync(startSizeBytes = this.size): void {
    const { changed } = this;
    const sizeBytes = Math.min(this.size, Math.max(startSizeBytes, this.durableSize));
    this.writeBack(sizeBytes, changed);
    if (sizeBytes === this.size) return;
    this.changed = changed
      .filter(({ end }) => end > sizeBytes)
      .map(({ start, end }) => ({ start: Math.max(start, sizeBytes), end }));
  }

  failSync(): void {
    this.durableBuffer ??= this.durableBytes();
    this.changed = [];
    this.hasFailedSync = true;
  }

  /** Simulates an orderly reboot, which reveals what a failed sync has lost. */
  dropCache(): void {
    if (!this.hasFailedSync) return;
    this.sync();
    this.showDurable();
  }

  /**
   * Drops the bytes that were not synced. A torn crash keeps a random part of them, because the kernel may have written
   * it already: appended bytes up to a random position, and random sectors of the overwritten ones.
   *
   * A truncation is not torn: the bytes behind the new end are there or not. (A real file system can leave zeros there up
   * to the end of the sector. A log whose repair is interrupted in that way must be repaired with vedette-check-aof.)
   */
  crash(torn: boolean, random: SeededRandom): void {
    const appendedBytes = this.size - this.durableSize;
    if (torn && appendedBytes > 0 && this.commonSize === this.durableSize) {
      this.writeBack(this.durableSize + random.integer(appendedBytes + 1), this.changed);
    } else if (torn && this.commonSize < this.durableSize) {
      const sizeBytes = random.chance(0.5) ? this.size : this.durableSize;
      const sectors = this.changedSectors.filter(() => random.chance(0.5));
      this.writeBack(sizeBytes, sectors);
    }
    this.showDurable();
  }

  private get changedSectors(): Range[] {
    const starts = new Set<number>();
    for (const { start, end } of this.changed)
      for (let at = start - (start % SECTOR_BYTES); at < end; at += SECTOR_BYTES) starts.add(at);
    return [...starts].map((start) => ({ start, end: start + SECTOR_BYTES }));
  }

  private writeBack(sizeBytes: number, ranges: readonly Range[]): void {
    if (this.durableBuffer !== null) {
      const durable = (this.durableBuffer = withCapacity(this.durableBuffer, sizeBytes));
      if (sizeBytes > this.durableSize) durable.fill(0, this.durableSize, sizeBytes);
      const limit = Math.min(sizeBytes, this.size);
      for (const { start, end } of ranges)
        if (start < limit) this.buffer.copy(durable, start, start, Math.min(end, limit));
    }
    this.durableSize = this.commonSize = sizeBytes;
    this.changed = [];
  }

  private showDurable(): void {
    this.buffer = this.durableBuffer ?? this.buffer;
    this.durableBuffer = null;
    this.size = this.commonSize = this.durableSize;
    this.changed = [];
    this.hasFailedSync = false;
  }
}

function withCapacity(buffer: Buffer, neededBytes: number): Buffer {
  if (neededBytes <= buffer.length) return buffer;
  const larger = Buffer.alloc(2 * neededBytes);
  buffer.copy(larger);
  return larger;
}
