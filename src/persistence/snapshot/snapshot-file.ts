/**
 * Writes a snapshot to a temporary file, makes it durable, and renames it over the old file. The old file stays
 * untouched until the rename. After a failure the temporary file is removed.
 */

import { dirname } from 'node:path';
import { isError } from '../../platform/is-error.js';
import type { Disk, FileHandle } from '../../platform/platform.js';
import type { SnapshotFrame } from './snapshot-frame.js';
import type { SnapshotReceiver, SnapshotWalk } from './snapshot-walk.js';

/** With `rdb-save-incremental-fsync` the file is synced after this many bytes, so that the last fsync is short. */
const SYNC_INTERVAL_BYTES = 32 * 1024 * 1024;

/**
 * The header, the checksum and the trailer that make a file of a snapshot's bytes. {@link SnapshotFrame} makes an RDB
 * file.
 */
export type FileFrame = Pick<SnapshotFrame, 'header' | 'body' | 'trailer'>;

/** The object that gets the bytes back when they are in the file. */
export interface BytesOwner {
  recycle(bytes: Buffer): void;
}

export interface SnapshotPaths {
  /** In the same file system as `final`. */
  readonly temporary: string;
  readonly final: string;
}

export interface SnapshotFileOwner {
  /** True when the disk is behind: the owner then sends no more bytes until it is called with false. */
  onBackpressure(isBehind: boolean): void;
  /** The new file is in its place, or (with an error) the old one stays. Called once, unless the walk was aborted. */
  onDone(error: Error | null): void;
}

/** The owner pauses when more bytes than this wait for the disk. */
const HIGH_WATER_BYTES = 16 * 1024 * 1024;
const LOW_WATER_BYTES = 4 * 1024 * 1024;

export class SnapshotFile implements SnapshotReceiver {
  private pendingBytes = 0;
  private isBehind = false;
  private handle: FileHandle | null = null;
  private readonly beforeOpen: { readonly bytes: Buffer; readonly from: BytesOwner | null }[] = [];
  private unsyncedBytes = 0;
  private state: 'writing' | 'finished' | 'published' | 'failed' | 'aborted' = 'writing';

  constructor(
    private readonly disk: Disk,
    private readonly paths: SnapshotPaths,
    private readonly frame: FileFrame,
    private readonly incrementalSync: boolean,
    private readonly owner: SnapshotFileOwner,
  ) {
    this.write(frame.header(), null);
    disk.open(paths.temporary, 'write', (error, handle) => this.opened(error, handle));
  }

  onBytes(bytes: Buffer, from: BytesOwner): void {
    this.frame.body(bytes);
    this.write(bytes, from);
  }

  onComplete(): void {
    this.write(this.frame.trailer(), null);
    this.state = 'finished';
    if (this.handle !== null) this.publish(this.handle);
  }

  /** Removes the temporary file. Possible until the new file is in its place, also after the last bytes. */
  onAborted(): void {
    if (this.state === 'writing' || this.state === 'finished') this.discard('aborted');
  }

  private opened(error: Error | null, handle: FileHandle | null): void {
    if (handle === null) {
      this.fail(error ?? new Error('the file could not be opened'));
      return;
    }
    this.handle = handle;
    if (this.state !== 'writing' && this.state !== 'finished') {
      this.removeTemporary(handle);
      return;
    }
    for (const { bytes, from } of this.beforeOpen) this.writeTo(handle, bytes, from);
    this.beforeOpen.length = 0;
    if (this.state === 'finished') this.publish(handle);
  }

  /** @param from gets the bytes back when they are written */
  private write(bytes: Buffer, from: BytesOwner | null): void {
    if (this.state !== 'writing') return;
    this.pendingBytes += bytes.length;
    if (!this.isBehind && this.pendingBytes > HIGH_WATER_BYTES) this.setBehind(true);
    if (this.handle === null) this.beforeOpen.push({ bytes, from });
    else this.writeTo(this.handle, bytes, from);
  }

  private writeTo(handle: FileHandle, bytes: Buffer, from: BytesOwner | null): void {
    handle.write(bytes, (error) => {
      if (error !== null) {
        this.fail(error);
        return;
      }
      this.pendingBytes -= bytes.length;
      from?.recycle(bytes);
      if (this.isBehind && this.pendingBytes < LOW_WATER_BYTES) this.setBehind(false);
    });
    this.unsyncedBytes += bytes.length;
    if (!this.incrementalSync || this.unsyncedBytes < SYNC_INTERVAL_BYTES) return;
    this.unsyncedBytes = 0;
    handle.sync((error) => {
      if (error !== null) this.fail(error);
    });
  }

  private setBehind(isBehind: boolean): void {
    this.isBehind = isBehind;
    if (this.state === 'writing') this.owner.onBackpressure(isBehind);
  }

  /** Syncs the file, renames it, and syncs the directory. Up to the rename the save can still be aborted. */
  private publish(handle: FileHandle): void {
    const { disk, paths } = this;
    handle.sync((error) => {
      if (this.state !== 'finished') return;
      if (error !== null) return this.fail(error);
      // The old file is held open during the rename. The system frees its content when it is closed, which can take
      // long and happens in the background.
      disk.open(paths.final, 'read', (_error, replaced) => {
        const failure = this.state === 'finished' ? this.rename() : null;
        replaced?.close(() => undefined);
        if (failure !== null) return this.fail(failure);
        if (this.state !== 'published') return;
        disk.syncDirectory(dirname(paths.final), (error) => {
          handle.close(() => this.owner.onDone(error));
        });
      });
    });
  }

  /** Renames synchronously, so that it is always known whether the old or the new file is in place. */
  private rename(): Error | null {
    try {
      this.disk.renameSync(this.paths.temporary, this.paths.final);
      this.state = 'published';
      return null;
    } catch (error) {
      return isError(error) ? error : new Error(String(error));
    }
  }

  private fail(error: Error): void {
    if (this.state !== 'writing' && this.state !== 'finished') return;
    this.discard('failed');
    this.owner.onDone(error);
  }

  private discard(state: 'failed' | 'aborted'): void {
    this.state = state;
    this.beforeOpen.length = 0;
    if (this.handle !== null) this.removeTemporary(this.handle);
  }

  private removeTemporary(handle: FileHandle): void {
    handle.close(() => this.disk.unlink(this.paths.temporary, () => undefined));
  }
}

/** The synchronous form for SAVE, which blocks the server. The caller checks {@link error} after each slice. */
export class SynchronousSnapshotFile implements SnapshotReceiver {
  error: Error | null = null;

  constructor(
    private readonly disk: Disk,
    private readonly paths: SnapshotPaths,
    private readonly frame: SnapshotFrame,
  ) {
    this.attempt(() => disk.writeFileSync(paths.temporary, frame.header()));
  }

  onBytes(bytes: Buffer, walk: SnapshotWalk): void {
    this.frame.body(bytes);
    this.attempt(() => this.disk.appendFileSync(this.paths.temporary, bytes));
    walk.recycle(bytes);
  }

  onComplete(): void {
    this.attempt(() => {
      this.disk.appendFileSync(this.paths.temporary, this.frame.trailer());
      this.disk.publishFileSync(this.paths.temporary, this.paths.final);
    });
  }

  onAborted(): void {
    this.removeTemporary();
  }

  private attempt(work: () => void): void {
    if (this.error !== null) return;
    try {
      work();
    } catch (error) {
      this.error = isError(error) ? error : new Error(String(error));
      this.removeTemporary();
    }
  }

  private removeTemporary(): void {
    try {
      this.disk.unlinkSync(this.paths.temporary);
    } catch {
      // The file may not exist. The earlier error is the one to report.
    }
  }
}
