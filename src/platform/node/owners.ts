/** Files that only their owner may read. */
import { chown, stat } from 'node:fs/promises';

/** A backup has all data of the servers, so other users may not read it. */
export const PRIVATE_FILE_MODE = 0o600;
export const PRIVATE_FOLDER_MODE = 0o700;

/** A file that root writes must not lock the folder's owner out. Some file systems have no owners, or do not trust root. */
export async function giveToOwnerOf(folder: string, path: string): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  const { uid, gid } = await stat(folder);
  if (uid === 0) return;
  await chown(path, uid, gid).catch((error: NodeJS.ErrnoException) => {
    if (!['EPERM', 'ENOTSUP', 'ENOSYS', 'EINVAL'].includes(error.code ?? '')) throw error;
  });
}
