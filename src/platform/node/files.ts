/** Files with promises, for the folders of backups. Servers use {@link Disk}. */
export { link, mkdir, open, readdir, rename, rmdir, stat, unlink } from 'node:fs/promises';
export type { FileHandle as OpenFile } from 'node:fs/promises';
