/**
 * An open file. Node runs file operations on a thread pool in any order. This class starts each operation when the
 * previous one has finished, so that appends, syncs and truncations of a file stay in order.
 */
import { close, fsync, ftruncate, read, truncate, write, writeSync } from 'node:fs';
import type { FileHandle, OpenMode } from '../platform.js';

type Done = (error: NodeJS.ErrnoException | null) => void;

const NOTHING = Buffer.alloc(0);
/** Node.js refuses to write 2 GiB or more in one call. */
const MOST_BYTES_PER_CALL = 1024 * 1024 * 1024;
/** The errors for a descriptor that lacks the right to change existing bytes. */
const NO_WRITE_ACCESS = ['EPERM', 'EACCES', 'EBADF'];

export class NodeFileHandle implements FileHandle {
  private readonly waiting: (() => void)[] = [];
  private busy = false;
  private position = 0;
  /** With O_APPEND the kernel chooses the position. */
  private readonly appends: boolean;

  constructor(
    private readonly descriptor: number,
    mode: OpenMode,
    private readonly path: string,
  ) {
    this.appends = mode === 'append';
  }

  write(bytes: Buffer, callback: Done): void {
    this.enqueue(() => this.writeFrom(bytes, 0, callback));
  }

  writeSync(bytes: Buffer): void {
    for (let written = 0; written < bytes.length;) {
      const position = this.appends ? null : this.position;
      const count = Math.min(bytes.length - written, MOST_BYTES_PER_CALL);
      const byteCount = writeSync(this.descriptor, bytes, written, count, position);
      written += byteCount;
      this.position += byteCount;
    }
  }

  read(
    maxBytes: number,
    callback: (error: NodeJS.ErrnoException | null, bytes: Buffer) => void,
    room?: Buffer,
  ): void {
    this.enqueue(() => {
      const buffer = room ?? Buffer.allocUnsafeSlow(maxBytes);
      read(this.descriptor, buffer, 0, maxBytes, this.position, (error, byteCount) => {
        if (error === null) this.position += byteCount;
        this.finish(() => callback(error, error === null ? buffer.subarray(0, byteCount) : NOTHING));
      });
    });
  }

  sync(callback: Done): void {
    this.enqueue(() => fsync(this.descriptor, (error) => this.finish(() => callback(error))));
  }

  truncate(sizeBytes: number, callback: Done): void {
    this.enqueue(() =>
      this.truncateNow(sizeBytes, (error) => {
        if (error === null) this.position = Math.min(this.position, sizeBytes);
        this.finish(() => callback(error));
      }),
    );
  }

  close(callback: Done): void {
    this.enqueue(() => close(this.descriptor, (error) => this.finish(() => callback(error ?? null))));
  }

  /** Windows refuses to truncate through a descriptor for appending. The file is then opened once more, by its path. */
  private truncateNow(sizeBytes: number, done: Done): void {
    ftruncate(this.descriptor, sizeBytes, (error) => {
      if (this.appends && NO_WRITE_ACCESS.includes(error?.code ?? '')) truncate(this.path, sizeBytes, done);
      else done(error);
    });
  }

  /** Writes the rest again if the kernel accepts only a part, for example near the end of the disk. */
  private writeFrom(bytes: Buffer, start: number, callback: Done): void {
    const position = this.appends ? null : this.position;
    const count = Math.min(bytes.length - start, MOST_BYTES_PER_CALL);
    write(this.descriptor, bytes, start, count, position, (error, byteCount) => {
      if (error === null) {
        this.position += byteCount;
        if (start + byteCount < bytes.length) {
          this.writeFrom(bytes, start + byteCount, callback);
          return;
        }
      }
      this.finish(() => callback(error));
    });
  }

  private enqueue(operation: () => void): void {
    if (this.busy) {
      this.waiting.push(operation);
    } else {
      this.busy = true;
      operation();
    }
  }

  /** Starts the next operation before it calls the owner back, because the callback may take long. */
  private finish(tellOwner: () => void): void {
    const next = this.waiting.shift();
    if (next === undefined) this.busy = false;
    else next();
    tellOwner();
  }
}
