/** Saves the incomplete end of an AOF before a start removes it. A corrupt length looks the same, and hides complete writes. */
import type { Disk } from '../../../base/platform/platform.js';
import type { TemporaryFile } from '../temporary-files.js';
import type { AofDirectory } from './aof-directory.js';
import { readRange } from './read-range.js';

/** @param done gets the path of the copy, or the system's error */
export function saveEnd(
  disk: Disk,
  directory: AofDirectory,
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
  const consumeBlock = (block: Buffer): void => copy.handle.writeSync(block);
  readRange(disk, directory.pathOf(name), { start: offset, end: Infinity }, consumeBlock, (copyError) => {
    let outcome = copyError ?? path;
    try {
      if (copyError === null) copy.publishSync(path);
    } catch (error) {
      outcome = error as Error;
    }
    copy.discard();
    done(outcome);
  });
}
