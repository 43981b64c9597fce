/**
 * Keeps two servers from writing the same AOF or state file. These are replaced at times, so each lock is a second file beside them.
 * Snapshots need no lock, because a rename puts each in place whole. So servers can share one, as in Redis.
 *
 * A server locks at its start what it is configured to write, and anything else before it first writes it. An orderly stop removes the
 * lock files, because Redis's image does not take over a directory that has unknown files.
 */
import type { ConfigValues, DirectiveName } from '../../base/config/directives/index.js';
import type { FileLock } from '../../base/platform/platform.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import type { Server } from '../server/server.js';

/** The directive that names a file. nodes.conf has its own lock (cluster/nodes-file/lock.ts). */
export type LockedFile = keyof {
  [Name in DirectiveName as ConfigValues[Name] extends string ? Name : never]: Name;
};

export class FileInUseError extends Error {
  override readonly name = 'FileInUseError';
  readonly code = 'EBUSY';
}

export function logLockName(directoryName: string, baseName: string): string {
  return `${directoryName}-${baseName}.lock`;
}

export class FileLocks {
  private readonly held = new Map<LockedFile, { readonly path: string; readonly lock: FileLock | null }>();

  /** The files that this server may write, and whether it is configured to. */
  private readonly files = new Map<LockedFile, () => boolean>();

  constructor(private readonly server: Pick<Server, 'config' | 'platform' | 'ports'>) {
    this.register('appenddirname', () => server.config.values.appendonly);
  }

  register(file: LockedFile, isWritten: () => boolean): void {
    this.files.set(file, isWritten);
  }

  /** Returns why the server must not start, or null. */
  acquireAtStart(): string | null {
    for (const [file, isWritten] of this.files) {
      const problem = isWritten() ? this.tryAcquire(file) : null;
      if (problem !== null) return problem;
    }
    return null;
  }

  /** For code that handles the errors of the disk. @throws {FileInUseError} */
  acquire(file: LockedFile): void {
    const problem = this.tryAcquire(file);
    if (problem !== null) throw new FileInUseError(problem);
  }

  /** Returns why this server must not write the file, or null. */
  tryAcquire(file: LockedFile): string | null {
    const path = this.pathOf(file);
    const former = this.held.get(file);
    if (former?.path === path) return null;
    const outcome = this.lock(path);
    if (outcome === 'taken')
      return `${this.absolute(this.server.config.values[file])} is in use by another server. Stop that server, or give this one another dir or ${file}.`;
    this.release(file);
    this.held.set(file, { path, lock: outcome === 'unsupported' ? null : outcome });
    return null;
  }

  isHeldByOther(file: LockedFile): boolean {
    return !this.held.has(file) && this.probe(this.pathOf(file), false) === 'taken';
  }

  release(file: LockedFile): void {
    this.held.get(file)?.lock?.release(true);
    this.held.delete(file);
  }

  /** Needed at shutdown, because the next server may start as soon as this one has closed its port. */
  releaseAll(): void {
    // A killed server leaves its lock files, and 0.7.0 has left one for the snapshot too.
    this.probe(this.absolute(`${this.server.config.values.dbfilename}.lock`), true);
    for (const file of this.files.keys()) {
      if (this.held.has(file)) this.release(file);
      else this.probe(this.pathOf(file), true);
    }
  }

  /** Takes and releases the lock of an existing file. */
  private probe(path: string, removesFile: boolean): 'taken' | 'free' {
    if (this.server.platform.disk.statusSync(path) === null) return 'free';
    const outcome = this.lock(path);
    if (typeof outcome !== 'string') outcome.release(removesFile);
    return outcome === 'taken' ? 'taken' : 'free';
  }

  private lock(path: string): FileLock | 'taken' | 'unsupported' {
    const { platform, ports } = this.server;
    if (ports.administration.policy.locksDirectory) return 'unsupported';
    return platform.disk.lockSync?.(path) ?? 'unsupported';
  }

  private pathOf(file: LockedFile): string {
    const { values } = this.server.config;
    const name = values[file];
    return this.absolute(
      file === 'appenddirname' ? logLockName(name, values.appendfilename) : `${name}.lock`,
    );
  }

  private absolute(name: string): string {
    return this.server.platform.disk.absolutePath(textFromBytes(name));
  }
}
