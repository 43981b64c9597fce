/** Reads and writes `durable-group-file`. */
import { dirname } from 'node:path';
import { formatState, parseState, type PersistentState } from '../../failover/durable/persistent-state.js';
import type { Start } from '../../failover/durable/steps.js';
import { textOfReplacedFile } from '../../platform/in-place-replacement.js';
import type { Disk } from '../../platform/platform.js';
import { systemErrorText } from '../../platform/system-errors.js';

const FILE_MODE = 0o644;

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

export class GroupFile {
  constructor(
    private readonly disk: Disk,
    private readonly path: string,
  ) {}

  /** What shows whether the file is the one that this server has written. */
  get origin(): Pick<Start, 'folder' | 'isFileCopied'> {
    const { disk, path } = this;
    return {
      folder: disk.identitySync(dirname(path))?.id,
      isFileCopied: disk.identitySync(path)?.isCopy === true,
    };
  }

  /** Null without a file. @throws {GroupFileError} */
  read(): PersistentState | null {
    if (this.disk.statusSync(this.path) === null) return null;
    const state = parseState(textOfReplacedFile(this.disk.readFileSync(this.path)).toString('latin1'));
    if (state === null) throw new GroupFileError(this.path);
    return state;
  }

  /** @param done gets the text of the error, or null when the state is on disk */
  write(state: PersistentState, done: (error: string | null) => void): void {
    this.disk.replaceFile(this.path, Buffer.from(formatState(state), 'latin1'), FILE_MODE, (error) => {
      done(error === null ? null : `Can't save ${this.path} (${systemErrorText(error)})`);
    });
  }
}
