/**
 * Two ways to send a snapshot to one replica: piece by piece while the snapshot is being taken, or from the RDB file. The
 * next piece is written after the kernel has accepted the previous one, so that progress is visible and few bytes are
 * buffered.
 */
import type { FileHandle, Platform } from '../../base/platform/platform.js';
import type { ReplicaSession, SnapshotSender } from './replica-session.js';

/** Sends a snapshot while it is being taken. */
export class StreamedSnapshotSender implements SnapshotSender {
  /** The pieces to send, and between them the callbacks for the bytes before each. */
  private readonly queue: (Buffer | (() => void))[] = [];
  private queued = 0;
  /** When the kernel last accepted bytes, or when bytes became pending. */
  private progressMs: number;

  constructor(
    private readonly session: ReplicaSession,
    private readonly onProgress: () => void,
  ) {
    this.progressMs = session.client.server.steadyNowMs;
  }

  get queuedBytes(): number {
    return this.queued;
  }

  stalledMs(nowMs: number): number {
    return this.queue.length === 0 && this.session.connection.bufferedBytes === 0
      ? 0
      : nowMs - this.progressMs;
  }

  /** @param onSent called when the kernel has accepted these bytes */
  send(bytes: Buffer, onSent?: () => void): void {
    if (this.stalledMs(0) === 0) this.progressMs = this.now();
    const { snapshotPieceBytes } = this.session.client.server.knobs;
    for (let at = 0; at < bytes.length; at += snapshotPieceBytes) {
      this.queue.push(bytes.subarray(at, at + snapshotPieceBytes));
    }
    if (onSent !== undefined) this.queue.push(onSent);
    this.queued += bytes.length;
    this.pump();
  }

  pump(): void {
    const { connection } = this.session;
    while (connection.bufferedBytes === 0) {
      const piece = this.queue.shift();
      if (piece === undefined) return;
      if (typeof piece === 'function') {
        piece();
        continue;
      }
      this.queued -= piece.length;
      this.progressMs = this.now();
      this.session.send(piece);
      this.onProgress();
    }
  }

  abandon(): void {
    this.queue.length = 0;
    this.onProgress();
  }

  private now(): number {
    return this.session.client.server.steadyClock.nowMs();
  }
}

/** Sends the RDB file after a header with its length. */
export class SnapshotFileSender implements SnapshotSender {
  private file: FileHandle | null = null;
  private remaining = 0;
  private reading = false;
  private over = false;

  /** @param done called with null when the kernel has accepted the whole file, or with an error */
  constructor(
    private readonly session: ReplicaSession,
    platform: Platform,
    path: string,
    private readonly done: (error: Error | null) => void,
  ) {
    let problem: Error | null = null;
    try {
      // The file is opened immediately, because the next command may replace it by a later snapshot.
      this.remaining = platform.disk.statusSync(path)?.sizeBytes ?? 0;
      this.file = platform.disk.openSync(path, 'read');
      session.send(Buffer.from(`$${this.remaining}\r\n`, 'latin1'));
    } catch (error) {
      problem = error as Error;
    }
    platform.timers.endOfTurn(() => {
      if (problem === null) this.pump();
      else if (!this.over) this.finish(problem);
    });
  }

  pump(): void {
    const { file } = this;
    if (file === null || this.reading || this.over || this.session.connection.bufferedBytes > 0) return;
    if (this.remaining === 0) {
      this.finish(null);
      return;
    }
    this.reading = true;
    const { snapshotPieceBytes } = this.session.client.server.knobs;
    file.read(Math.min(snapshotPieceBytes, this.remaining), (error, bytes) => {
      this.reading = false;
      if (this.over) return;
      if (error !== null || bytes.length === 0) {
        this.finish(error ?? new Error('premature EOF'));
        return;
      }
      this.remaining -= bytes.length;
      this.session.send(bytes);
      this.pump();
    });
  }

  stalledMs(): number {
    // A slow replica delays no snapshot here, because the file is complete.
    return 0;
  }

  abandon(): void {
    if (!this.over) this.close();
  }

  private finish(error: Error | null): void {
    this.close();
    this.done(error);
  }

  private close(): void {
    this.over = true;
    this.file?.close(() => undefined);
    this.file = null;
  }
}
