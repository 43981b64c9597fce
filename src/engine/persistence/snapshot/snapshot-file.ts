/**
 * Writes a snapshot to a temporary file, makes it durable, and renames it over the old file. The old file stays
 * untouched until the rename. After a failure the temporary file is removed.
 */

import { dirname } from 'node:path';
import { isError } from '../../../base/platform/is-error.js';
import type { FileHandle, Platform } from '../../../base/platform/platform.js';
import type { TemporaryFile } from '../temporary-files.js';
import type { SnapshotFrame } from './snapshot-frame.js';
import type { SnapshotReceiver, SnapshotWalk } from './snapshot-walk.js';

/** With `rdb-save-incremental-fsync` the file is synced after this many bytes, so that the last fsync is short. */
export const SYNC_INTERVAL_BYTES = 8 * 1024 * 1024;

export function syncWhileWriting(handle: FileHandle, callback: (error: Error | null) => void): void {
  if (handle.syncConcurrently === undefined) handle.sync(callback);
  else handle.syncConcurrently(callback);
}

/** Adds the header, the checksum and the trailer to a snapshot's bytes. {@link SnapshotFrame} makes an RDB file. */
export type FileFrame = Pick<SnapshotFrame, 'header' | 'body' | 'trailer'>;

/** Gets its buffers back when they have been written to the file. */
export interface BytesOwner {
  recycle(bytes: Buffer): void;
}

export interface SnapshotTarget {
  /** Creates a file in the same file system as `path`. @throws the system's error */
  readonly createTemporary: () => TemporaryFile;
  readonly path: string;
}

export interface SnapshotFileOwner {
  /** True when the disk is behind: the owner then sends no more bytes until it is called with false. */
  onBackpressure(isBehind: boolean): void;
  /** The new file is in its place, or (with an error) the old one stays. Called once, unless the walk was aborted. */
  onDone(error: Error | null): void;
}

/** The owner pauses when more bytes than this wait for the disk. */
const HIGH_WATER_BYTES = 6 * 1024 * 1024;
const LOW_WATER_BYTES = 3 * 1024 * 1024;

export class SnapshotFile implements SnapshotReceiver {
  private pendingBytes = 0;
  private isBehind = false;
  /** Null if the file could not be created. */
  private readonly temporary: TemporaryFile | null = null;
  private unsyncedBytes = 0;
  private state: 'writing' | 'finished' | 'published' | 'failed' | 'aborted' = 'writing';

  constructor(
    private readonly platform: Pick<Platform, 'disk' | 'timers'>,
    private readonly target: SnapshotTarget,
    private readonly frame: FileFrame,
    private readonly incrementalSync: boolean,
    private readonly owner: SnapshotFileOwner,
  ) {
    try {
      this.temporary = target.createTemporary();
    } catch (error) {
      platform.timers.endOfTurn(() => this.fail(asError(error)));
    }
    this.write(frame.header(), null);
  }

  onBytes(bytes: Buffer, from: BytesOwner): void {
    this.frame.body(bytes);
    this.write(bytes, from);
  }

  onComplete(): void {
    if (this.state !== 'writing' || this.temporary === null) return;
    this.write(this.frame.trailer(), null);
    this.state = 'finished';
    this.publish(this.temporary);
  }

  /** Removes the temporary file. Possible until the new file is in its place, also after the last bytes. */
  onAborted(): void {
    if (this.state === 'writing' || this.state === 'finished') this.discard('aborted');
  }

  /** @param from gets the bytes back when they are written */
  private write(bytes: Buffer, from: BytesOwner | null): void {
    if (this.state !== 'writing' || this.temporary === null) return;
    const { handle } = this.temporary;
    this.pendingBytes += bytes.length;
    if (!this.isBehind && this.pendingBytes > HIGH_WATER_BYTES) this.setBehind(true);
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
    syncWhileWriting(handle, (error) => {
      if (error !== null) this.fail(error);
    });
  }

  private setBehind(isBehind: boolean): void {
    this.isBehind = isBehind;
    if (this.state === 'writing') this.owner.onBackpressure(isBehind);
  }

  /** Syncs the file, renames it, and syncs the directory. Up to the rename the save can still be aborted. */
  private publish(temporary: TemporaryFile): void {
    const { path } = this.target;
    temporary.handle.sync((syncError) => {
      if (this.state !== 'finished') return;
      if (syncError !== null) return this.fail(syncError);
      try {
        temporary.replace(path);
      } catch (error) {
        return this.fail(asError(error));
      }
      this.state = 'published';
      this.platform.disk.syncDirectory(dirname(path), (error) => {
        temporary.handle.close(() => this.owner.onDone(error));
      });
    });
  }

  private fail(error: Error): void {
    if (this.state !== 'writing' && this.state !== 'finished') return;
    this.discard('failed');
    this.owner.onDone(error);
  }

  private discard(state: 'failed' | 'aborted'): void {
    this.state = state;
    this.temporary?.discard();
  }
}

/** The synchronous form for SAVE, which blocks the server. The caller checks {@link error} after each slice. */
export class SynchronousSnapshotFile implements SnapshotReceiver {
  error: Error | null = null;
  /** Null when the save has ended. */
  private temporary: TemporaryFile | null = null;

  constructor(
    private readonly target: SnapshotTarget,
    private readonly frame: SnapshotFrame,
  ) {
    this.attempt(() => {
      this.temporary = target.createTemporary();
      this.temporary.handle.writeSync(frame.header());
    });
  }

  onBytes(bytes: Buffer, walk: SnapshotWalk): void {
    this.frame.body(bytes);
    this.attempt(() => this.temporary?.handle.writeSync(bytes));
    walk.recycle(bytes);
  }

  onComplete(): void {
    this.attempt(() => {
      this.temporary?.handle.writeSync(this.frame.trailer());
      this.temporary?.publishSync(this.target.path);
    });
    this.end();
  }

  onAborted(): void {
    this.end();
  }

  private attempt(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.error = asError(error);
      this.end();
    }
  }

  private end(): void {
    this.temporary?.discard();
    this.temporary = null;
  }
}

function asError(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(String(thrown));
}
