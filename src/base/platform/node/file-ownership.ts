/** Files that only their owner may read. */
import { chown, stat } from 'node:fs/promises';
import { ignoringErrors } from '../system-errors.js';

/**
 * Gives a file to the owner of its directory, whom a file written by root must not lock out. Some file systems have no owners, or do not
 * trust root.
 */
export async function chownToOwnerOf(directory: string, path: string): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  const { uid, gid } = await stat(directory);
  if (uid !== 0) await chown(path, uid, gid).catch(ignoringErrors('EPERM', 'ENOTSUP', 'ENOSYS', 'EINVAL'));
}
