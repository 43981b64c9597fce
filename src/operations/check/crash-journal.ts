/**
 * The journal beside an AOF that is being checked. After a crash it completes the AOF, so that other programs can read that. The files of a
 * running server are complete, and it still needs its journal.
 *
 * The methods resolve to the system's error, or to null.
 */
import { basename, dirname, join } from 'node:path';
import type { Disk } from '../../base/platform/platform.js';
import { presentSegments, removeJournal } from '../../engine/persistence/aof/journal/files.js';
import type { Manifest } from '../../engine/persistence/aof/manifest.js';
import { FailedSyncs } from '../../engine/persistence/aof/recovery/failed-syncs.js';
import { JournalReplay } from '../../engine/persistence/aof/recovery/journal-replay.js';
import { logLockName } from '../../engine/persistence/file-locks.js';
import { LOCK_FILE } from '../../instance/launch/member-files.js';

type Outcome = Promise<Error | null>;

export class CrashJournal {
  private readonly replay: JournalReplay;

  constructor(
    private readonly disk: Disk,
    private readonly manifestPath: string,
    private readonly print: (text: string) => void,
  ) {
    this.replay = new JournalReplay(disk, manifestPath, print);
  }

  get exists(): boolean {
    return presentSegments(this.disk, this.manifestPath).length > 0;
  }

  /** @param isEdited the operator has changed the AOF on purpose, and may have removed its end */
  completeLog(manifest: Manifest, isEdited: boolean): Outcome {
    const { disk, manifestPath, replay } = this;
    return this.unlessInUse(async (isLocked) => {
      const readError = await new Promise<Error | null>((resolve) => replay.compare(manifest, resolve));
      const { state } = replay;
      if (readError !== null || state === 'missing') return readError;
      if (isEdited && (state === 'short' || state === 'mismatch')) return this.setAside();
      // The operator may still put the right file back, and a read-only copy can be checked as it is.
      if (state === 'mismatch' || (state === 'complete' && !isLocked)) return null;
      const error = await new Promise<Error | null>((resolve) => replay.apply(resolve));
      // The next start replaces a file whose fsync has failed, and may need the journal for that.
      const isNeeded =
        replay.mayHaveOtherWrites || new FailedSyncs(disk, () => manifestPath).list().length > 0;
      if (error !== null || !isLocked || isNeeded) return error;
      return new Promise((resolve) => removeJournal(disk, manifestPath, resolve));
    });
  }

  /** Precedes a truncation of the AOF, which the next start would otherwise undo. */
  invalidate(): Outcome {
    return this.unlessInUse(() => this.setAside());
  }

  private setAside(): Outcome {
    this.print('The next start will not add the writes in the AOF journal.');
    return new Promise((resolve) => this.replay.setAside(resolve));
  }

  /** Only a lock proves that no server runs, and a copy or a container may not have its file. */
  private async unlessInUse(work: (isLocked: boolean) => Outcome): Outcome {
    const locks = this.lockPaths.map((path) => this.disk.lockSync?.(path) ?? 'unsupported');
    try {
      if (!locks.includes('taken')) return await work(locks.length > 0 && !locks.includes('unsupported'));
      this.print('The AOF journal is left alone, because a server uses this directory.');
      return null;
    } finally {
      for (const lock of locks) if (typeof lock !== 'string') lock.release();
    }
  }

  /** A server locks its AOF. A member of `vedette serve` locks its directory, in which a shard's files lie deeper. */
  private get lockPaths(): string[] {
    const { disk, manifestPath } = this;
    const logDirectory = dirname(disk.absolutePath(manifestPath));
    const paths = [
      join(dirname(logDirectory), logLockName(basename(logDirectory), basename(manifestPath, '.manifest'))),
    ];
    for (let directory = logDirectory; directory !== dirname(directory);) {
      directory = dirname(directory);
      paths.push(join(directory, LOCK_FILE));
    }
    return paths.filter((path) => disk.statusSync(path) !== null);
  }
}
