/**
 * Buffers the bytes of the stream that a replica cannot apply yet: those that arrive while it receives and loads a snapshot, and while it
 * catches up afterwards. A few megabytes stay in memory. The others wait in temporary files, which are never synced, because a restart
 * drops them. The files are written synchronously, as the AOF is: in the background only one write would complete in each turn of the event
 * loop, which is too few during a load.
 */
import type { TemporaryFile } from '../../engine/persistence/temporary-files.js';
import { knobsOf, type Knobs } from '../../base/platform/tuning-constants.js';
import type { FileHandle, Platform, Timer } from '../../base/platform/platform.js';

const BUSY_WAIT_MS = 10;

export interface SpoolDisk {
  readonly platform: Pick<Platform, 'disk' | 'timers' | 'knobs'>;
  readonly createFile: () => TemporaryFile;
}

export interface SpoolListener {
  /** {@link StreamSpool.isBehind} has changed. */
  onBackpressure(): void;
  /** The spool has lost its bytes, and ignores further ones. */
  onFailed(error: unknown): void;
}

export interface SpoolReader {
  /** Whether the reader is busy, and would only keep further bytes in memory. */
  isBusy(): boolean;
  /** The buffer is valid only during the call. */
  onBytes(bytes: Buffer): void;
  /** All bytes have been delivered, and the spool is closed. */
  onEmpty(): void;
}

class SpoolFile {
  sizeBytes = 0;
  /** The file gets no more bytes, and its handle for writing is closed. */
  isSealed = false;
  readHandle: FileHandle | null = null;

  constructor(readonly temporary: TemporaryFile) {}

  seal(): void {
    if (!this.isSealed) this.temporary.handle.close(() => undefined);
    this.isSealed = true;
  }

  discard(): void {
    this.temporary.remove();
    this.seal();
    this.readHandle?.close(() => undefined);
  }
}

export class StreamSpool {
  /** The owner should stop reading from the master. */
  isBehind = false;
  /** The spooled pieces, the oldest first. The newest bytes are in {@link filling}. */
  private readonly pieces: (Buffer | SpoolFile)[] = [];
  private filling: Buffer | null = null;
  private filledBytes = 0;
  private sizeBytes = 0;
  private maxBytes = Infinity;
  private keptBytes = 0;
  private timer: Timer | null = null;
  private busyReader: SpoolReader | null = null;
  private isClosed = false;
  private readonly knobs: Knobs;

  constructor(
    private readonly disk: SpoolDisk,
    private readonly listener: SpoolListener,
  ) {
    this.knobs = knobsOf(disk.platform);
  }

  /** The chunk may be reused when this method returns. */
  push(chunk: Buffer): void {
    for (let at = 0; at < chunk.length && !this.isClosed;) {
      const block = (this.filling ??= Buffer.allocUnsafeSlow(this.knobs.spoolBlockBytes));
      const copied = chunk.copy(block, this.filledBytes, at);
      at += copied;
      this.filledBytes += copied;
      this.sizeBytes += copied;
      if (this.filledBytes === this.knobs.spoolBlockBytes) this.store(block);
    }
    this.updateBackpressure();
  }

  /** Delivers all bytes to the reader, also those that are pushed meanwhile. Starts immediately. */
  drain(reader: SpoolReader): void {
    if (this.isClosed) return reader.onEmpty();
    this.maxBytes = 2 * this.sizeBytes + this.knobs.spoolGrowthBytes;
    this.readOn(reader);
  }

  /** The reader may no longer be busy. */
  wake(): void {
    const reader = this.busyReader;
    this.busyReader = null;
    this.timer?.cancel();
    if (reader !== null) this.readOn(reader);
  }

  /** Drops all bytes. Nothing is called back afterwards. */
  close(): void {
    this.isClosed = true;
    this.isBehind = false;
    this.timer?.cancel();
    for (const piece of this.pieces.splice(0)) if (piece instanceof SpoolFile) piece.discard();
  }

  private store(block: Buffer): void {
    this.filledBytes = 0;
    const last = this.pieces.at(-1);
    let file = last instanceof SpoolFile && !last.isSealed ? last : null;
    if (file === null && this.keptBytes < this.knobs.spoolMemoryBytes) {
      this.keptBytes += this.knobs.spoolBlockBytes;
      this.pieces.push(block);
      this.filling = null;
      return;
    }
    try {
      if (file === null) this.pieces.push((file = new SpoolFile(this.disk.createFile())));
      file.temporary.handle.writeSync(block);
    } catch (error) {
      return this.fail(error);
    }
    file.sizeBytes += this.knobs.spoolBlockBytes;
    if (file.sizeBytes >= this.knobs.spoolFileBytes) file.seal();
  }

  private readOn(reader: SpoolReader): void {
    if (this.isClosed) return;
    const { timers } = this.disk.platform;
    const piece = this.pieces.at(0);
    if (piece === undefined) return this.finish(reader);
    if (reader.isBusy()) {
      this.busyReader = reader;
      this.timer = timers.after(BUSY_WAIT_MS, () => this.wake());
    } else if (piece instanceof SpoolFile) {
      this.readFile(piece, reader);
    } else {
      this.pieces.shift();
      this.keptBytes -= this.knobs.spoolBlockBytes;
      this.deliver(piece, reader);
      timers.endOfTurn(() => this.readOn(reader));
    }
  }

  private readFile(file: SpoolFile, reader: SpoolReader): void {
    file.seal();
    try {
      file.readHandle ??= this.disk.platform.disk.openSync(file.temporary.path, 'read');
    } catch (error) {
      return this.fail(error);
    }
    file.readHandle.read(Math.min(this.knobs.spoolBlockBytes, file.sizeBytes), (error, bytes) => {
      if (this.isClosed) return;
      if (error !== null || bytes.length === 0) return this.fail(error ?? new Error('premature EOF'));
      file.sizeBytes -= bytes.length;
      if (file.sizeBytes === 0) {
        this.pieces.shift();
        file.discard();
        this.disk.platform.timers.endOfTurn(() => this.readOn(reader));
      } else {
        // The next block is read while this one is applied.
        this.readOn(reader);
      }
      this.deliver(bytes, reader);
    });
  }

  private deliver(bytes: Buffer, reader: SpoolReader): void {
    this.sizeBytes -= bytes.length;
    reader.onBytes(bytes);
    this.updateBackpressure();
  }

  private finish(reader: SpoolReader): void {
    if (this.filling !== null) reader.onBytes(this.filling.subarray(0, this.filledBytes));
    // One of these commands may have closed the link.
    if (this.isClosed) return;
    this.close();
    reader.onEmpty();
  }

  private updateBackpressure(): void {
    const isBehind = this.sizeBytes > this.maxBytes;
    if (isBehind === this.isBehind || this.isClosed) return;
    this.isBehind = isBehind;
    this.listener.onBackpressure();
  }

  private fail(error: unknown): void {
    if (this.isClosed) return;
    this.close();
    this.listener.onFailed(error);
  }
}
