/** Keeps the watermark of an open AOF current (fsync-watermark.ts). An idle AOF causes no work, although it gets position marks. */
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import type { Server } from '../../server/server.js';
import type { AofAppender } from './aof-appender.js';
import type { AofDirectory } from './aof-directory.js';
import type { AcknowledgedWrite, Watermark } from './fsync-watermark.js';

/** The minimum interval between two updates, which bounds the cost under `appendfsync always`. */
const MIN_INTERVAL_MS = 50;
const LF = 10;

interface OpenIncrement {
  readonly sequence: number;
  isTruncated: boolean;
}

export function usesWatermark({ config, ports }: Server): boolean {
  const { values } = config;
  return values.appendonly && (values['aof-checksum'] || ports.replication.reliesOnAof());
}

export class FsyncWatermarkRecorder {
  acknowledged: AcknowledgedWrite | null = null;
  private base: Pick<Watermark, 'baseSequence' | 'baseBytes' | 'baseTimes'> = { baseSequence: 0 };
  private increments: Watermark['increments'] = [];
  private current: OpenIncrement | null = null;
  private recordedPosition = 0;
  private recordedAtMs = -Infinity;
  private isOutdated = false;
  private isFailing = false;

  /** @param onTruncated another process has truncated the open file */
  constructor(
    private readonly server: Server,
    private readonly directory: AofDirectory,
    private readonly readAcknowledged: () => AcknowledgedWrite | null,
    private readonly onTruncated: () => void,
  ) {}

  onIncrement(sequence: number): void {
    this.current = { sequence, isTruncated: false };
    this.isOutdated = true;
  }

  onClosed(): void {
    this.current = null;
    this.increments = [];
    this.base = { baseSequence: 0 };
    this.directory.watermark.close();
  }

  /** Called after each fsync and periodically, while a restart would load this AOF. */
  update(log: AofAppender): void {
    const { server } = this;
    if (!usesWatermark(server)) return;
    const nowMs = server.platform.clock.monotonicMs();
    if (nowMs - this.recordedAtMs < MIN_INTERVAL_MS && !server.shutdown.isInProgress) return;
    const acknowledged = this.readAcknowledged() ?? this.acknowledged;
    const { syncedFileBytes, syncedPosition, lastCommandPosition } = log;
    this.isOutdated ||=
      (this.directory.manifest.base?.sequence ?? 0) !== this.base.baseSequence ||
      acknowledged?.offset !== this.acknowledged?.offset ||
      Math.min(syncedPosition, lastCommandPosition) > this.recordedPosition;
    this.acknowledged = acknowledged;
    if (!this.isOutdated || syncedFileBytes === null) return;
    this.recordedAtMs = nowMs;
    try {
      this.record(syncedFileBytes);
      this.recordedPosition = syncedPosition;
      this.isOutdated = this.isFailing = false;
    } catch (error) {
      if (!isSystemError(error)) throw error;
      if (!this.isFailing)
        server.log.warning(`Cannot write ${this.directory.watermark.path}: ${systemErrorText(error)}`);
      this.isFailing = true;
    }
  }

  private record(syncedFileBytes: number): void {
    const { directory, acknowledged, current } = this;
    const { base, increments } = directory.manifest;
    this.increments = increments.map(({ name, sequence }) => {
      const sizeBytes = directory.sizeOf(name);
      const knownBytes = this.increments.find((each) => each.sequence === sequence)?.syncedBytes ?? 0;
      if (sequence !== current?.sequence)
        return { sequence, syncedBytes: Math.max(knownBytes, sizeBytes ?? 0) };
      const isShort = sizeBytes !== null && sizeBytes < syncedFileBytes;
      const hasGrown = knownBytes > 0 && knownBytes < syncedFileBytes;
      if (isShort || (hasGrown && this.hasHole(name, knownBytes))) this.reportTruncated(current, name);
      return { sequence, syncedBytes: syncedFileBytes };
    });
    if (base?.sequence !== this.base.baseSequence) {
      const baseBytes = base === null || base.name.endsWith('.rdb') ? null : directory.sizeOf(base.name);
      const baseTimes = base && this.server.platform.disk.timesSync?.(directory.pathOf(base.name));
      this.base = {
        baseSequence: base?.sequence ?? 0,
        baseBytes: baseBytes ?? undefined,
        baseTimes: baseTimes ?? undefined,
      };
    }
    directory.watermark.write({ increments: this.increments, acknowledged, ...this.base });
  }

  /**
   * Detects a truncation by another process. A write beyond the end of a truncated file restores its size, but leaves zeros where the
   * earlier line end was. The read is synchronous, because the last writes have just brought that page into the cache.
   */
  private hasHole(name: string, earlierBytes: number): boolean {
    try {
      return (
        this.server.platform.disk.readPartSync(this.directory.pathOf(name), earlierBytes - 1, 1)[0] !== LF
      );
    } catch (error) {
      // An unreadable file proves no truncation. The next load reports it.
      if (isSystemError(error)) return false;
      throw error;
    }
  }

  private reportTruncated(increment: OpenIncrement, name: string): void {
    if (increment.isTruncated) return;
    increment.isTruncated = true;
    this.server.log.warning(`Another process has truncated ${name}. Rewriting the AOF from memory.`);
    this.onTruncated();
  }
}
