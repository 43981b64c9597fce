/**
 * Locks a directory or a file until this process exits. The kernel holds the lock, so it works between containers, no crash leaves it
 * behind, and a copy of the directory does not have it.
 *
 * Node has no flock(2). On Linux the program `flock` locks a descriptor of this process, and the lock outlives that program. macOS and
 * Windows lock a file when it is opened. Without these a socket is the lock. It is only the second choice, because some programs cannot
 * copy a directory with a socket, and because it does not reach other machines.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, fstatSync, openSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { FileLock } from '../platform.js';
import { PRIVATE_FILE_MODE } from '../backup-storage.js';
import { isSystemError } from '../system-errors.js';
import { hasOtherListener, listenOnLockSocket, removeIfPossible } from './socket-lock.js';

/** `unsupported`: neither the system nor the file system gives a lock. */
export type LockOutcome = 'locked' | 'taken' | 'unsupported';

const { O_RDONLY, O_RDWR, O_CREAT, O_NONBLOCK } = constants;
const EXCLUSIVE_OPEN: Partial<Record<NodeJS.Platform, number>> = {
  darwin: 0x20 | O_NONBLOCK,
  win32: 0x1000_0000,
};

/**
 * @param path a file in the directory. Both are locked, because only a file's lock reaches other machines on NFS, and only the directory's
 * works on a full disk.
 */
export function lockDirectory(path: string): LockOutcome {
  const directoryLock = process.platform === 'win32' ? 'unsupported' : lock(dirname(path), O_RDONLY);
  if (directoryLock === 'taken') return 'taken';
  const outcome = lockFile(path, directoryLock === 'unsupported' ? [] : [directoryLock]);
  return typeof outcome === 'string' ? outcome : 'locked';
}

/** @param held descriptors with locks that belong to this one */
export function lockFile(
  path: string,
  held: readonly number[] = [],
): FileLock | Exclude<LockOutcome, 'locked'> {
  let fileLock = lock(path, O_RDWR | O_CREAT);
  // The former holder may have removed the file since it was opened, and a lock on a removed file excludes nobody.
  if (typeof fileLock === 'number' && !isAtPath(fileLock, path)) {
    closeSync(fileLock);
    fileLock = lock(path, O_RDWR | O_CREAT);
  }
  const descriptors = typeof fileLock === 'number' ? [...held, fileLock] : [...held];
  const needsSocket = descriptors.length === 0 && fileLock !== 'taken' && process.platform !== 'win32';
  const socket = needsSocket ? listenOnLockSocket(path) : null;
  const release = (removesFile = false): void => {
    // Windows cannot remove a locked file, so there the removal comes last, and fails if another process has the lock by then.
    if (removesFile && process.platform !== 'win32') removeIfPossible(path);
    for (const descriptor of descriptors.splice(0)) closeSync(descriptor);
    if (removesFile && process.platform === 'win32') removeIfPossible(path);
    socket?.release();
  };
  if (fileLock !== 'taken' && !hasOtherListener(path, socket))
    return descriptors.length > 0 || socket !== null ? { release } : 'unsupported';
  release();
  return 'taken';
}

function isAtPath(descriptor: number, path: string): boolean {
  if (process.platform === 'win32') return true;
  return statSync(path, { throwIfNoEntry: false })?.ino === fstatSync(descriptor).ino;
}

/** Returns the descriptor that holds the lock. */
function lock(path: string, flags: number): number | Exclude<LockOutcome, 'locked'> {
  const exclusive = EXCLUSIVE_OPEN[process.platform];
  let descriptor: number;
  try {
    descriptor = openSync(path, flags | (exclusive ?? 0), PRIVATE_FILE_MODE);
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return 'code' in error && (error.code === 'EAGAIN' || error.code === 'EBUSY') ? 'taken' : 'unsupported';
  }
  if (exclusive !== undefined) return descriptor;
  const env = { PATH: `${process.env.PATH ?? ''}:/usr/bin:/bin` };
  const { status, stderr } = spawnSync('flock', ['-n', '3'], {
    env,
    stdio: ['ignore', 'ignore', 'pipe', descriptor],
  });
  if (status === 0) return descriptor;
  closeSync(descriptor);
  // BusyBox exits with 1 for other errors too, but then prints a message.
  return status === 1 && stderr.length === 0 ? 'taken' : 'unsupported';
}
