/** Copies a part of the AOF or of the replication stream into a rescued file, which appears only when it is complete and durable. */
import { dirname } from 'node:path';
import type { Disk } from '../../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { EMPTY_CHECKSUM, extendChecksum } from '../aof/checksum.js';
import { readRange } from '../aof/read-range.js';
import type { TemporaryFile, TemporaryFiles } from '../temporary-files.js';
import type { RescuedFile } from './kinds.js';
import { problemOf, type Written } from './save-problem.js';

export interface Excerpt {
  /** An upper bound. */
  readonly sizeBytes: number;
  /** @param write returns false after a failure, so that the excerpt can end early */
  copyTo(write: (bytes: Buffer) => boolean, done: (problem: string | null) => void): void;
}

/**
 * @param namesakes the files of earlier attempts. One that begins with the excerpt is kept in place of a new file, because a crash may have
 * come after a part of its source was cut off.
 */
export function writeExcerpt(
  disk: Disk,
  temporaries: TemporaryFiles,
  excerpt: Excerpt,
  namesakes: readonly RescuedFile[],
  newPath: () => string,
  done: Written,
): void {
  let file: TemporaryFile | undefined;
  let problem: Error | string | null = null;
  let [sizeBytes, checksum] = [0, EMPTY_CHECKSUM];
  const attempt = (work: () => void): boolean => {
    try {
      if (problem === null) work();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      problem = error;
    }
    return problem === null;
  };
  const end = (path?: string): void => {
    file?.discard();
    if (problem !== null || path === undefined) return done(problemOf(problem));
    disk.syncDirectory(dirname(path), (error) => done(problemOf(error), path));
  };
  const publish = (copy: TemporaryFile, index: number): void => {
    const other = namesakes.at(index);
    if (other === undefined)
      return copy.handle.sync((error) => {
        let path: string | undefined;
        problem = error;
        attempt(() => copy.replace((path = newPath())));
        end(path);
      });
    let otherChecksum = EMPTY_CHECKSUM;
    const extend = (block: Buffer): void => void (otherChecksum = extendChecksum(otherChecksum, block));
    readRange(disk, other.path, { start: 0, end: sizeBytes }, extend, (error) =>
      error === null && otherChecksum === checksum ? end(other.path) : publish(copy, index + 1),
    );
  };
  const write = (bytes: Buffer): boolean => {
    sizeBytes += bytes.length;
    checksum = extendChecksum(checksum, bytes);
    return attempt(() => (file ??= temporaries.create('stream')).handle.writeSync(bytes));
  };
  excerpt.copyTo(write, (readProblem) => {
    problem ??= readProblem;
    if (problem === null && file !== undefined) publish(file, 0);
    else end();
  });
}

/** The bytes of a file from an offset on. */
export function endOfFile(disk: Disk, path: string, offset: number): Excerpt {
  return {
    sizeBytes: (disk.statusSync(path)?.sizeBytes ?? offset) - offset,
    copyTo: (write, done) =>
      readRange(disk, path, { start: offset, end: Infinity }, write, (error) =>
        done(error && systemErrorText(error)),
      ),
  };
}
