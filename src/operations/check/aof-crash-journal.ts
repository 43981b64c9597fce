/**
 * The journal beside an AOF that is being checked. After a crash it completes the AOF, so that other programs can read that. The files of a
 * running server are complete, and it still needs its journal.
 *
 * The methods resolve to the system's error, or to null.
 */
import { basename, dirname, join } from 'node:path';
import type { Disk } from '../../base/platform/platform.js';
import { deleteSegments, presentSegments } from '../../engine/persistence/aof/journal/files.js';
import { formatManifest, withoutJournal, type Manifest } from '../../engine/persistence/aof/manifest.js';
import { FailedFsyncs } from '../../engine/persistence/aof/recovery/failed-fsyncs.js';
import { JournalReplay } from '../../engine/persistence/aof/recovery/journal-replay.js';
import { logLockName } from '../../engine/persistence/file-locks.js';
import { LOCK_FILE } from '../../instance/launch/member-files.js';

type Outcome = Promise<Error | null>;

/**
 * Resolves to whether the operator agrees to the removal of the journal.
 * @param isLoss the AOF may lack some of its writes
 */
export type Consent = (reason: string, isLoss: boolean) => Promise<boolean>;

const NO_LOCK =
  'The manifest lists a journal, so Redis refuses it, and no lock file shows that the server has stopped';

export class AofCrashJournal {
  private readonly replay: JournalReplay;

  constructor(
    private readonly disk: Disk,
    private readonly manifestPath: string,
    private readonly manifest: Manifest,
    private readonly print: (text: string) => void,
  ) {
    this.replay = new JournalReplay(disk, manifestPath, print);
  }

  /** @param isEdited the operator has changed the AOF on purpose, and may have removed its end */
  completeLog(isEdited: boolean, consent: Consent): Outcome {
    const { disk, manifestPath, manifest, replay } = this;
    const isListed = manifest.journal.length > 0;
    return this.unlessInUse(async (isLocked) => {
      const readError = await new Promise<Error | null>((resolve) => replay.compare(manifest, resolve));
      const { state, corruption } = replay;
      if (readError !== null || state === 'missing') return readError;
      if (isEdited && (state === 'short' || state === 'mismatch')) return this.discard();
      // The operator may still put the right file back.
      if (state === 'mismatch' && corruption === null) return null;
      // A read-only copy can be checked as it is.
      const isChecked = state === 'complete' && !isLocked;
      const error = isChecked ? null : await new Promise<Error | null>((resolve) => replay.apply(resolve));
      if (error !== null) return error;
      if (corruption !== null) return (await consent(corruption, true)) ? this.discard() : null;
      if (new FailedFsyncs(disk, () => manifestPath).list().length > 0) {
        this.print(
          'An fsync of the AOF has failed. The journal stays until a Vedette server has replaced that file.',
        );
        return null;
      }
      if (!isLocked && !(isListed && (await consent(NO_LOCK, false)))) return null;
      return (
        (isListed ? await this.save(withoutJournal(manifest)) : null) ??
        new Promise((resolve) => deleteSegments(disk, manifestPath, resolve))
      );
    });
  }

  /** Invalidates the journal before a truncation of the AOF, which the next start would otherwise undo. */
  invalidate(): Outcome {
    return this.unlessInUse(() => this.discard());
  }

  /** The manifest records the decision, because a durable server must not claim to have all its acknowledged writes. */
  private async discard(): Outcome {
    this.print('The next start will not add the writes in the AOF journal.');
    return (
      (await this.save({ ...withoutJournal(this.manifest), isJournalDiscarded: true })) ??
      new Promise((resolve) => this.replay.setAside(resolve))
    );
  }

  /** Writes in place, so that the file keeps its owner when root runs the check. */
  private save(manifest: Manifest): Outcome {
    const bytes = Buffer.from(formatManifest(manifest), 'latin1');
    return new Promise((resolve) =>
      this.disk.open(this.manifestPath, 'update', (openError, handle) => {
        if (handle === null) return resolve(openError);
        const close = (error: Error | null): void => handle.close(() => resolve(error));
        const sync = (error: Error | null): void => (error === null ? handle.sync(close) : close(error));
        handle.write(bytes, (error) => (error === null ? handle.truncate(bytes.length, sync) : close(error)));
      }),
    );
  }

  /** Runs the work unless a server uses the files. Only a lock proves that none does, and a copy or a container may lack the lock file. */
  private async unlessInUse(work: (isLocked: boolean) => Outcome): Outcome {
    if (this.manifest.journal.length === 0 && presentSegments(this.disk, this.manifestPath).length === 0)
      return null;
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
