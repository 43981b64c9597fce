/**
 * Compares the memory of the whole process with the size at which it dies: the limit of its container or machine, or that of
 * V8's heap. This holds with and without `maxmemory`.
 */
import { MIB } from '../../../base/platform/units.js';
import { blockCounts, freePostponedBlocks } from '../../../data/keyspace/store/block-allocator.js';
import type { Logger } from '../../../base/log/logger.js';
import type { MemoryReadings } from '../../../base/platform/platform.js';

export const DOES_NOT_FIT =
  'OOM command not allowed because it would exceed the memory limit of the process.';

/** Writes are refused above these shares of the limits. The rest is for replies, snapshots and the garbage collector. */
const RESIDENT_SHARE = 0.85;
const HEAP_SHARE = 0.92;
/** A command, transaction or script that has begun may continue up to this share, so that few stop half-way. */
const FINAL_RESIDENT_SHARE = (1 + RESIDENT_SHARE) / 2;
const FINAL_HEAP_SHARE = (1 + HEAP_SHARE) / 2;
/** The system's figures are read again when this share of the free memory may have been used, but not for less than these bytes. */
const READING_SHARE = 1 / 4;
const MIN_READING_BYTES = 256 * 1024;
/** A collection is worth its time when this share of the limit may have become garbage. */
const GARBAGE_SHARE = 1 / 8;
/** With more free memory than this, the writes of a second cannot use it up. */
const FAR_BYTES = 2048 * MIB;
/** The periodic checks between two readings while the limit is far, and between two collections while it is reached. */
const CHECKS_PER_SECOND = 10;
/** The maximum and the minimum that a script may hold, as shares of the limit. */
const MAX_SCRIPT_SHARE = 1 / 4;
const MIN_SCRIPT_SHARE = 1 / 32;
/** The rule for sizing in docs/reference/member.md: the idle process, and the factor for `maxmemory`. */
const IDLE_BYTES = 80 * MIB;
const PEAK_FACTOR = 1.3;

export class ProcessMemory {
  /** While true, no command that needs memory may run. */
  isFull = false;
  limitBytes = Infinity;
  residentBytes = 0;
  /** The running script, which is notified of the bytes that its commands are about to allocate. */
  requester: { recordRequest(bytes: number): void } | null = null;
  /** The memory that the process may still take, at the last reading. */
  private freeBytes = Infinity;
  /** The server's own count at the last reading. */
  private countedBytes = 0;
  /** The room up to the final shares at the last reading: that of the process, and that of the heap. */
  private residentRoomBytes = Infinity;
  private heapRoomBytes = Infinity;
  /** The bytes that commands have recorded since the start, and {@link allocatedBytes} at the last collection. */
  private recordedBytes = 0;
  private allocatedAtCollection = 0;
  /** The values of {@link allocatedBytes} at which the next reading is due, and up to which there is room without one. */
  private nextReadingAt = 0;
  private safeUpTo = 0;
  private checksSinceReading = 0;
  private checksSinceCollection = CHECKS_PER_SECOND;

  constructor(
    private readonly readings: MemoryReadings,
    private readonly log: Logger,
  ) {
    this.measure();
  }

  /** Whether commands must call {@link onCountChanged}, because they could use the memory up between two checks. */
  get isNearLimit(): boolean {
    return this.freeBytes < FAR_BYTES;
  }

  /** The memory that one script may hold: half of what is free, because its garbage needs as much again. */
  get scriptLimitBytes(): number {
    const { limitBytes, freeBytes } = this;
    return Math.max(limitBytes * MIN_SCRIPT_SHARE, Math.min(limitBytes * MAX_SCRIPT_SHARE, freeBytes / 2));
  }

  /** The size of a client's unsent replies at which its command is stopped. */
  get replyLimitBytes(): number {
    return Math.max(this.freeBytes, 0) + this.limitBytes * (FINAL_RESIDENT_SHARE - RESIDENT_SHARE);
  }

  /** @param countedBytes the server's own count of its memory */
  check(countedBytes: number): void {
    this.checksSinceCollection++;
    if (this.isNearLimit || ++this.checksSinceReading >= CHECKS_PER_SECOND) this.read(countedBytes);
  }

  /** Reads the system's figures again if the server's own count has grown by much of the free memory. */
  onCountChanged(countedBytes: number): void {
    if (!this.isFull && countedBytes - this.countedBytes > this.freeBytes / 4) this.read(countedBytes);
  }

  /** Counts bytes that a command may have taken. A script or a long pipeline leaves no time for the periodic check. */
  recordAllocation(bytes: number): void {
    this.recordedBytes += bytes;
    if (this.allocatedBytes > this.nextReadingAt) this.read(this.countedBytes);
  }

  /** Counts bytes that a command is about to take. Returns false if there is no room for them. */
  tryAllocate(bytes: number): boolean {
    if (bytes > 0 && !this.hasRoom(bytes)) return false;
    this.recordedBytes += bytes;
    return true;
  }

  /** Whether the process stays within the final shares of its limits with this many more bytes outside of the heap. */
  hasRoom(bytes: number): boolean {
    this.requester?.recordRequest(bytes);
    return this.allocatedBytes + bytes <= this.safeUpTo || this.findRoom(bytes);
  }

  private findRoom(bytes: number): boolean {
    this.read(this.countedBytes);
    if (!this.fits(bytes) && this.mayCollect) this.collect();
    return this.fits(bytes);
  }

  /** Called after much memory was released. */
  collectAndRead(): void {
    this.collect();
    this.read(this.countedBytes);
  }

  /** Whether a new process with this counted memory would accept writes. */
  wouldFit(countedBytes: number): boolean {
    return countedBytes <= this.fittingBytes;
  }

  private get fittingBytes(): number {
    return Math.max(0, (this.readings.limitBytes() * RESIDENT_SHARE - IDLE_BYTES) / PEAK_FACTOR);
  }

  /** Warns if the process could reach its limit before keys are evicted. */
  checkMaxmemory(maxmemory: number): void {
    const limitBytes = this.readings.limitBytes();
    const { fittingBytes } = this;
    if (maxmemory <= fittingBytes) return;
    this.log.warning(
      `WARNING: maxmemory of ${megabytes(maxmemory)} does not fit in the memory limit of ${megabytes(limitBytes)}. ` +
        `Writes may be refused before maxmemory is reached. Set maxmemory to at most ${megabytes(fittingBytes)}, or raise the limit.`,
    );
  }

  /** An estimate of all memory that was ever allocated. It only grows, because the system's figure falls late. */
  get allocatedBytes(): number {
    return this.recordedBytes + blockCounts.allocatedBytes;
  }

  private get mayCollect(): boolean {
    return (
      this.checksSinceCollection >= CHECKS_PER_SECOND ||
      this.allocatedBytes - this.allocatedAtCollection > this.limitBytes * GARBAGE_SHARE
    );
  }

  private fits(bytes: number): boolean {
    return this.heapRoomBytes > 0 && bytes <= this.residentRoomBytes;
  }

  private read(countedBytes: number): void {
    this.countedBytes = countedBytes;
    this.checksSinceReading = 0;
    this.measure();
    // V8 does not know the container's limit, so uncollected garbage may be the reason.
    if (this.freeBytes <= 0 && this.checksSinceCollection >= CHECKS_PER_SECOND) this.collect();
    const wasFull = this.isFull;
    this.isFull = this.freeBytes <= 0;
    if (this.isFull && !wasFull && this.checksSinceCollection === 0) {
      this.log.warning(
        `The process is near its memory limit of ${megabytes(this.limitBytes)}. Writes are refused.`,
      );
    }
  }

  private collect(): void {
    this.checksSinceCollection = 0;
    this.allocatedAtCollection = this.allocatedBytes;
    // A script that deletes large values leaves no turn in which they could be freed.
    freePostponedBlocks(Infinity);
    this.readings.collectGarbage();
    this.measure();
  }

  private measure(): void {
    const { readings } = this;
    const [systemBytes, heapBytes] = [readings.limitBytes(), readings.heapLimitBytes()];
    const [residentBytes, heapUsedBytes] = [readings.residentBytes(), readings.heapUsedBytes()];
    this.limitBytes = Math.min(systemBytes, heapBytes);
    this.residentBytes = residentBytes;
    this.freeBytes = Math.min(
      systemBytes * RESIDENT_SHARE - residentBytes,
      heapBytes * HEAP_SHARE - heapUsedBytes,
    );
    this.residentRoomBytes = systemBytes * FINAL_RESIDENT_SHARE - residentBytes;
    this.heapRoomBytes = heapBytes * FINAL_HEAP_SHARE - heapUsedBytes;
    this.nextReadingAt = this.allocatedBytes + Math.max(MIN_READING_BYTES, this.freeBytes * READING_SHARE);
    this.safeUpTo = Math.min(
      this.nextReadingAt,
      this.allocatedBytes + Math.min(this.residentRoomBytes, this.heapRoomBytes),
    );
  }
}

function megabytes(bytes: number): string {
  return `${Math.floor(bytes / MIB)}mb`;
}
