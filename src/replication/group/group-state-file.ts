/**
 * Reads and writes `durable-group-file`. Each write creates a new file, whose text contains that file's identity in the file system. So
 * older content is recognized as a copy, however it was put back.
 */
import { modeForReplacing } from '../../base/platform/file-modes.js';
import { dirname } from 'node:path';
import { formatState, parseState, type PersistentState } from '../../failover/durable/persistent-state.js';
import type { StartupState } from '../../failover/durable/state-machine-types.js';
import { textOfReplacedFile } from '../../base/platform/in-place-file-replacement.js';
import type { Disk } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import type { Server } from '../../engine/server/server.js';

export type FoundFile = Pick<StartupState, 'saved' | 'isFileCopied'>;

export const NO_FILE: FoundFile = { saved: null, isFileCopied: false };

/** The file exists but has no valid content. */
export class GroupFileError extends Error {
  readonly code = 'GROUP_FILE_INVALID';

  constructor(path: string) {
    super(
      `${path} is not valid. Restore it, or delete it if this server may join its group as a new member, without the ` +
        'writes that it has acknowledged before.',
    );
  }
}

export class GroupStateFile {
  constructor(
    private readonly disk: Disk,
    private readonly path: string,
  ) {}

  /** @throws {GroupFileError} */
  read(): FoundFile {
    if (this.disk.statusSync(this.path) === null) return NO_FILE;
    const text = this.text();
    const saved = parseState(text);
    if (saved === null) throw new GroupFileError(this.path);
    return { saved, isFileCopied: !text.includes(this.presentOrigin()) };
  }

  /** @param done gets the text of the error, or null when the state is on disk */
  write(state: PersistentState, done: (error: string | null) => void): void {
    const content = (fileId: string): Buffer =>
      Buffer.from(formatState(state, this.originOf(fileId)), 'latin1');
    this.disk.replaceFile(this.path, content, modeForReplacing(this.disk, this.path), (error) => {
      done(error === null ? null : `Can't save ${this.path} (${systemErrorText(error)})`);
    });
  }

  /**
   * Changes the text of the file, if it exists. An original stays an original, and a copy stays a copy.
   * @throws the system's error
   */
  editSync(change: (text: string) => string): void {
    if (this.disk.statusSync(this.path) === null) return;
    const [text, origin] = [change(this.text()), this.presentOrigin()];
    const content = (fileId: string): Buffer =>
      Buffer.from(text.replace(origin, this.originOf(fileId)), 'latin1');
    this.disk.replaceFileSync(this.path, content, modeForReplacing(this.disk, this.path));
  }

  /**
   * Does nothing if the file does not exist.
   * @throws the system's error
   */
  markAsCopiedSync(): void {
    const origin = this.presentOrigin();
    this.editSync((text) => text.replace(origin, '<>'));
  }

  private text(): string {
    return textOfReplacedFile(this.disk.readFileSync(this.path)).toString('latin1');
  }

  private presentOrigin(): string {
    return this.originOf(this.disk.identitySync(this.path)?.id ?? '');
  }

  /** The identity of the file and of its directory. The directory is included because a hard link elsewhere is the same file. */
  private originOf(fileId: string): string {
    return `<${this.disk.identitySync(dirname(this.path))?.id ?? ''} ${fileId}>`;
  }
}

/** In durable mode the server does not start with a corrupt file, because a server that forgot its promises could break them. */
export function readGroupFileAtStart(
  { log, platform, config }: Pick<Server, 'log' | 'platform' | 'config'>,
  file: GroupStateFile,
): FoundFile {
  try {
    return file.read();
  } catch (error) {
    log.warning(error instanceof GroupFileError ? error.message : systemErrorText(error));
    if (config.isDurable) platform.processes.exit(1);
    return NO_FILE;
  }
}
