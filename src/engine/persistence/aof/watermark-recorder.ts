/** Keeps the watermark of an open log current (watermark.ts). An idle log causes no work, although it gets position marks. */
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import type { Server } from '../../server/server.js';
import type { AppendLog } from './append-log.js';
import type { LogDirectory } from './log-directory.js';
import type { AcknowledgedWrite, Watermark } from './watermark.js';

/** Bounds the cost under `appendfsync always`. */
const SHORTEST_INTERVAL_MS = 50;

export function usesWatermark({ config: { values } }: Server): boolean {
  return values.appendonly && (values['aof-checksum'] || values['min-replicas-to-acknowledge'] > 0);
}

export class WatermarkRecorder {
  /** Set by replication. Returns null unless this server leads a durable group. */
  readAcknowledged: () => AcknowledgedWrite | null = () => null;
  acknowledged: AcknowledgedWrite | null = null;
  private increments: Watermark['increments'] = [];
  /** That of the increment which is being appended to. */
  private sequence = 0;
  private recordedPosition = 0;
  private recordedAtMs = -Infinity;
  private isOutdated = false;
  private isTruncated = false;
  private isFailing = false;

  /** @param onTruncated another process has truncated the open file */
  constructor(
    private readonly server: Server,
    private readonly directory: LogDirectory,
    private readonly onTruncated: () => void,
  ) {}

  onIncrement(sequence: number): void {
    this.sequence = sequence;
    this.isOutdated = true;
    this.isTruncated = false;
  }

  onClosed(): void {
    this.increments = [];
    this.directory.watermark.close();
  }

  /** Called after each fsync and periodically, while a restart would load this log. */
  update(log: AppendLog): void {
    const { server } = this;
    if (!usesWatermark(server)) return;
    const nowMs = server.platform.clock.monotonicMs();
    if (nowMs - this.recordedAtMs < SHORTEST_INTERVAL_MS && !server.shutdown.isInProgress) return;
    const acknowledged = this.readAcknowledged() ?? this.acknowledged;
    const { syncedFileBytes, syncedPosition, lastCommandPosition } = log;
    this.isOutdated ||=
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

  /** @throws the system's error */
  private record(syncedFileBytes: number): void {
    const { directory, acknowledged } = this;
    const { baseSequence, increments } = directory.manifest;
    this.increments = increments.map(({ name, sequence }) => {
      const sizeBytes = directory.sizeOf(name);
      const knownBytes = this.increments.find((each) => each.sequence === sequence)?.syncedBytes ?? 0;
      const syncedBytes = sequence === this.sequence ? syncedFileBytes : Math.max(knownBytes, sizeBytes ?? 0);
      if (sequence === this.sequence && (sizeBytes ?? Infinity) < syncedBytes) this.noteTruncated(name);
      return { sequence, syncedBytes };
    });
    directory.watermark.write({ baseSequence, increments: this.increments, acknowledged });
  }

  private noteTruncated(name: string): void {
    if (this.isTruncated) return;
    this.isTruncated = true;
    this.server.log.warning(`Another process has truncated ${name}. Rewriting the AOF from memory.`);
    this.onTruncated();
  }
}
