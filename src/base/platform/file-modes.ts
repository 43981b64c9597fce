/** The permissions of the files that hold data or passwords. */
import type { Disk } from './platform.js';
import { PRIVATE_FILE_MODE } from './backup-storage.js';

/** A file that replaces another keeps its mode, which an operator may have chosen. A new one is private. */
export function modeForReplacing(disk: Pick<Disk, 'statusSync'>, path: string): number {
  const status = disk.statusSync(path);
  return status?.isFile === true ? status.mode & 0o777 : PRIVATE_FILE_MODE;
}
