/**
 * Makes `appendfsync always` cheap. An append changes a file's size, so its fsync also commits the file system's metadata. An overwrite
 * does not. So each write to the AOF is copied into a file that is reused, and replies wait only for the fsync of that copy.
 *
 * **Each durable write is in the synced part of the AOF, or in a segment.** The two segments take turns. A *checkpoint* is an fsync of the
 * AOF: at its start the other segment takes over, and after its end the former one may be overwritten. A segment grows to the writes
 * between two checkpoints, so an idle server needs no space. recovery/ completes the AOF after a power failure.
 *
 * The manifest lists the segments from before their first record until the AOF has synced their last one. So a start notices a missing
 * segment, and Redis refuses an AOF that may be incomplete.
 *
 * The journal is an optimization: whenever it does not take a write, the AOF itself is synced.
 */
import type { FileHandle } from '../../../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../../../base/platform/system-errors.js';
import { allocateBytes, NO_BYTES } from '../../../../base/resp/buffer-operations.js';
import type { Server } from '../../../server/server.js';
import type { AofDirectory } from '../aof-directory.js';
import { withJournal } from '../manifest.js';
import { presentSegments, segmentPaths } from './files.js';
import { BLOCK_BYTES, encodeRecord, LAP_BYTES, recordBytes, type PendingWrite } from './records.js';

/** A segment doubles, but grows by at most this much at a time. The fsync after each step is as slow as that of an append. */
const MAX_GROWTH_BYTES = 256 * 1024;
/** After an error the journal is not used for this long. */
const RETRY_MS = 30_000;
const ZEROS = Buffer.alloc(BLOCK_BYTES);

interface Segment {
  readonly handle: FileHandle;
  sizeBytes: number;
  usedBytes: number;
  /** The position of the AOF after its last record. */
  endPosition: number;
}

export class Journal {
  /** The segment that is being written comes first. Empty while there are no files. */
  private segments: Segment[] = [];
  /** The durable manifest lists the files, and no operation on them has failed. */
  private isUsable = false;
  private retryAtMs = -Infinity;
  private checkpointPosition = 0;
  private record = NO_BYTES;

  /** @param onSynced called when the last write is durable, or else needs an fsync of the AOF */
  constructor(
    private readonly server: Server,
    private readonly directory: AofDirectory,
    private readonly onSynced: (isDurable: boolean) => void,
  ) {}

  get needsCheckpoint(): boolean {
    return this.isUsable && this.segments[0].usedBytes >= this.server.knobs.journalCheckpointBytes;
  }

  /**
   * Copies a write, and begins its fsync. All earlier writes must be durable. Returns false if the AOF must be synced instead.
   * @param position the position of the AOF before the write
   */
  append(sequence: number, offset: number, position: number, write: PendingWrite): boolean {
    const { knobs, platform } = this.server;
    if (write.length > knobs.journalWriteBytes) return false;
    if (!this.isUsable) {
      this.prepare();
      return false;
    }
    const segment = this.segments[0];
    if (segment.usedBytes >= 2 * knobs.journalCheckpointBytes) return false;
    const { record } = this;
    const length = recordBytes(write.length);
    if (segment.usedBytes === 0) record.write(platform.random.hex(2 * LAP_BYTES), 'hex');
    encodeRecord(record, sequence, offset, write);
    try {
      segment.handle.seek(segment.usedBytes);
      segment.handle.writeSync(record, length);
      segment.usedBytes += length;
      if (segment.usedBytes > segment.sizeBytes) grow(segment);
    } catch (error) {
      this.fail(error);
      return false;
    }
    segment.endPosition = position + write.length;
    // The fsync is asynchronous, although a blocking one is a few percent cheaper, because the server must be able to report a hung disk.
    segment.handle.sync(this.afterSync);
    return true;
  }

  /** Called when an fsync of the AOF begins, which covers all records so far. */
  beginCheckpoint(): void {
    const { segments } = this;
    if (!this.isUsable || segments[0].usedBytes === 0) return;
    if (segments[1].endPosition > this.checkpointPosition) return;
    segments.reverse();
    segments[0].usedBytes = 0;
  }

  /** Called when the AOF itself is durable up to this position. */
  endCheckpoint(position: number): void {
    this.checkpointPosition = Math.max(this.checkpointPosition, position);
  }

  /** Closes the files, and removes them durably if the AOF has all their records. */
  close(done: (error: Error | null) => void): void {
    const isObsolete = this.segments.length > 0 && this.isCovered;
    this.closeFiles();
    if (isObsolete) this.directory.removeJournal(done);
    else done(null);
  }

  /** Whether all records are also synced in the AOF itself. */
  get isCovered(): boolean {
    return this.segments.every(({ endPosition }) => endPosition <= this.checkpointPosition);
  }

  private readonly afterSync = (error: Error | null): void => {
    if (error !== null) this.fail(error);
    this.onSynced(error === null);
  };

  /** Makes new files, because one whose fsync has failed cannot be trusted again. */
  private prepare(): void {
    const { server, directory } = this;
    if (server.steadyNowMs < this.retryAtMs || !this.isCovered || directory.isRemovingJournal) return;
    const { disk } = server.platform;
    const hasOldFiles = presentSegments(disk, directory.manifestPath).length > 0;
    this.closeFiles();
    this.retryAtMs = Infinity;
    const { segments } = this;
    const then = (next: () => void) => (error: Error | null) => {
      if (this.segments !== segments) return;
      if (error === null) next();
      else this.fail(error);
    };
    const enable = then(() => (this.isUsable = true));
    const list = then(() =>
      directory.update((manifest) => withJournal(manifest, directory.baseName), enable),
    );
    const create = then(() => this.createFiles(list));
    if (hasOldFiles) directory.removeJournal(create);
    else create(null);
  }

  /** @param done called when the names of the files are durable */
  private createFiles(done: (error: Error | null) => void): void {
    const { directory, server } = this;
    const { disk } = server.platform;
    try {
      for (const path of segmentPaths(directory.manifestPath)) {
        const handle = disk.openSync(path, 'create', directory.temporaries.modeOf('increment'));
        this.segments.push({ handle, sizeBytes: 0, usedBytes: 0, endPosition: 0 });
      }
    } catch (error) {
      return this.fail(error);
    }
    if (this.record.length === 0)
      this.record = allocateBytes(recordBytes(server.knobs.journalWriteBytes)).fill(0);
    disk.syncDirectory(directory.path, done);
  }

  private closeFiles(): void {
    for (const { handle } of this.segments) handle.close(() => undefined);
    this.segments = [];
    this.isUsable = false;
    this.retryAtMs = -Infinity;
  }

  private fail(error: unknown): void {
    if (!isSystemError(error)) throw error;
    const { log, steadyNowMs } = this.server;
    this.isUsable = false;
    this.retryAtMs = steadyNowMs + RETRY_MS;
    log.warning(
      `Can't use the AOF journal: ${systemErrorText(error)}. Syncing the AOF itself, which is slower.`,
    );
  }
}

/** Grows a segment block by block, because the kernel would cache a longer write in larger pages, whose fsync takes longer. */
function grow(segment: Segment): void {
  const sizeBytes = segment.usedBytes + Math.min(segment.usedBytes, MAX_GROWTH_BYTES);
  for (let at = segment.usedBytes; at < sizeBytes; at += BLOCK_BYTES) segment.handle.writeSync(ZEROS);
  segment.sizeBytes = sizeBytes;
}
