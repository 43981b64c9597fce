/** An open file of a virtual process. Operations are applied in order. */
import type { FileHandle, OpenMode } from '../../platform.js';
import { systemError } from '../system-error.js';
import type { DiskOperation } from './disk-faults.js';
import type { FileSystem, VirtualFile } from './file-system.js';

type Done = (error: NodeJS.ErrnoException | null) => void;

const NOTHING = Buffer.alloc(0);

/** Applies the operations of one process with the disk's latency. */
export interface OperationRunner {
  perform<T>(
    operation: DiskOperation,
    effect: () => T,
    callback: (error: NodeJS.ErrnoException | null, result: T | null) => void,
    path?: string,
  ): void;
  block<T>(operation: DiskOperation, effect: () => T): T;
}

export class VirtualFileHandle implements FileHandle {
  private readonly waiting: (() => void)[] = [];
  private busy = false;
  private position = 0;
  private closed = false;

  constructor(
    private readonly disk: OperationRunner,
    private readonly system: FileSystem,
    private readonly path: string,
    private readonly file: VirtualFile,
    private readonly mode: OpenMode,
    private readonly onClosed: () => void,
  ) {}

  write(bytes: Buffer, callback: Done): void {
    this.enqueue('write', () => this.writeNow(bytes), callback);
  }

  writeSync(bytes: Buffer, length?: number): void {
    this.disk.block('write', () => this.writeNow(bytes.subarray(0, length)));
  }

  read(maxBytes: number, callback: (error: NodeJS.ErrnoException | null, bytes: Buffer) => void): void {
    this.enqueue(
      'read',
      () => this.readNow(maxBytes),
      (error, bytes) => callback(error, bytes ?? NOTHING),
    );
  }

  seek(position: number): void {
    this.position = position;
  }

  sync(callback: Done): void {
    this.enqueue(
      'sync',
      (startSizeBytes) => this.system.sync(this.path, this.file, startSizeBytes),
      callback,
    );
  }

  truncate(sizeBytes: number, callback: Done): void {
    this.enqueue('write', () => this.truncateNow(sizeBytes), callback);
  }

  close(callback: Done): void {
    this.enqueue('open', () => this.closeNow(), callback);
  }

  private closeNow(): void {
    this.closed = true;
    this.onClosed();
  }

  private writeNow(bytes: Buffer): void {
    if (this.mode === 'read') throw systemError('EBADF', 'write', this.path);
    this.system.write(this.path, this.file, this.mode === 'append' ? 'end' : this.position, bytes);
    this.position += bytes.length;
  }

  private readNow(maxBytes: number): Buffer {
    if (this.mode !== 'read') throw systemError('EBADF', 'read', this.path);
    const bytes = this.system.read(this.path, this.file, this.position, maxBytes);
    this.position += bytes.length;
    return bytes;
  }

  private truncateNow(sizeBytes: number): void {
    if (this.mode === 'read') throw systemError('EINVAL', 'ftruncate', this.path);
    this.system.truncate(this.path, this.file, sizeBytes);
    this.position = Math.min(this.position, sizeBytes);
  }

  private enqueue<T>(
    operation: DiskOperation,
    effect: (startSizeBytes: number) => T,
    callback: (error: NodeJS.ErrnoException | null, result: T | null) => void,
  ): void {
    const start = (): void => {
      const { sizeBytes } = this.file.content;
      this.disk.perform(
        operation,
        () => {
          try {
            if (this.closed) throw systemError('EBADF', operation, this.path);
            return effect(sizeBytes);
          } finally {
            this.startNext();
          }
        },
        callback,
        this.path,
      );
    };
    if (this.busy) {
      this.waiting.push(start);
    } else {
      this.busy = true;
      start();
    }
  }

  /** Starts the next operation when this one has been applied, even if the process cannot get the callback. */
  private startNext(): void {
    const next = this.waiting.shift();
    if (next === undefined) this.busy = false;
    else next();
  }
}
