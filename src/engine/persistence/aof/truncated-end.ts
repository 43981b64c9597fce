/** Saves the incomplete end of an AOF before a start removes it. A corrupt length looks the same, and hides complete writes. */
import type { Disk } from '../../../base/platform/platform.js';
import type { TemporaryFile } from '../temporary-files.js';
import type { LogDirectory } from './log-directory.js';

const BLOCK_BYTES = 1024 * 1024;

/** @param done gets the path of the copy, or the system's error */
export function saveEnd(
  disk: Disk,
  directory: LogDirectory,
  name: string,
  offset: number,
  done: (outcome: string | Error) => void,
): void {
  let path = `${directory.pathOf(name)}.truncated-${offset}`;
  while (disk.statusSync(path) !== null) path += '+';
  let copy: TemporaryFile;
  try {
    copy = directory.temporaries.create('base');
  } catch (error) {
    return done(error as Error);
  }
  disk.open(directory.pathOf(name), 'read', (openError, source) => {
    const finish = (outcome: string | Error): void => {
      source?.close(() => undefined);
      copy.discard();
      done(outcome);
    };
    if (source === null) return finish(openError!);
    const copyBlock = (): void =>
      source.read(BLOCK_BYTES, (readError, bytes) => {
        if (readError !== null) return finish(readError);
        try {
          if (bytes.length > 0) copy.handle.writeSync(bytes);
          else copy.publishSync(path);
        } catch (error) {
          return finish(error as Error);
        }
        if (bytes.length > 0) copyBlock();
        else finish(path);
      });
    source.seek(offset);
    copyBlock();
  });
}
