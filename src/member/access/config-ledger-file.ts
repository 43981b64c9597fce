/** Reads and writes the ledger's file (instance/administration/config-changes-file.ts). Only one write is in progress at a time. */
import { join } from 'node:path';
import * as v from 'valibot';
import {
  CHANGES_FILE,
  changesLineFields,
  parseChangesFile,
  type ChangesFile,
} from '../../instance/administration/config-changes-file.js';
import { assignmentShape, positionShape } from '../../instance/administration/config-changes.js';
import { MEMBER_DIRECTORY } from '../../instance/launch/member-files.js';
import type { Logger } from '../../base/log/logger.js';
import type { Shaped } from '../../base/platform/json-schemas.js';
import type { Disk } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { PRIVATE_FILE_MODE } from '../../base/platform/backup-storage.js';
import { ServeError } from '../model/errors.js';
import { passwordsShape } from '../model/config-ledger-messages.js';

/** The ledger's file is rewritten when it has doubled, which amortizes the cost, but not before it reaches this size. */
const MIN_REWRITE_BYTES = 64 * 1024;

/** One line of the ledger's file. Each line after the first omits the fields that have not changed. */
const lineShape = v.object({
  ...changesLineFields,
  passwords: v.optional(passwordsShape),
  files: v.nullish(v.array(assignmentShape)),
  /** The cursor in the ledger of each member. */
  cursors: v.optional(v.array(v.strictTuple([v.string(), positionShape]))),
});
export type LedgerLine = Shaped<typeof lineShape>;

type WriteCallback = (isWritten: boolean) => void;

export class ConfigLedgerFile {
  private readonly path: string;
  private firstLineBytes = 0;
  private sizeBytes = 0;
  private isIntact = false;
  private hasWarned = false;

  constructor(
    private readonly disk: Disk,
    directory: string,
    private readonly log: Logger,
  ) {
    this.path = join(directory, MEMBER_DIRECTORY, CHANGES_FILE);
  }

  get hasAppendedLines(): boolean {
    return this.sizeBytes > this.firstLineBytes;
  }

  /** If false, the next write must rewrite the file. */
  get mayAppend(): boolean {
    const { sizeBytes } = this;
    if (!this.isIntact || sizeBytes > Math.max(2 * this.firstLineBytes, MIN_REWRITE_BYTES)) return false;
    try {
      return this.disk.statusSync(this.path)?.sizeBytes === sizeBytes;
    } catch (error) {
      if (!isSystemError(error)) throw error;
      // If the error persists, the rewrite reports it.
      return false;
    }
  }

  /**
   * Returns null if the file is missing, or if it is corrupt and other members have the ledger.
   * @throws ServeError
   */
  read(isOnlyCopy: boolean): ChangesFile<LedgerLine> | null {
    const { disk, path } = this;
    let problem = 'is not valid';
    try {
      if (disk.statusSync(path) === null) return null;
      const bytes = disk.readFileSync(path);
      const file = parseChangesFile(bytes, lineShape);
      if (file !== null) {
        this.firstLineBytes = bytes.indexOf('\n') + 1;
        this.sizeBytes = bytes.length;
        this.isIntact = file.isIntact;
        return file;
      }
    } catch (error) {
      if (!isSystemError(error)) throw error;
      problem = `cannot be read: ${systemErrorText(error)}`;
    }
    if (isOnlyCopy)
      throw new ServeError(
        'BAD_FOLDER',
        `${path} ${problem}. Without that file the users and settings revert to --config. Restore or remove it.`,
      );
    this.log.warning(`${path} ${problem}. This member gets the users and settings from the others.`);
    return null;
  }

  rewrite(line: LedgerLine, done: WriteCallback): void {
    const bytes = encode(line);
    this.disk.replaceFile(this.path, bytes, PRIVATE_FILE_MODE, (error) => {
      if (error === null) this.firstLineBytes = this.sizeBytes = bytes.length;
      this.finish(error, done);
    });
  }

  append(line: LedgerLine, done: WriteCallback): void {
    const bytes = encode(line);
    this.sizeBytes += bytes.length;
    this.disk.open(this.path, 'append', (openError, file) => {
      if (file === null) return this.finish(openError, done);
      const close = (error: Error | null): void =>
        file.close((closeError) => this.finish(error ?? closeError, done));
      file.write(bytes, (error) => (error === null ? file.sync(close) : close(error)));
    });
  }

  private finish(error: Error | null, done: WriteCallback): void {
    if (error !== null && !this.hasWarned)
      this.log.warning(`Cannot write ${this.path}: ${systemErrorText(error)}. Trying again.`);
    this.hasWarned = error !== null;
    this.isIntact = error === null;
    done(error === null);
  }
}

function encode(line: LedgerLine): Buffer {
  return Buffer.from(`${JSON.stringify(line)}\n`);
}
