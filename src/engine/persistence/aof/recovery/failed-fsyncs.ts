/**
 * Remembers the increments whose fsync has failed. Linux drops the unwritten pages, and later fsyncs succeed without them. Reads come from
 * its cache, so nothing shows the hole before a reboot. Such a file must be replaced, even by a later process.
 *
 * The marker is an empty file, `<appendfilename>.<sequence>.failed-sync-<synced bytes>`, because a disk that accepts no data may still
 * accept a name.
 */
import { basename, dirname } from 'node:path';
import type { Disk, FileHandle } from '../../../../base/platform/platform.js';
import { isSystemError } from '../../../../base/platform/system-errors.js';
import { aofPathPrefix } from '../manifest.js';

const SUFFIX = /^\.(\d+)\.failed-sync-(\d+)$/;

export interface FailedSync {
  readonly sequence: number;
  /** The increment was durable at least up to here. */
  readonly syncedBytes: number;
  readonly markerPath: string;
}

export class FailedFsyncs {
  constructor(
    private readonly disk: Disk,
    private readonly manifestPath: () => string,
  ) {}

  list(): FailedSync[] {
    const { disk, prefix } = this;
    const [directory, stem] = [dirname(prefix), basename(prefix)];
    if (disk.statusSync(directory)?.isDirectory !== true) return [];
    return disk.listDirectorySync(directory).flatMap((name) => {
      const match = name.startsWith(stem) ? SUFFIX.exec(name.slice(stem.length)) : null;
      if (match === null) return [];
      return {
        sequence: Number(match[1]),
        syncedBytes: Number(match[2]),
        markerPath: `${directory}/${name}`,
      };
    });
  }

  /**
   * Creates the marker. The caller reports the failed fsync. A file system that refuses the marker too must be remounted, which exposes the
   * hole.
   */
  record(sequence: number, syncedBytes: number, done: () => void): void {
    const { disk, prefix } = this;
    try {
      disk.openSync(`${prefix}.${sequence}.failed-sync-${syncedBytes}`, 'write').close(() => undefined);
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return done();
    }
    disk.syncDirectory(dirname(prefix), done);
  }

  /** Syncs an increment that an earlier process has written, and records a failure. */
  sync(handle: FileHandle, sequence: number, done: (error: Error | null) => void): void {
    handle.sync((error) => (error === null ? done(null) : this.record(sequence, 0, () => done(error))));
  }

  private get prefix(): string {
    return aofPathPrefix(this.manifestPath());
  }
}
