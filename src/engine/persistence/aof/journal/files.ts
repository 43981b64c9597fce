/** The two files of the journal, beside the manifest. They exist only while a server runs, and after its crash. */
import { dirname } from 'node:path';
import type { Disk } from '../../../../base/platform/platform.js';
import { isSystemError } from '../../../../base/platform/system-errors.js';
import { JOURNAL_SUFFIXES, aofPathPrefix } from '../manifest.js';

export function segmentPaths(manifestPath: string): string[] {
  return JOURNAL_SUFFIXES.map((suffix) => aofPathPrefix(manifestPath) + suffix);
}

export function presentSegments(disk: Disk, manifestPath: string): string[] {
  return segmentPaths(manifestPath).filter((path) => disk.statusSync(path) !== null);
}

/** Deletes the files durably. The manifest must no longer list them. */
export function deleteSegments(disk: Disk, manifestPath: string, done: (error: Error | null) => void): void {
  try {
    for (const path of presentSegments(disk, manifestPath)) disk.unlinkSync(path);
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return done(error);
  }
  disk.syncDirectory(dirname(manifestPath), done);
}
