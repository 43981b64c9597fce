/**
 * The temporary files of a data server. Each attempt to write a snapshot or a part of the AOF gets a new file with a unique name. Creating,
 * renaming and removing are synchronous, so no operation of an aborted attempt can arrive late.
 */
import { modeForReplacing } from '../../base/platform/file-modes.js';
import type { Disk, FileHandle } from '../../base/platform/platform.js';
import { PRIVATE_FILE_MODE } from '../../base/platform/backup-storage.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { temporaryPath, UNIQUE_DIGITS } from '../../base/platform/temporary-paths.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import type { Server } from '../server/server.js';

const KINDS = ['snapshot', 'base', 'increment', 'manifest', 'stream'] as const;
export type TemporaryKind = (typeof KINDS)[number];

/** A new file that is open for its only writer. It is either renamed or removed. The writer closes the handle. */
export class TemporaryFile {
  readonly handle: FileHandle;
  private isTemporary = true;

  constructor(
    private readonly disk: Disk,
    readonly path: string,
    mode: number,
    /** Called when the file has lost its temporary name, or with the error that prevents that. */
    private readonly onGone: (error: unknown) => void,
  ) {
    this.handle = disk.openSync(path, 'create', mode);
  }

  replace(finalPath: string): void {
    this.disk.renameSync(this.path, finalPath);
    this.gone(null);
  }

  /** Syncs the file, renames it and syncs its directory, while the server is blocked. @throws the system's error */
  publishSync(finalPath: string): void {
    this.disk.publishFileSync(this.path, finalPath);
    this.gone(null);
  }

  /** Removes the file unless it was renamed. That is quick while the handle is open, because closing frees the space. */
  remove(): void {
    if (!this.isTemporary) return;
    try {
      this.disk.unlinkSync(this.path);
      this.gone(null);
    } catch (error) {
      this.gone((error as NodeJS.ErrnoException).code === 'ENOENT' ? null : error);
    }
  }

  /** Removes the file unless it was renamed, and closes it. */
  discard(): void {
    this.remove();
    this.handle.close(() => undefined);
  }

  private gone(error: unknown): void {
    this.isTemporary = false;
    this.onGone(error);
  }
}

export class TemporaryFiles {
  private count = 0;
  private readonly existing = new Set<TemporaryFile>();

  constructor(private readonly server: Pick<Server, 'config' | 'log' | 'platform' | 'runId'>) {}

  get prefixes(): string[] {
    return KINDS.map((kind) => this.prefixOf(kind));
  }

  get exist(): boolean {
    return this.existing.size > 0;
  }

  create(kind: TemporaryKind): TemporaryFile {
    const { platform, runId, log } = this.server;
    const unique = `${runId.slice(0, UNIQUE_DIGITS)}${(++this.count).toString(16)}`;
    const path = temporaryPath(this.prefixOf(kind), platform.processes.pid, unique);
    const file = new TemporaryFile(platform.disk, path, this.modeOf(kind), (error) => {
      this.existing.delete(file);
      if (error !== null) log.warning(`Can't remove the temporary file ${path}: ${systemErrorText(error)}`);
    });
    this.existing.add(file);
    return file;
  }

  /** Called when the process is about to exit. */
  removeAll(): void {
    for (const file of this.existing) file.remove();
  }

  /** The files of an AOF have the mode of its manifest. */
  modeOf(kind: TemporaryKind): number {
    const { config, platform } = this.server;
    const { dir, dbfilename, appenddirname, appendfilename } = config.values;
    if (kind === 'stream') return PRIVATE_FILE_MODE;
    const name = kind === 'snapshot' ? dbfilename : `${appenddirname}/${appendfilename}.manifest`;
    return modeForReplacing(platform.disk, textFromBytes(`${dir}/${name}`));
  }

  /** A prefix names the final file, because servers with different files may share a directory. */
  private prefixOf(kind: TemporaryKind): string {
    const { dir, dbfilename, appenddirname, appendfilename } = this.server.config.values;
    switch (kind) {
      case 'snapshot':
        return textFromBytes(`${dir}/temp-${dbfilename}`);
      case 'stream':
        return textFromBytes(`${dir}/temp-stream-${dbfilename}`);
      case 'base':
        return textFromBytes(`${dir}/temp-rewriteaof-${appenddirname}-${appendfilename}`);
      case 'increment':
        return textFromBytes(`${dir}/${appenddirname}/temp-${appendfilename}.incr`);
      case 'manifest':
        return textFromBytes(`${dir}/${appenddirname}/temp-${appendfilename}.manifest`);
    }
  }
}
