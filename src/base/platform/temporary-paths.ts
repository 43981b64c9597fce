/**
 * The names of temporary files: `<prefix>-<pid>-<unique part>`. No name is used twice, so an attempt that was aborted cannot
 * write into the file of the next one. The pid shows whether the writer still runs.
 */
import { basename, dirname } from 'node:path';
import type { Platform } from './platform.js';

/** The minimum number of hexadecimal digits in the unique part. */
export const UNIQUE_DIGITS = 12;
const SUFFIX = new RegExp(`^-([1-9][0-9]{0,9})-[0-9a-f]{${UNIQUE_DIGITS},}$`);

export function temporaryPath(prefix: string, pid: number, unique: string): string {
  return `${prefix}-${pid}-${unique}`;
}

/** The prefix of the temporary files of `Disk.replaceFile`. */
export function replacementPrefix(path: string): string {
  return `${path}.tmp`;
}

/**
 * Removes the temporary files of processes that have ended. Must be called before this process makes a file with that
 * prefix: its own pid counts as that of an earlier process, because a server in a container always gets the same one.
 * @returns the paths of the removed files
 * @throws the system's error
 */
export function removeLeftovers(
  { disk, processes }: Pick<Platform, 'disk' | 'processes'>,
  prefix: string,
): string[] {
  const [directory, stem] = [dirname(prefix), basename(prefix)];
  if (disk.statusSync(directory)?.isDirectory !== true) return [];
  const removed: string[] = [];
  for (const name of disk.listDirectorySync(directory)) {
    const match = name.startsWith(stem) ? SUFFIX.exec(name.slice(stem.length)) : null;
    if (match === null) continue;
    const pid = Number(match[1]);
    if (pid !== processes.pid && processes.isRunning(pid)) continue;
    const path = `${directory}/${name}`;
    disk.unlinkSync(path);
    removed.push(path);
  }
  return removed;
}
