/**
 * Keeps two servers from writing the same data files. A file is replaced at each save, so its lock is a second file beside it.
 *
 * A server locks at its start what it is configured to write, and anything else before it first writes it. So servers that save
 * nothing can share a directory.
 */
import type { FileLock } from '../../base/platform/platform.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import type { Server } from '../server/server.js';

/** The directives that name the files. nodes.conf has its own lock (cluster/nodes-file/lock.ts). */
export type LockedFile = 'dbfilename' | 'appenddirname' | 'durable-group-file';

export class FileInUseError extends Error {
  override readonly name = 'FileInUseError';
  readonly code = 'EBUSY';
}

export function logLockName(directoryName: string, baseName: string): string {
  return `${directoryName}-${baseName}.lock`;
}

export class FileLocks {
  private readonly held = new Map<LockedFile, { readonly path: string; readonly lock: FileLock | null }>();

  constructor(private readonly server: Server) {}

  /** Returns why the server must not start, or null. */
  acquireAtStart(): string | null {
    const { values } = this.server.config;
    const files: readonly (LockedFile | false)[] = [
      values.appendonly && 'appenddirname',
      values.save.length > 0 && values.dbfilename !== '' && 'dbfilename',
      values['min-replicas-to-acknowledge'] > 0 && 'durable-group-file',
    ];
    for (const file of files) {
      const problem = file === false ? null : this.tryAcquire(file);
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
    const { config, platform, administration } = this.server;
    // No lock is needed under `vedette serve`, because the member has locked its whole directory.
    if (administration !== null || platform.disk.lockSync === undefined) return null;
    const { values } = config;
    const absolute = (name: string): string => platform.disk.absolutePath(textFromBytes(name));
    const name = values[file];
    const path = absolute(
      file === 'appenddirname' ? logLockName(name, values.appendfilename) : `${name}.lock`,
    );
    const former = this.held.get(file);
    if (former?.path === path) return null;
    const outcome = platform.disk.lockSync(path);
    if (outcome === 'taken')
      return `${absolute(name)} is in use by another server. Stop that server, or give this one another dir or ${file}.`;
    former?.lock?.release();
    this.held.set(file, { path, lock: outcome === 'unsupported' ? null : outcome });
    return null;
  }

  isHeldByOther(file: LockedFile): boolean {
    const probe = new FileLocks(this.server);
    const problem = this.held.has(file) ? null : probe.tryAcquire(file);
    probe.releaseAll();
    return problem !== null;
  }

  /** Needed at shutdown, because the next server may start as soon as this one has closed its port. */
  releaseAll(): void {
    for (const { lock } of this.held.values()) lock?.release();
    this.held.clear();
  }
}
