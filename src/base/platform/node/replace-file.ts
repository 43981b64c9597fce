/**
 * Replaces a file. At any moment, also after a crash, it has either the whole old or the whole new content.
 *
 * The steps have to be in this order: a temporary file in the same directory (a rename cannot cross file systems),
 * write, chmod (independent of the umask), fsync (otherwise the rename could survive without the content), rename,
 * fsync of the directory. If a step before the rename fails, the original is untouched and the temporary file is
 * removed.
 */
import {
  closeSync,
  fchmodSync,
  fsync,
  fsyncSync,
  openSync,
  rename,
  renameSync,
  unlink,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { bytesFor } from '../file-replacement-content.js';
import type { NewContent } from '../platform.js';
import { soon } from './event-loop.js';
import { idOfOpenFile } from './file-identity.js';

type Done = (error: NodeJS.ErrnoException | null) => void;

/** Fails if the file already exists. */
const CREATE_NEW = 'wx';

/**
 * Only the operations that wait for the disk (fsync, rename) use the thread pool. The others only touch the system's
 * memory, and a trip through the pool takes longer than all of them together. A vote waits for this function.
 */
export function replaceFile(
  path: string,
  temporaryPath: string,
  content: NewContent,
  mode: number,
  callback: Done,
): void {
  let descriptor: number;
  try {
    descriptor = openSync(temporaryPath, CREATE_NEW, mode);
  } catch (error) {
    soon(callback, error as NodeJS.ErrnoException);
    return;
  }
  const discard = (error: NodeJS.ErrnoException): void => unlink(temporaryPath, () => callback(error));
  try {
    fill(descriptor, content, mode);
  } catch (error) {
    closeSync(descriptor);
    discard(error as NodeJS.ErrnoException);
    return;
  }
  fsync(descriptor, (syncError) => {
    closeSync(descriptor);
    if (syncError !== null) {
      discard(syncError);
      return;
    }
    rename(temporaryPath, path, (renameError) => {
      if (renameError !== null) discard(renameError);
      else syncDirectory(dirname(path), callback);
    });
  });
}

export function replaceFileSync(
  path: string,
  temporaryPath: string,
  content: NewContent,
  mode: number,
): void {
  const descriptor = openSync(temporaryPath, CREATE_NEW, mode);
  try {
    try {
      fill(descriptor, content, mode);
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
    renameSync(temporaryPath, path);
  } catch (error) {
    unlinkSync(temporaryPath);
    throw error;
  }
  syncDirectorySync(dirname(path));
}

/** Runs only the last steps of a replacement, for a temporary file that is already written. */
export function publishFileSync(temporaryPath: string, path: string): void {
  // Opened for writing, because some systems refuse to sync a descriptor for reading.
  const descriptor = openSync(temporaryPath, 'r+');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
  renameSync(temporaryPath, path);
  syncDirectorySync(dirname(path));
}

/** The errors of systems on which a directory cannot be opened or synced: Windows, and some file systems. */
const NO_DIRECTORY_SYNC = ['EISDIR', 'EACCES', 'EPERM', 'EBADF', 'EINVAL', 'ENOTSUP'];

/** Makes renames, new files and removals in a directory durable. Systems that do not support this do it by themselves. */
export function syncDirectory(path: string, callback: Done): void {
  let descriptor: number;
  try {
    descriptor = openSync(path, 'r');
  } catch (error) {
    soon(callback, ignoreUnsupported(error as NodeJS.ErrnoException));
    return;
  }
  fsync(descriptor, (error) => {
    closeSync(descriptor);
    callback(error === null ? null : ignoreUnsupported(error));
  });
}

function syncDirectorySync(path: string): void {
  let descriptor: number | null = null;
  try {
    descriptor = openSync(path, 'r');
    fsyncSync(descriptor);
  } catch (error) {
    if (ignoreUnsupported(error as NodeJS.ErrnoException) !== null) throw error;
  } finally {
    if (descriptor !== null) closeSync(descriptor);
  }
}

function ignoreUnsupported(error: NodeJS.ErrnoException): NodeJS.ErrnoException | null {
  return NO_DIRECTORY_SYNC.includes(error.code ?? '') ? null : error;
}

function fill(descriptor: number, content: NewContent, mode: number): void {
  const bytes = bytesFor(content, () => idOfOpenFile(descriptor));
  for (let written = 0; written < bytes.length;) written += writeSync(descriptor, bytes, written);
  fchmodSync(descriptor, mode);
}
