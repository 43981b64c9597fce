/**
 * Appends to the last file of an AOF. Collects the commands that are propagated, writes them to the operating system before the clients get
 * their replies, and makes them durable as `appendfsync` says:
 *
 * - `always`: replies wait for an fsync, usually of the journal (journal/journal.ts). One fsync covers all writes before it. The event loop
 *   continues, and commands that arrive during an fsync wait for the next one.
 * - `everysec`: one fsync a second, in the background. While an fsync is slow, writing is postponed for up to two seconds. A server of a
 *   durable group postpones only for an earlier file, because it acknowledges only what outlives its process.
 * - `no`: the operating system decides.
 *
 * Bytes that could not be written stay in memory, and the write is retried. Under `always` the server exits instead, because it could never
 * reply again. A partial write is truncated before the next one. After a failed fsync this appender accepts nothing more, and its owner
 * replaces it (recovery/failed-fsyncs.ts).
 *
 * Each write ends with a mark of the position in the replication stream (replication-offset-marks.ts), or with a checksum alone (file-checksums.ts).
 *
 * An AOF position counts the bytes since the server's start, over all files.
 */
import type { FileHandle } from '../../../base/platform/platform.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import type { SharedBuffer } from '../../../base/resp/shared-buffer.js';
import type { PropagationSink } from '../../server/dispatch/propagation.js';
import type { Server } from '../../server/server.js';
import type { StreamPosition } from '../snapshot/snapshot-frame.js';
import { CommandBuffer } from './command-buffer.js';
import { Journal } from './journal/journal.js';
import type { AofDirectory } from './aof-directory.js';
import type { AofBacklog } from './aof-backlog.js';
import { continues, type AofEnd } from './replication-offset-marks.js';

const SYNC_INTERVAL_MS = 1000;
/** The maximum time for which writing is postponed because of a running fsync, as in Redis. */
const MAX_POSTPONEMENT_MS = 2000;
/** The same error is logged at most once in this interval. */
const WARNING_INTERVAL_MS = 30_000;
/** The replication stream also advances without writes. The AOF gets a new position mark after this time. */
const MARK_INTERVAL_MS = 5000;

export interface AofAppenderOwner {
  /** The position in the replication stream to which the dataset belongs; null if no replica could resume there. */
  readonly position: () => StreamPosition | null;
  /** Null without replication. */
  readonly backlog: AofBacklog | null;
  /** Whether an fsync may be left out now (`no-appendfsync-on-rewrite`). */
  readonly maySkipSync: () => boolean;
  /** Whether a restart would load this AOF, and no earlier AOF still has the files of the journal. */
  readonly mayUseJournal: () => boolean;
  /** Writing failed (the text of the error), or succeeds again (null). */
  onProblem(problem: string | null): void;
  onSyncFailed(problem: string): void;
  onDurable(): void;
}

export interface OpenIncrement {
  readonly handle: FileHandle;
  readonly sequence: number;
  /** The bytes that are written to the operating system, and those that an fsync of this file has covered. */
  sizeBytes: number;
  syncedBytes: number;
}

export class AofAppender implements PropagationSink {
  readonly destination = 'log';
  private readonly buffer: CommandBuffer;
  private backlog: AofBacklog | null;
  /** Files from before {@link switchTo} that are not durable yet. */
  private readonly earlierFiles: OpenIncrement[] = [];
  private readonly journal: Journal;
  /** The positions up to which the AOF is written to the operating system, and durable. */
  private written: number;
  private durable: number;
  /** The replication offsets of the written and the durable position. */
  private writtenOffset: number;
  private durableOffset: number;
  /** The position marks at the written and the durable position. */
  private writtenMark: StreamPosition | null = null;
  syncedMark: StreamPosition | null = null;
  /** Only annotations follow this position. */
  lastCommandPosition = 0;
  private requestedPosition = 0;
  /** The fsyncs that further writes may have to wait for. A checkpoint of the journal is not one of them. */
  private syncsRunning = 0;
  private isCheckpointing = false;
  /** The calls of {@link flushAndSync} that have not ended. The journal stays closed meanwhile. */
  private completions = 0;
  /** The end of the write that the journal is syncing. */
  private journaled = 0;
  private journaledOffset = 0;
  private journaledMark: StreamPosition | null = null;
  private lastSyncMs: number;
  private postponedSinceMs = -1;
  /** Whether the end of the file may hold part of a write that failed. */
  private isTorn = false;
  private isRepairing = false;
  private writeProblem: string | null = null;
  private lastWarningMs = -Infinity;
  private hasFailedToRepair = false;
  private lastMarkMs = -Infinity;
  private isClosed = false;
  isMarkRequested = false;
  private syncError: Error | null = null;
  /** DEBUG AOF-FLUSH-SLEEP: for tests of a slow disk. */
  flushDelayMs = 0;

  /** @param file must already be durable */
  constructor(
    private readonly server: Server,
    private readonly directory: AofDirectory,
    private file: OpenIncrement,
    private readonly owner: AofAppenderOwner,
    end: AofEnd,
  ) {
    this.buffer = new CommandBuffer(end);
    this.backlog = owner.backlog;
    this.backlog?.onOpened(end.index);
    this.journal = new Journal(server, directory, (isDurable) => this.afterJournalSync(isDurable));
    this.written = server.aofPosition;
    this.durable = server.aofPosition;
    this.writtenOffset = server.propagation.streamOffset;
    this.durableOffset = server.propagation.streamOffset;
    this.lastSyncMs = server.nowMs;
  }

  get hasFailedToSync(): boolean {
    return this.syncError !== null;
  }

  /** Bytes in the current file, with those that are about to be written. */
  get sizeBytes(): number {
    return this.file.sizeBytes + this.buffer.length;
  }

  /** Bytes that are not written yet: the output of this turn, and more while writing is postponed. */
  get bufferedBytes(): number {
    return this.buffer.length;
  }

  hasSynced(position: number): boolean {
    return this.durable >= position;
  }

  get syncedPosition(): number {
    return this.durable;
  }

  /** The bytes of the current file that a start would find after a power failure; null unless all earlier files are durable too. */
  get syncedFileBytes(): number | null {
    if (this.earlierFiles.length > 0 || this.hasFailedToSync) return null;
    return Math.max(0, this.file.sizeBytes - (this.written - this.durable));
  }

  /** The replication offset up to which everything is durable. */
  get syncedOffset(): number {
    return this.isSynced && !this.isMarkRequested ? this.server.propagation.streamOffset : this.durableOffset;
  }

  /** The replication offset up to which the operating system has everything. */
  get osWrittenOffset(): number {
    return this.buffer.length === 0 && !this.isMarkRequested ? Infinity : this.writtenOffset;
  }

  requestMark(): void {
    this.isMarkRequested = true;
    this.server.scheduleTurnEnd();
  }

  /** Begins an fsync of all commands so far, or schedules one after the running fsync. */
  requestSync(): void {
    this.requestedPosition = this.server.aofPosition;
    if (this.buffer.length === 0 && !this.isSynced) this.syncIfDue();
  }

  /** Called when `appendfsync` becomes `always`. As in Redis, CONFIG SET replies only when the earlier writes are durable too. */
  awaitEarlierWrites(): void {
    if (this.isSynced) return;
    this.server.heldReplies.waitFor(this.server.aofPosition);
    this.syncIfDue();
  }

  private get isSynced(): boolean {
    return this.durable === this.server.aofPosition;
  }

  private get isSyncAwaited(): boolean {
    return this.durable < Math.min(this.requestedPosition, this.written) || this.server.heldReplies.awaitsAof;
  }

  private get policy(): 'always' | 'everysec' | 'no' {
    return this.server.config.values.appendfsync;
  }

  append(
    databaseIndex: number,
    bytes: Buffer,
    start: number,
    end: number,
    shared: SharedBuffer | null,
  ): void {
    const { server, buffer } = this;
    const lengthBefore = buffer.length;
    if (server.config.values['aof-timestamp-enabled']) buffer.addTimestamp(Math.floor(server.nowMs / 1000));
    buffer.add(databaseIndex, bytes, start, end, shared);
    server.aofPosition += buffer.length - lengthBefore;
    this.lastCommandPosition = server.aofPosition;
    if (lengthBefore === 0) server.scheduleTurnEnd();
  }

  /** Writes this turn's output before the clients get their replies. */
  readonly beforeReplies = (): void => {
    if (this.isMarkRequested || this.backlog?.wantsMark() === true) this.mark();
    if (this.buffer.length === 0 && !this.server.heldReplies.awaitsAof) return;
    this.flush();
  };

  /** Periodic work: writes what was postponed or failed, and starts an fsync when one is due. */
  cron(): void {
    if (this.server.steadyNowMs - this.lastMarkMs >= MARK_INTERVAL_MS) this.mark();
    if (this.buffer.length > 0) this.flush();
    else if (!this.isSynced) this.syncIfDue();
    if (this.isSyncIntervalOver) this.checkpoint();
    const { heldReplies, shutdown, fsyncStall, steadyNowMs } = this.server;
    if (this.syncsRunning > 0) fsyncStall.recordRunning(steadyNowMs);
    if (this.syncsRunning > 0 && (heldReplies.awaitsAof || shutdown.isInProgress || this.awaitsEarlierFile))
      fsyncStall.recordWaiting(steadyNowMs);
    this.buffer.shrink();
    this.report();
  }

  /**
   * Continues the AOF in another file. The old file becomes durable before the new one.
   * @returns false when the remaining bytes could not be written to the old file; then nothing has changed
   */
  switchTo(file: OpenIncrement, isBaseMarked: boolean): boolean {
    if (!this.write()) return false;
    this.earlierFiles.push(this.file);
    this.file = file;
    this.buffer.beginFile(isBaseMarked);
    // The first mark repeats the index of the backlog, which a restart could not find in the replaced files.
    this.lastMarkMs = -Infinity;
    this.startSync(() => undefined, [...this.earlierFiles]);
    return true;
  }

  /** Writes everything. `done` is called when it is durable without the journal, which is removed. */
  flushAndSync(done: (error: Error | null) => void): void {
    this.mark();
    if (!this.write()) {
      done(this.syncError ?? new Error('the log could not be written'));
      return;
    }
    const end = (error: Error | null): void => {
      this.completions--;
      done(error);
    };
    this.completions++;
    this.startSync((error) => (error === null ? this.journal.close(end) : end(error)));
  }

  /** Writes everything, makes it durable and closes the file. Nothing may be appended afterwards. */
  close(done: (error: Error | null) => void): void {
    this.flushAndSync((error) => {
      this.isClosed = true;
      this.report();
      this.journal.close(() => undefined);
      for (const { handle } of this.earlierFiles) handle.close(() => undefined);
      this.file.handle.close(() => done(error));
    });
    this.backlog?.onClosed();
    this.backlog = null;
  }

  private flush(): void {
    const { server, policy } = this;
    const syncsEachWrite = policy === 'always' && !this.owner.maySkipSync();
    if (syncsEachWrite) server.heldReplies.waitFor(server.aofPosition);
    if (this.buffer.length === 0 || this.mustWait()) return;
    this.postponedSinceMs = -1;
    if (this.write(syncsEachWrite)) this.syncIfDue();
  }

  /**
   * Whether writing must wait for an earlier file to become durable. A gap between two files would not show in the position after it, on
   * which other servers rely.
   */
  private get awaitsEarlierFile(): boolean {
    return this.earlierFiles.length > 0 && this.server.ports.replication.reliesOnAof();
  }

  /** Whether writing is postponed because a running fsync would block the write, and with it all clients. */
  private mustWait(): boolean {
    const { server, policy } = this;
    if (this.syncsRunning === 0) return false;
    if (this.awaitsEarlierFile) return true;
    if (policy === 'no') return false;
    if (policy === 'always' || server.heldReplies.awaitsAof) return true;
    if (server.ports.replication.awaitsAcknowledgements()) return false;
    const nowMs = server.platform.clock.monotonicMs();
    if (this.postponedSinceMs < 0) this.postponedSinceMs = nowMs;
    if (nowMs - this.postponedSinceMs < MAX_POSTPONEMENT_MS) return true;
    server.persistenceStatus.aofDelayedSyncs++;
    server.log.notice(
      'Asynchronous AOF fsync is taking too long (disk is busy?). Writing the AOF buffer without waiting for ' +
        'fsync to complete, this may slow down the server.',
    );
    return false;
  }

  /** After a failure it returns false, and keeps the buffer for the next attempt. */
  private write(mayUseJournal = false): boolean {
    const { buffer, server, file } = this;
    if (this.syncError !== null) return false;
    if (this.isTorn) {
      this.repair();
      return false;
    }
    if (buffer.length === 0) return true;
    server.runningCommand.recordBulkBytes(buffer.length);
    this.mark();
    if (server.config.values['aof-checksum']) this.seal();
    if (this.flushDelayMs > 0) server.platform.processes.blockingSleep(this.flushDelayMs);
    // The journal goes first, so that the disk syncs it while the file is written.
    if (mayUseJournal) this.copyToJournal();
    try {
      buffer.writeTo(file.handle);
    } catch (error) {
      this.writeFailed(error);
      return false;
    }
    file.sizeBytes += buffer.length;
    this.written += buffer.length;
    this.writtenOffset = server.propagation.streamOffset;
    this.writtenMark = buffer.lastMark;
    buffer.clear();
    this.backlog?.onWritten();
    if (this.writeProblem !== null) {
      server.log.warning('AOF write error looks solved. The server can write again.');
      this.writeProblem = null;
      this.owner.onProblem(null);
    }
    return true;
  }

  /** The first write to a file is synced in the file itself, so that the journal's checksum of the file's beginning identifies it. */
  private copyToJournal(): void {
    const { buffer, file, written } = this;
    const followsDurable = this.durable === written && file.sizeBytes > 0 && this.earlierFiles.length === 0;
    if (!followsDurable || this.completions > 0 || !this.owner.mayUseJournal()) return;
    if (!this.journal.append(file.sequence, file.sizeBytes, written, buffer)) return;
    this.syncsRunning++;
    this.journaled = written + buffer.length;
    this.journaledOffset = this.server.propagation.streamOffset;
    this.journaledMark = buffer.lastMark;
  }

  private afterJournalSync(isDurable: boolean): void {
    this.syncsRunning--;
    if (isDurable) this.becameDurable(this.journaled, this.journaledOffset, this.journaledMark);
    this.server.fsyncStall.recordProgress();
    if (this.journal.needsCheckpoint) this.checkpoint();
    this.continueAfterSync();
  }

  /** Records the current replication position, unless the AOF already ends with it. */
  mark(): void {
    const { buffer, server } = this;
    const position = this.owner.position();
    this.isMarkRequested &&= server.suspension.isActive;
    if (buffer.isMarked(position) || (position === null && buffer.length === 0)) return;
    const lengthBefore = buffer.length;
    const { backlog } = this;
    if (position === null || backlog === null) buffer.mark(position, '');
    else {
      const isAdvance = continues(position, buffer.lastMark);
      buffer.mark(
        position,
        backlog.annotate(position, buffer, this.sizeBytes - buffer.sectionBytes, isAdvance),
      );
      backlog.onMarked(this.sizeBytes);
    }
    server.aofPosition += buffer.length - lengthBefore;
    this.lastMarkMs = server.steadyNowMs;
  }

  private seal(): void {
    const lengthBefore = this.buffer.length;
    this.buffer.seal();
    this.server.aofPosition += this.buffer.length - lengthBefore;
  }

  private writeFailed(error: unknown): void {
    const { server, policy } = this;
    const text = systemErrorText(error);
    this.isTorn = true;
    this.directory.rescuedFiles.releaseAfter(error);
    if (policy === 'always') {
      server.log.warning(
        `Can't recover from AOF write error when the AOF fsync policy is 'always': ${text}. Exiting...`,
      );
      server.exitAtDiskError();
      return;
    }
    const nowMs = server.platform.clock.monotonicMs();
    if (nowMs - this.lastWarningMs >= WARNING_INTERVAL_MS) {
      this.lastWarningMs = nowMs;
      server.log.warning(`Error writing to the AOF file: ${text}`);
    }
    this.writeProblem = text;
    this.owner.onProblem(text);
    this.repair();
  }

  /** Truncates what a failed write may have left. The write is retried only after that. */
  private repair(): void {
    if (this.isRepairing) return;
    this.isRepairing = true;
    this.file.handle.truncate(this.file.sizeBytes, (error) => {
      this.isRepairing = false;
      if (error === null) this.isTorn = false;
      else if (!this.hasFailedToRepair)
        this.server.log.warning(
          `Could not remove short write from the append-only file: ${systemErrorText(error)}`,
        );
      this.hasFailedToRepair = error !== null;
    });
  }

  private get isSyncIntervalOver(): boolean {
    return Math.abs(this.server.nowMs - this.lastSyncMs) >= SYNC_INTERVAL_MS;
  }

  private syncIfDue(): void {
    const { policy } = this;
    if (this.syncsRunning > 0 || this.syncError !== null) return;
    const isDue = policy === 'always' || (policy === 'everysec' && this.isSyncIntervalOver);
    if (this.isSyncAwaited || (isDue && !this.owner.maySkipSync())) this.startSync(() => undefined);
  }

  /** Syncs what only the journal has made durable, so that its space can be reused. */
  private checkpoint(): void {
    if (this.isCheckpointing || this.isClosed || this.syncError !== null || this.journal.isCovered) return;
    this.isCheckpointing = true;
    this.syncFiles([...this.earlierFiles, this.file], () => (this.isCheckpointing = false));
  }

  private startSync(
    done: (error: Error | null) => void,
    files: readonly OpenIncrement[] = [...this.earlierFiles, this.file],
  ): void {
    this.syncsRunning++;
    this.syncFiles(files, (error) => {
      this.syncsRunning--;
      this.server.fsyncStall.recordProgress();
      done(error);
      this.continueAfterSync();
    });
  }

  private continueAfterSync(): void {
    if (this.isClosed) return;
    if (this.buffer.length > 0) this.flush();
    else if (!this.isSynced && this.isSyncAwaited) this.syncIfDue();
  }

  private syncFiles(files: readonly OpenIncrement[], done: (error: Error | null) => void): void {
    const { server, journal, written, writtenOffset, writtenMark } = this;
    this.lastSyncMs = server.platform.clock.nowMs();
    journal.beginCheckpoint();
    this.syncInOrder(files, (error) => {
      if (error === null) {
        journal.endCheckpoint(written);
        this.becameDurable(written, writtenOffset, writtenMark);
      }
      done(error);
    });
  }

  /** Makes the files durable one after the other, so that a power failure leaves no gap between them. */
  private syncInOrder(files: readonly OpenIncrement[], done: (error: Error | null) => void): void {
    const { earlierFiles } = this;
    const next = files.findIndex((file) => file === this.file || earlierFiles.includes(file));
    if (next === -1 || this.syncError !== null) return done(this.syncError);
    const file = files[next];
    const { sizeBytes } = file;
    file.handle.sync((error) => {
      if (this.syncError !== null) return done(this.syncError);
      if (error !== null) return this.syncFailed(file, error, done);
      file.syncedBytes = sizeBytes;
      const index = earlierFiles.indexOf(file);
      // An fsync from before the switch has not covered the whole file.
      if (index !== -1 && sizeBytes === file.sizeBytes) {
        earlierFiles.splice(index, 1);
        file.handle.close(() => undefined);
      }
      this.syncInOrder(files.slice(next + 1), done);
    });
  }

  private becameDurable(position: number, offset: number, mark: StreamPosition | null): void {
    if (position >= this.durable) this.syncedMark = mark;
    this.durable = Math.max(this.durable, position);
    this.durableOffset = Math.max(this.durableOffset, offset);
    this.server.heldReplies.advance(position);
    this.owner.onDurable();
  }

  private syncFailed(file: OpenIncrement, error: Error, done: (error: Error) => void): void {
    const { server } = this;
    const text = systemErrorText(error);
    this.syncError = error;
    this.owner.onProblem(text);
    this.directory.failedSyncs.record(file.sequence, file.syncedBytes, () => {
      if (this.policy === 'always' || server.heldReplies.awaitsAof) {
        // The waiting replies are never sent, because it is unknown which of these writes are on disk.
        server.log.warning(
          `Can't persist AOF for fsync error when the AOF fsync policy is 'always': ${text}. Exiting...`,
        );
        return server.exitAtDiskError();
      }
      server.log.warning(`Fail to fsync the AOF file: ${text}`);
      this.owner.onSyncFailed(text);
      done(error);
    });
  }

  private report(): void {
    const { persistenceStatus: status } = this.server;
    status.aofBufferedBytes = this.isClosed ? 0 : this.buffer.length;
    status.aofPendingSyncs = this.isClosed ? 0 : this.syncsRunning;
  }
}
