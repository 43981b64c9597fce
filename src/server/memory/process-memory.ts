/**
 * Compares the memory of the whole process with the size at which it dies: the limit of its container or machine, or that of
 * V8's heap. This holds with and without `maxmemory`.
 */
import type { Logger } from '../../log/logger.js';
import type { MemoryReadings } from '../../platform/platform.js';

const MEGABYTE = 1024 * 1024;
/** Writes are refused above these shares of the limits. The rest is for replies, snapshots and the garbage collector. */
const RESIDENT_SHARE = 0.85;
const HEAP_SHARE = 0.92;
/** With more free memory than this, the writes of a second cannot use it up. */
const FAR_BYTES = 2048 * MEGABYTE;
/** The periodic checks between two readings while the limit is far, and between two collections while it is reached. */
const CHECKS_PER_SECOND = 10;
/** The most and the least that a script may hold, as shares of the limit. */
const MOST_SCRIPT_SHARE = 1 / 4;
const LEAST_SCRIPT_SHARE = 1 / 32;
/** The rule for sizing in docs/production.md: the idle process, and the factor for `maxmemory`. */
const IDLE_BYTES = 80 * MEGABYTE;
const PEAK_FACTOR = 1.3;

export class ProcessMemory {
  /** No command that needs memory may run. */
  isFull = false;
  limitBytes = Infinity;
  /** The memory that the process may still take, at the last reading. */
  private freeBytes = Infinity;
  /** The server's own count at the last reading. */
  private countedBytes = 0;
  private checksSinceReading = 0;
  private checksSinceCollection = CHECKS_PER_SECOND;

  constructor(
    private readonly readings: MemoryReadings,
    private readonly log: Logger,
  ) {
    this.freeBytes = this.readFreeBytes();
  }

  /** Whether commands must call {@link noteCount}, because they could use the memory up between two checks. */
  get isNearLimit(): boolean {
    return this.freeBytes < FAR_BYTES;
  }

  /** The memory that one script may hold: half of what is free, because its garbage needs as much again. */
  get scriptLimitBytes(): number {
    const { limitBytes, freeBytes } = this;
    return Math.max(limitBytes * LEAST_SCRIPT_SHARE, Math.min(limitBytes * MOST_SCRIPT_SHARE, freeBytes / 2));
  }

  /** The unsent replies of a client at which its command is stopped. */
  get replyLimitBytes(): number {
    return Math.max(this.freeBytes, 0) + (this.limitBytes * (1 - RESIDENT_SHARE)) / 2;
  }

  /** The periodic check. @param countedBytes the server's own count of its memory */
  check(countedBytes: number): void {
    this.checksSinceCollection++;
    if (this.isNearLimit || ++this.checksSinceReading >= CHECKS_PER_SECOND) this.read(countedBytes);
  }

  /** Reads the system's figures again if the server's own count has grown by much of the free memory. */
  noteCount(countedBytes: number): void {
    if (!this.isFull && countedBytes - this.countedBytes > this.freeBytes / 4) this.read(countedBytes);
  }

  /** Warns if the process could reach its limit before keys are evicted. */
  checkMaxmemory(maxmemory: number): void {
    const limitBytes = this.readings.limitBytes();
    const fittingBytes = Math.max(0, (limitBytes * RESIDENT_SHARE - IDLE_BYTES) / PEAK_FACTOR);
    if (maxmemory <= fittingBytes) return;
    this.log.warning(
      `WARNING: maxmemory of ${megabytes(maxmemory)} does not fit in the memory limit of ${megabytes(limitBytes)}. ` +
        `Writes may be refused before maxmemory is reached. Set maxmemory to at most ${megabytes(fittingBytes)}, or raise the limit.`,
    );
  }

  private read(countedBytes: number): void {
    this.countedBytes = countedBytes;
    this.checksSinceReading = 0;
    this.freeBytes = this.readFreeBytes();
    // V8 does not know the limit, so garbage may be the reason.
    if (this.freeBytes <= 0 && this.checksSinceCollection >= CHECKS_PER_SECOND) {
      this.checksSinceCollection = 0;
      this.readings.collectGarbage();
      this.freeBytes = this.readFreeBytes();
    }
    const wasFull = this.isFull;
    this.isFull = this.freeBytes <= 0;
    if (this.isFull && !wasFull && this.checksSinceCollection === 0) {
      this.log.warning(
        `The process is near its memory limit of ${megabytes(this.limitBytes)}. Writes are refused.`,
      );
    }
  }

  private readFreeBytes(): number {
    const { readings } = this;
    const [systemBytes, heapBytes] = [readings.limitBytes(), readings.heapLimitBytes()];
    this.limitBytes = Math.min(systemBytes, heapBytes);
    return Math.min(
      systemBytes * RESIDENT_SHARE - readings.residentBytes(),
      heapBytes * HEAP_SHARE - readings.heapUsedBytes(),
    );
  }
}

function megabytes(bytes: number): string {
  return `${Math.floor(bytes / MEGABYTE)}mb`;
}
