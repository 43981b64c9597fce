/** Finds the files in a directory that look like the data of a server. */
import { join } from 'node:path';
import type { Disk } from '../../base/platform/platform.js';
import { isSystemError } from '../../base/platform/system-errors.js';

const DATA_FILE = /^(?!temp-).*\.(rdb|aof)(\.(gz|zst|age|bak|old|unloaded-\d+))?$/;
/** A volume that is mounted one level off has its AOF at this depth. */
const MAX_DEPTH = 2;
/** Limits the search, because `--dir` may contain many unrelated files. */
const MAX_ENTRIES = 2000;

/** The paths of the non-empty data files, relative to the directory, the shallowest first. */
export function dataFilesIn(disk: Disk, directory: string): string[] {
  const found: string[] = [];
  const queue = disk.listDirectorySync(directory).map((name) => ({ name, path: name, depth: 0 }));
  for (let index = 0; index < Math.min(queue.length, MAX_ENTRIES); index++) {
    const { name, path, depth } = queue[index];
    try {
      const status = disk.statusSync(join(directory, path));
      if (status?.isFile === true && status.sizeBytes > 0 && DATA_FILE.test(name)) found.push(path);
      if (status?.isDirectory !== true || depth === MAX_DEPTH || name.startsWith('.')) continue;
      for (const child of disk.listDirectorySync(join(directory, path)))
        queue.push({ name: child, path: join(path, child), depth: depth + 1 });
    } catch (error) {
      // Skips inaccessible directories such as lost+found, because no server of this system user can have put data there.
      if (
        !isSystemError(error) ||
        !('code' in error) ||
        !['EACCES', 'EPERM', 'ELOOP'].includes(String(error.code))
      )
        throw error;
    }
  }
  return found;
}
