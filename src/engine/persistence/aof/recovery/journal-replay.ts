/**
 * Completes an AOF from the journal that a crash has left (journal/journal.ts). It fills in only what a power failure can lose: a missing end,
 * or zeros. Any other difference, or another beginning, shows that the file is not the one that was journaled.
 */
import { dirname } from 'node:path';
import type { Disk } from '../../../../base/platform/platform.js';
import { isSystemError } from '../../../../base/platform/system-errors.js';
import { textFromBytes } from '../../../../base/resp/ascii.js';
import { unusedSuffix } from '../../rescued-files/kinds.js';
import { EMPTY_CHECKSUM, extendChecksum } from '../checksum.js';
import { presentSegments, segmentPaths } from '../journal/files.js';
import { isCorruptJournal, lastJournaledBytes, type JournaledBytes } from '../journal/records.js';
import type { Manifest } from '../manifest.js';
import { FailedFsyncs } from './failed-fsyncs.js';
import { readRange } from '../read-range.js';

type Done = (error: Error | null) => void;

const LOSS = ', so the AOF may lack the last synced writes';

/**
 * How the AOF relates to its journal.
 *
 * - `obsolete`: the journal is empty, or a rewrite has replaced its increment.
 * - `missing`: the manifest names the increment, but there is no such file.
 * - `mismatch`: the increment or the manifest is not the one that was journaled.
 * - `complete`, `short`, `zeroed`: the increment has all journaled bytes, lacks their end, or has zeros instead of some.
 */
export type JournalState = 'obsolete' | 'missing' | 'mismatch' | 'complete' | 'short' | 'zeroed';

export class JournalReplay {
  state: JournalState = 'obsolete';
  /** Why the journal may lack writes that the AOF lacks too, or null. Set by {@link compare}. */
  corruption: string | null = null;
  private target: { readonly path: string; readonly journaled: JournaledBytes } | null = null;

  /** @param report gets a sentence for the operator */
  constructor(
    private readonly disk: Disk,
    private readonly manifestPath: string,
    private readonly report: (text: string) => void,
  ) {}

  /** Whether the journal must be kept for its writes, although it cannot be applied. */
  get mayHaveOtherWrites(): boolean {
    return this.state === 'mismatch' || this.corruption !== null;
  }

  /** Up to here the increment is durable after {@link apply}. */
  syncedBytesOf(sequence: number): number {
    const journaled = this.target?.journaled;
    return journaled?.sequence === sequence ? journaled.offset + journaled.bytes.length : 0;
  }

  /** Compares the journal with the AOF, without changing either. */
  compare({ increments, incrementSequence, journal }: Manifest, done: Done): void {
    const { disk, manifestPath } = this;
    let journaled: JournaledBytes | null;
    try {
      const segments = presentSegments(disk, manifestPath).map((path) => disk.readFileSync(path));
      journaled = lastJournaledBytes(segments);
      if (segments.length < journal.length) this.corruption = `The AOF journal is missing${LOSS}`;
      else if (isCorruptJournal(segments)) this.corruption = `The AOF journal is corrupt${LOSS}`;
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return done(error);
    }
    if (journaled === null) return done(null);
    const { sequence } = journaled;
    if (sequence > incrementSequence) return this.handleMismatch(manifestPath, done);
    const increment = increments.find((each) => each.sequence === sequence);
    if (increment === undefined) return done(null);
    const path = `${dirname(manifestPath)}/${textFromBytes(increment.name)}`;
    if (disk.statusSync(path) !== null) return this.compareBytes(path, journaled, done);
    this.state = 'missing';
    done(null);
  }

  /** Adds the bytes that {@link compare} has found missing, and syncs the increment. No server may be using the files. */
  apply(done: Done): void {
    const { disk, manifestPath, state, target } = this;
    if (target === null) return done(null);
    const { path, journaled } = target;
    const { sequence, offset, bytes } = journaled;
    disk.open(path, 'update', (openError, handle) => {
      if (handle === null) return done(openError);
      const end: Done = (error) => {
        if (error === null && state !== 'complete')
          this.report(`Completed ${path} up to byte ${offset + bytes.length} from the AOF journal.`);
        handle.close(() => done(error));
      };
      const sync = (): void => new FailedFsyncs(disk, () => manifestPath).sync(handle, sequence, end);
      if (state === 'complete') return sync();
      handle.seek(offset);
      handle.write(bytes, (error) => (error === null ? sync() : end(error)));
    });
  }

  /** Renames the journal durably, because it may have the only copy of some writes. */
  setAside(done: Done): void {
    const { disk, manifestPath } = this;
    try {
      const suffix = unusedSuffix(disk, (each) =>
        segmentPaths(manifestPath).map((path) => `${path}.unused${each}`),
      );
      for (const path of presentSegments(disk, manifestPath)) {
        disk.renameSync(path, `${path}.unused${suffix}`);
        this.report(`Renamed ${path} to ${path}.unused${suffix}`);
      }
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return done(error);
    }
    disk.syncDirectory(dirname(manifestPath), done);
  }

  private compareBytes(path: string, journaled: JournaledBytes, done: Done): void {
    const { offset, bytes } = journaled;
    const present = Buffer.alloc(bytes.length);
    let length = 0;
    const consumeBlock = (block: Buffer): void => void (length += block.copy(present, length));
    const recordMatch = (state: JournalState): void => {
      this.state = state;
      this.target = { path, journaled };
      done(null);
    };
    readRange(this.disk, path, { start: offset, end: offset + bytes.length }, consumeBlock, (error) => {
      if (error !== null) return done(error);
      if (present.equals(bytes)) return recordMatch('complete');
      if (present.some((byte, at) => byte !== 0 && byte !== bytes[at]))
        return this.handleMismatch(path, done);
      let checksum = EMPTY_CHECKSUM;
      const extend = (block: Buffer): void => void (checksum = extendChecksum(checksum, block));
      readRange(this.disk, path, { start: 0, end: offset }, extend, (prefixError) => {
        if (prefixError !== null) done(prefixError);
        else if (checksum !== journaled.prefixChecksum) this.handleMismatch(path, done);
        else recordMatch(length < bytes.length ? 'short' : 'zeroed');
      });
    });
  }

  /** The checksums and the watermark of the AOF decide whether it may be loaded. */
  private handleMismatch(path: string, done: Done): void {
    this.state = 'mismatch';
    this.report(`The AOF journal is not used, because it does not match ${path}.`);
    done(null);
  }
}
