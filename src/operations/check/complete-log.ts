/** Completes the AOF of a crashed server from its journal, so that other programs can read it. The files of a running server are complete. */
import { basename, dirname, join } from 'node:path';
import type { Disk } from '../../base/platform/platform.js';
import { removeJournal } from '../../engine/persistence/aof/journal/files.js';
import type { Manifest } from '../../engine/persistence/aof/manifest.js';
import { FailedSyncs } from '../../engine/persistence/aof/recovery/failed-syncs.js';
import { JournalReplay } from '../../engine/persistence/aof/recovery/journal-replay.js';
import { logLockName } from '../../engine/persistence/file-locks.js';
import { LOCK_FILE } from '../../instance/launch/member-files.js';

/** Resolves to the system's error, or to null. */
export async function completeLog(
  disk: Disk,
  manifestPath: string,
  manifest: Manifest,
  print: (text: string) => void,
): Promise<Error | null> {
  const locks = lockPathsOf(disk, manifestPath).map((path) => disk.lockSync?.(path) ?? 'unsupported');
  try {
    if (locks.includes('taken')) return null;
    const replay = new JournalReplay(disk, manifestPath, print);
    const error = await new Promise<Error | null>((resolve) => replay.run(manifest, resolve));
    // The next start replaces a file whose fsync has failed, and may need the journal for that.
    if (error !== null || new FailedSyncs(disk, () => manifestPath).list().length > 0) return error;
    // An unused journal stays, because the operator may still put the right file back.
    if (replay.isMismatch) return null;
    return await new Promise((resolve) => removeJournal(disk, manifestPath, resolve));
  } finally {
    for (const lock of locks) if (typeof lock !== 'string') lock.release();
  }
}

/** A server locks its AOF. A member of `vedette serve` locks its directory, in which a shard's files lie deeper. */
function lockPathsOf(disk: Disk, manifestPath: string): string[] {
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
