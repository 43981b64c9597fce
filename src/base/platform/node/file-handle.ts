/**
 * An open file. Node runs file operations on a thread pool in any order. This class starts each operation when the
 * previous one has finished, so that appends, syncs and truncations of a file stay in order.
 */
import { close, fdatasync, ftruncate, read, truncate, write, writeSync, writev, writevSync } from 'node:fs';
import type { FileHandle, OpenMode } from '../platform.js';
import { turnEnds } from './end-of-turn.js';
import { mayGather, unwrittenOf } from './writev-limits.js';

type Done = (error: NodeJS.ErrnoException | null) => void;

/** Cached, because the exports of `node:fs` are a dictionary, which a bundle would search at each call. */
const writeNow = writeSync;

const NOTHING = Buffer.alloc(0);
/** Node.js refuses to write 2 GiB or more in one call. */
const MAX_BYTES_PER_CALL = 1024 * 1024 * 1024;
/** The errors for a descriptor that lacks the right to change existing bytes. */
const NO_WRITE_ACCESS = ['EPERM', 'EACCES', 'EBADF'];

/** The maximum number of buffers in one system call. */
const MAX_GATHERED_BUFFERS = 256;

interface Write {
  readonly bytes: Buffer;
  readonly callback: Done;
}

export class NodeFileHandle implements FileHandle {
  private readonly waiting: (() => void)[] = [];
  private busy = false;
  /** The writes of the last waiting operation, which further ones may join. */
  private gathered: Write[] | null = null;
  /** While {@link syncConcurrently} runs: the operation that waits for it, if there is one. */
  private concurrentSync: { next: (() => void) | null } | null = null;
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
    // Writes are gathered, because each operation takes a turn of the event loop, so single writes would never catch up with an owner that
    // writes in each turn.
    if (this.gathered !== null && this.gathered.length < MAX_GATHERED_BUFFERS)
      return void this.gathered.push({ bytes, callback });
    const writes = [{ bytes, callback }];
    const waits = this.busy;
    this.enqueue(() => {
      if (this.gathered === writes) this.gathered = null;
      this.writeAll(writes, 0, 0);
    });
    if (waits) this.gathered = writes;
  }

  writeSync(bytes: Buffer, length = bytes.length): void {
    for (let written = 0; written < length;) {
      const position = this.appends ? null : this.position;
      const count = Math.min(length - written, MAX_BYTES_PER_CALL);
      const byteCount = writeNow(this.descriptor, bytes, written, count, position);
      written += byteCount;
      this.position += byteCount;
    }
  }

  writevSync(buffers: readonly Buffer[]): void {
    const position = this.appends ? undefined : this.position;
    const written = mayGather(buffers) ? writevSync(this.descriptor, buffers, position) : 0;
    this.position += written;
    for (const bytes of unwrittenOf(buffers, written)) this.writeSync(bytes);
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

  seek(position: number): void {
    this.position = position;
  }

  sync(callback: Done): void {
    this.enqueueAfterSync(() =>
      fdatasync(this.descriptor, (error) => {
        // Replies are waiting for this sync, so the turn may end right after its callback, as after a short read.
        turnEnds.beginRead(0);
        try {
          this.finish(() => callback(error));
        } catch (thrown) {
          turnEnds.endLate();
          throw thrown;
        }
        turnEnds.endRead();
      }),
    );
  }

  syncConcurrently(callback: Done): void {
    this.enqueueAfterSync(() => {
      const concurrentSync: typeof this.concurrentSync = (this.concurrentSync = { next: null });
      fdatasync(this.descriptor, (error) => {
        this.concurrentSync = null;
        concurrentSync.next?.();
        callback(error);
      });
      this.finish(() => undefined);
    });
  }

  truncate(sizeBytes: number, callback: Done): void {
    this.enqueueAfterSync(() =>
      this.truncateNow(sizeBytes, (error) => {
        if (error === null) this.position = Math.min(this.position, sizeBytes);
        this.finish(() => callback(error));
      }),
    );
  }

  close(callback: Done): void {
    this.enqueueAfterSync(() =>
      close(this.descriptor, (error) => this.finish(() => callback(error ?? null))),
    );
  }

  /** Windows refuses to truncate through a descriptor for appending. The file is then opened once more, by its path. */
  private truncateNow(sizeBytes: number, done: Done): void {
    ftruncate(this.descriptor, sizeBytes, (error) => {
      if (this.appends && NO_WRITE_ACCESS.includes(error?.code ?? '')) truncate(this.path, sizeBytes, done);
      else done(error);
    });
  }

  /** Writes the rest again if the kernel accepts only a part, for example near the end of the disk. */
  private writeAll(writes: readonly Write[], first: number, writtenBytes: number): void {
    const buffers = [writes[first].bytes.subarray(writtenBytes, writtenBytes + MAX_BYTES_PER_CALL)];
    for (let i = first + 1, sizeBytes = buffers[0].length; i < writes.length; i++) {
      sizeBytes += writes[i].bytes.length;
      if (sizeBytes >= MAX_BYTES_PER_CALL) break;
      buffers.push(writes[i].bytes);
    }
    const done = (error: NodeJS.ErrnoException | null, byteCount: number): void => {
      let next = first;
      if (error === null) {
        this.position += byteCount;
        let left = writtenBytes + byteCount;
        for (; next < writes.length && left >= writes[next].bytes.length; next++)
          left -= writes[next].bytes.length;
        if (next < writes.length) return this.writeAll(writes, next, left);
      }
      this.finish(() => writes.forEach(({ callback }, index) => callback(index < next ? null : error)));
    };
    const position = this.appends ? null : this.position;
    if (buffers.length === 1) write(this.descriptor, buffers[0], 0, buffers[0].length, position, done);
    else writev(this.descriptor, buffers, position, done);
  }

  private enqueueAfterSync(operation: () => void): void {
    this.enqueue(() => {
      if (this.concurrentSync === null) operation();
      else this.concurrentSync.next = operation;
    });
  }

  private enqueue(operation: () => void): void {
    this.gathered = null;
    if (this.busy) {
      this.waiting.push(operation);
    } else {
      this.busy = true;
      operation();
    }
  }

  /** Starts the next operation before it calls the owner back, because the callback may take long. */
  private finish(notifyOwner: () => void): void {
    const next = this.waiting.shift();
    if (next === undefined) this.busy = false;
    else next();
    notifyOwner();
  }
}
