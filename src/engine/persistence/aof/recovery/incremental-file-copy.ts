/**
 * Replaces an increment whose fsync has failed by a copy (failed-fsyncs.ts). Until a reboot the kernel's cache usually has the whole file.
 * Otherwise it has a hole behind its synced part, and the copy ends before that, as after a power failure.
 */
import { isSystemError } from '../../../../base/platform/system-errors.js';
import type { Server } from '../../../server/server.js';
import type { TemporaryFile } from '../../temporary-files.js';
import { CommandReader } from '../command-reader.js';
import { FileChecksums } from '../file-checksums.js';
import type { AofDirectory } from '../aof-directory.js';
import type { AofFile } from '../manifest.js';
import { readRange } from '../read-range.js';

type Done = (error: Error | null) => void;

export class IncrementalFileCopy {
  private readonly reader = new CommandReader();
  private readonly checksums = new FileChecksums();
  /** The end of the first wrong checksum. */
  private mismatchEnd: number | null = null;

  /** @param syncedBytes corruption before this offset has another cause, and is left for the load to report */
  constructor(
    private readonly server: Pick<Server, 'log' | 'platform'>,
    private readonly directory: AofDirectory,
    private readonly increment: AofFile,
    private readonly syncedBytes: number,
  ) {}

  run(done: Done): void {
    const { server, directory, increment } = this;
    const { disk } = server.platform;
    const path = directory.pathOf(increment.name);
    let copy: TemporaryFile;
    try {
      copy = directory.temporaries.create('increment');
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return done(error);
    }
    const end: Done = (error) => {
      copy.discard();
      done(error);
    };
    const publish: Done = (error) => {
      if (error !== null) return end(error);
      try {
        copy.replace(path);
      } catch (thrown) {
        if (!isSystemError(thrown)) throw thrown;
        return end(thrown);
      }
      server.log.warning(`Replaced ${increment.name} by a copy, because an fsync of it had failed.`);
      disk.syncDirectory(directory.path, end);
    };
    const sync: Done = (error) => (error === null ? copy.handle.sync(publish) : end(error));
    const consumeBlock = (block: Buffer): void => {
      copy.handle.writeSync(block);
      this.verify(block);
    };
    readRange(disk, path, { start: 0, end: Infinity }, consumeBlock, (error) =>
      error === null ? this.cutHole(copy, sync) : end(error),
    );
  }

  /** A later checksum may accept an edit, so only a malformed file is not read to its end. */
  private verify(block: Buffer): void {
    const { reader, checksums } = this;
    if (reader.malformation !== null) return;
    reader.feed(block);
    while (reader.malformation === null) {
      const start = reader.completeBytes;
      const kind = reader.next();
      if (kind === 'more') return;
      if (kind !== 'annotation') continue;
      checksums.onAnnotation(reader.annotation, reader.checksumAt(start), reader.completeBytes);
      this.mismatchEnd = checksums.mismatch === null ? null : (this.mismatchEnd ?? reader.completeBytes);
    }
  }

  /** The length before the hole; null without one. A start that has failed to sync the file does not know its synced part. */
  private get intactBytes(): number | null {
    const { reader, checksums, mismatchEnd, syncedBytes } = this;
    if (mismatchEnd === null && reader.malformation === null) return null;
    if ((mismatchEnd ?? reader.completeBytes + 1) <= syncedBytes) return null;
    const knownBytes = Math.max(syncedBytes, checksums.verifiedBytes);
    return knownBytes === 0 && mismatchEnd === null ? reader.completeBytes : knownBytes;
  }

  /**
   * Truncates the copy before the hole. If later files have writes, they depend on those after the hole, so the load then reports it too.
   */
  private cutHole(copy: TemporaryFile, done: Done): void {
    const { directory, increment, intactBytes } = this;
    const isLast = directory.manifest.increments.every(
      ({ name, sequence }) => sequence <= increment.sequence || directory.sizeOf(name) === 0,
    );
    if (intactBytes === null || !isLast) return done(null);
    const cause = `A failed fsync has left a hole in ${increment.name}, so its bytes from ${intactBytes} on are not loaded.`;
    directory.rescuedFiles.saveTruncatedEnd(
      directory.pathOf(increment.name),
      intactBytes,
      cause,
      (problem) => (problem === null ? copy.handle.truncate(intactBytes, done) : done(new Error(problem))),
    );
  }
}
