/** The Disk over node:fs. */
import {
  accessSync,
  appendFileSync,
  close,
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  mkdirSync,
  open,
  openSync,
  readdirSync,
  readFile,
  readFileSync,
  readSync,
  rename,
  renameSync,
  rm,
  rmSync,
  statfs,
  statSync,
  unlink,
  unlinkSync,
  writeFileSync,
  type StatsFs,
} from 'node:fs';
import { resolve } from 'node:path';
import type {
  Disk,
  FileHandle,
  FileIdentity,
  FileLock,
  FileStatus,
  FileTimes,
  NewContent,
  OpenMode,
  Randomness,
} from '../platform.js';
import { isRenameRefusal, isText } from '../in-place-file-replacement.js';
import { bytesInPlace } from '../file-replacement-content.js';
import { PRIVATE_FILE_MODE } from '../backup-storage.js';
import { isSystemError } from '../system-errors.js';
import { replacementPrefix, temporaryPath, UNIQUE_DIGITS } from '../temporary-paths.js';
import { LOG_FILE_MODE } from './log-sinks.js';
import { NodeFileHandle } from './file-handle.js';
import { fileIdentity } from './file-identity.js';
import { lockFile } from './directory-lock.js';
import { publishFileSync, replaceFile, replaceFileSync, syncDirectory } from './replace-file.js';
import { replaceInPlace, replaceInPlaceSync } from './replace-file-in-place.js';

type Done = (error: NodeJS.ErrnoException | null) => void;

const OPEN_FLAGS: Readonly<Record<OpenMode, string>> = {
  read: 'r',
  create: 'wx',
  write: 'w',
  append: 'a',
  update: 'r+',
};
/** For pid files and reports. */
const PUBLIC_FILE_MODE = 0o644;
const NOTHING = Buffer.alloc(0);

export class NodeDisk implements Disk {
  /**
   * Absolute paths of files onto which the system refused a rename. They are replaced in place without trying again,
   * because a vote may wait for it.
   */
  private readonly replacedInPlace = new Set<string>();

  constructor(private readonly random: Randomness) {}

  open(
    path: string,
    mode: OpenMode,
    callback: (error: NodeJS.ErrnoException | null, file: FileHandle | null) => void,
  ): void {
    const where = resolve(path);
    open(where, OPEN_FLAGS[mode], PRIVATE_FILE_MODE, (error, descriptor) => {
      if (error !== null) callback(error, null);
      else callback(null, new NodeFileHandle(descriptor, mode, where));
    });
  }

  readFile(path: string, callback: (error: NodeJS.ErrnoException | null, bytes: Buffer) => void): void {
    readFile(path, (error, bytes) => callback(error, error === null ? bytes : NOTHING));
  }

  rename(from: string, to: string, callback: Done): void {
    rename(from, to, callback);
  }

  unlink(path: string, callback: Done): void {
    unlink(path, callback);
  }

  removeTree(path: string, callback: Done): void {
    rm(path, { recursive: true, force: true }, callback);
  }

  freeBytes(path: string, callback: (bytes: number | null) => void): void {
    // Some file systems report no size at all.
    statfs(path, (error, stats) =>
      callback(error === null && stats.blocks > 0 ? stats.bavail * blockBytesOf(stats) : null),
    );
  }

  syncDirectory(path: string, callback: Done): void {
    syncDirectory(path, callback);
  }

  replaceFile(path: string, content: NewContent, mode: number, callback: Done): void {
    const where = resolve(path);
    if (this.replacedInPlace.has(where)) {
      replaceInPlace(where, bytesInPlace(this, where, content), (error) => {
        if (error?.code !== 'ENOENT') callback(error);
        else this.replaceByRename(where, content, mode, callback);
      });
    } else {
      this.replaceByRename(where, content, mode, callback);
    }
  }

  openSync(path: string, mode: OpenMode, permissions = PRIVATE_FILE_MODE): FileHandle {
    const descriptor = openSync(path, OPEN_FLAGS[mode], permissions);
    if (permissions !== PRIVATE_FILE_MODE) overrideUmask(descriptor, permissions);
    return new NodeFileHandle(descriptor, mode, resolve(path));
  }

  readFileSync(path: string): Buffer {
    return readFileSync(path);
  }

  readPartSync(path: string, offset: number, maxBytes: number): Buffer {
    const descriptor = openSync(path, 'r');
    try {
      const bytes = Buffer.alloc(maxBytes);
      return bytes.subarray(0, readSync(descriptor, bytes, 0, maxBytes, offset));
    } finally {
      closeSync(descriptor);
    }
  }

  replaceFileSync(path: string, content: NewContent, mode: number): void {
    const where = resolve(path);
    try {
      replaceFileSync(where, this.temporaryPath(where), content, mode);
    } catch (error) {
      const bytes = bytesInPlace(this, where, content);
      if (!isRenameRefusal(error as NodeJS.ErrnoException) || !isText(bytes) || !existsSync(where))
        throw error;
      replaceInPlaceSync(where, bytes);
      this.replacedInPlace.add(where);
    }
  }

  publishFileSync(temporaryPath: string, path: string): void {
    publishFileSync(temporaryPath, path);
  }

  writeFileSync(path: string, bytes: Buffer): void {
    writeFileSync(path, bytes, { mode: PUBLIC_FILE_MODE });
  }

  appendFileSync(path: string, bytes: Buffer): void {
    appendFileSync(path, bytes, { mode: LOG_FILE_MODE });
  }

  unlinkSync(path: string): void {
    unlinkSync(path);
  }

  renameSync(from: string, to: string): void {
    const replaced = holdOpen(to);
    try {
      renameSync(from, to);
    } finally {
      if (replaced !== null) close(replaced, () => undefined);
    }
  }

  makeDirectorySync(path: string, mode?: number): void {
    mkdirSync(path, { recursive: true, mode });
  }

  listDirectorySync(path: string): string[] {
    return readdirSync(path).sort();
  }

  removeTreeSync(path: string): void {
    rmSync(path, { recursive: true, force: true });
  }

  statusSync(path: string): FileStatus | null {
    const status = statSync(path, { throwIfNoEntry: false });
    if (status === undefined) return null;
    // Checks the mode bits first, because a refused access is an exception, which is slow. Windows has no such bits.
    const mayBeExecutable = (status.mode & 0o111) !== 0 || process.platform === 'win32';
    return {
      isFile: status.isFile(),
      isDirectory: status.isDirectory(),
      sizeBytes: status.size,
      mode: status.mode & 0o7777,
      isExecutable: status.isFile() && mayBeExecutable && isAccessible(path, constants.X_OK),
    };
  }

  versionSync(path: string): string | null {
    try {
      // Members poll for files that are mostly absent, and an exception costs more than the system call.
      const status = statSync(path, { bigint: true, throwIfNoEntry: false });
      if (status === undefined) return null;
      const { dev, ino, size, mtimeNs, ctimeNs } = status;
      return [dev, ino, size, mtimeNs, ctimeNs].join(':');
    } catch {
      // The caller learns the reason when it reads the file.
      return null;
    }
  }

  identitySync(path: string): FileIdentity | null {
    return fileIdentity(path);
  }

  timesSync(path: string): FileTimes | null {
    const status = statSync(path, { throwIfNoEntry: false });
    return status === undefined ? null : { modifiedMs: status.mtimeMs, changedMs: status.ctimeMs };
  }

  isWritableSync(path: string): boolean {
    return isAccessible(path, constants.W_OK);
  }

  lockSync(path: string): FileLock | 'taken' | 'unsupported' {
    return lockFile(resolve(path));
  }

  absolutePath(path: string): string {
    return resolve(path);
  }

  private replaceByRename(path: string, content: NewContent, mode: number, callback: Done): void {
    this.replacedInPlace.delete(path);
    replaceFile(path, this.temporaryPath(path), content, mode, (refusal) => {
      const bytes = refusal !== null && isRenameRefusal(refusal) ? bytesInPlace(this, path, content) : null;
      if (bytes === null || !isText(bytes) || !existsSync(path)) {
        callback(refusal);
        return;
      }
      replaceInPlace(path, bytes, (error) => {
        if (error === null) this.replacedInPlace.add(path);
        callback(error);
      });
    });
  }

  /** Unique, so that two replacements at the same time do not share a temporary file. */
  private temporaryPath(path: string): string {
    return temporaryPath(replacementPrefix(path), process.pid, this.random.hex(UNIQUE_DIGITS));
  }
}

/**
 * Keeps a file open while a rename replaces it, so that the slow freeing of its space happens in the background, at the close. Windows
 * refuses to replace an open file.
 */
function holdOpen(path: string): number | null {
  if (process.platform === 'win32') return null;
  try {
    return openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch {
    // There is no such file, or it cannot be read. The rename works without the descriptor.
    return null;
  }
}

/**
 * The size of the blocks that statfs counts. They are fragments, which are smaller than `bsize` on some file systems. Node 26.0 does not
 * report the fragment size.
 */
function blockBytesOf({ bsize, frsize }: StatsFs): number {
  return frsize > 0 ? frsize : bsize;
}

function overrideUmask(descriptor: number, permissions: number): void {
  try {
    fchmodSync(descriptor, permissions);
  } catch (error) {
    // Some file systems have no modes. The umask has only removed permissions, so the file is safe to use.
    if (!isSystemError(error)) throw error;
  }
}

function isAccessible(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return true;
  } catch {
    return false;
  }
}
