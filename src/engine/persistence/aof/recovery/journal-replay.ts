/**
 * Completes an AOF from the journal that a crash has left (journal/journal.ts). It fills in only what a power failure can lose: a missing end,
 * or zeros. Any other difference, or another beginning, shows that the file is not the one that was journaled.
 */
import { dirname } from 'node:path';
import type { Disk } from '../../../../base/platform/platform.js';
import { isSystemError } from '../../../../base/platform/system-errors.js';
import { textFromBytes } from '../../../../base/resp/ascii.js';
import { EMPTY_CHECKSUM, extendChecksum } from '../checksum.js';
import { presentSegments } from '../journal/files.js';
import { lastJournaledBytes, type JournaledBytes } from '../journal/records.js';
import type { Manifest } from '../manifest.js';
import { FailedSyncs } from './failed-syncs.js';
import { readRange } from './read-file.js';

type Done = (error: Error | null) => void;

export class JournalReplay {
  /** The end of the journaled bytes, once an increment has them all. */
  completed: { readonly sequence: number; readonly endOffset: number } | null = null;
  /** The increment is not the one that was journaled. */
  isMismatch = false;

  /** @param report gets a sentence for the operator */
  constructor(
    private readonly disk: Disk,
    private readonly manifestPath: string,
    private readonly report: (text: string) => void,
  ) {}

  /** Adds the missing bytes, and syncs the increment. No server may be using the files. */
  run({ increments }: Manifest, done: Done): void {
    const { disk } = this;
    let journaled: JournaledBytes | null;
    try {
      journaled = lastJournaledBytes(
        presentSegments(disk, this.manifestPath).map((path) => disk.readFileSync(path)),
      );
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return done(error);
    }
    const increment = increments.find(({ sequence }) => sequence === journaled?.sequence);
    if (journaled === null || increment === undefined) return done(null);
    const path = `${dirname(this.manifestPath)}/${textFromBytes(increment.name)}`;
    // The load reports a missing file.
    if (disk.statusSync(path) === null) return done(null);
    this.compare(path, journaled, done);
  }

  private compare(path: string, journaled: JournaledBytes, done: Done): void {
    const { offset, bytes } = journaled;
    const present = Buffer.alloc(bytes.length);
    let length = 0;
    const take = (block: Buffer): void => void (length += block.copy(present, length));
    readRange(this.disk, path, { start: offset, end: offset + bytes.length }, take, (error) => {
      if (error !== null) return done(error);
      if (present.equals(bytes)) return this.finish(path, journaled, false, done);
      if (present.some((byte, at) => byte !== 0 && byte !== bytes[at])) return this.ignore(path, done);
      this.checkBeginning(path, journaled, done);
    });
  }

  private checkBeginning(path: string, journaled: JournaledBytes, done: Done): void {
    let checksum = EMPTY_CHECKSUM;
    const take = (block: Buffer): void => void (checksum = extendChecksum(checksum, block));
    readRange(this.disk, path, { start: 0, end: journaled.offset }, take, (error) => {
      if (error !== null) done(error);
      else if (checksum === journaled.prefixChecksum) this.finish(path, journaled, true, done);
      else this.ignore(path, done);
    });
  }

  /** The checksums and the watermark of the AOF decide whether it may be loaded. */
  private ignore(path: string, done: Done): void {
    this.isMismatch = true;
    this.report(`The AOF journal is not used, because ${path} has been changed or replaced since.`);
    done(null);
  }

  private finish(path: string, journaled: JournaledBytes, isIncomplete: boolean, done: Done): void {
    const { disk, manifestPath } = this;
    const { sequence, offset, bytes } = journaled;
    const endOffset = offset + bytes.length;
    disk.open(path, 'update', (openError, handle) => {
      if (handle === null) return done(openError);
      const end: Done = (error) => {
        if (error === null) this.completed = { sequence, endOffset };
        if (error === null && isIncomplete)
          this.report(`Completed ${path} up to byte ${endOffset} from the AOF journal.`);
        handle.close(() => done(error));
      };
      const sync = (): void => new FailedSyncs(disk, () => manifestPath).sync(handle, sequence, end);
      if (!isIncomplete) return sync();
      handle.seek(offset);
      handle.write(bytes, (error) => (error === null ? sync() : end(error)));
    });
  }
}
