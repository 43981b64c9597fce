/** Files that only their owner may read. */
import { chown, stat } from 'node:fs/promises';
import { unless } from '../system-errors.js';

/** A backup has all data of the servers, so other users may not read it. */
export const PRIVATE_FILE_MODE = 0o600;
export const PRIVATE_FOLDER_MODE = 0o700;

/** A file that root writes must not lock the folder's owner out. Some file systems have no owners, or do not trust root. */
export async function giveToOwnerOf(folder: string, path: string): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  const { uid, gid } = await stat(folder);
  if (uid !== 0) await chown(path, uid, gid).catch(unless('EPERM', 'ENOTSUP', 'ENOSYS', 'EINVAL'));
}
