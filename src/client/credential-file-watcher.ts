/** Secrets and certificates in files that are replaced while a program runs. */
import type { Logger } from '../base/log/logger.js';
import type { Disk } from '../base/platform/platform.js';

export type ChangeLog = Pick<Logger, 'notice' | 'warning'>;

export interface WatchedFiles<Value> {
  readonly paths: readonly string[];
  /** The subject of the log's lines, such as `certificate`. */
  readonly name: string;
  read(): Value;
  /** The value before the first reading, if there is one. */
  readonly former?: Value;
  /** The class of the errors that {@link read} throws for files that cannot be used. */
  readonly unusable: abstract new (...args: never[]) => Error;
}

/**
 * Reads the files, and returns a function that gives their present value. Changed files that cannot be used leave the former
 * value in place, because a tool may be in the middle of replacing them.
 * @throws the error of the first reading, unless there is a former value
 */
export function watchFiles<Value>(
  disk: Pick<Disk, 'versionSync'>,
  log: ChangeLog,
  files: WatchedFiles<Value>,
): () => Value {
  const versionOfFiles = (): string => files.paths.map((path) => disk.versionSync(path)).join(' ');
  let version = versionOfFiles();
  let value = files.former ?? files.read();
  const readAgain = (): boolean => {
    try {
      value = files.read();
      return true;
    } catch (error) {
      if (!(error instanceof files.unusable)) throw error;
      log.warning(`Keeping the former ${files.name}: ${error.message}`);
      return false;
    }
  };
  if (files.former !== undefined) readAgain();
  return () => {
    const present = versionOfFiles();
    if (present === version) return value;
    version = present;
    if (readAgain()) log.notice(`Using the changed ${files.name}: ${[...new Set(files.paths)].join(', ')}`);
    return value;
  };
}
