/** Tells a file from its copies, and one life of the kernel's cache from the next. */
import { readFileSync, realpathSync, statSync, type BigIntStats } from 'node:fs';
import { basename } from 'node:path';
import type { FileIdentity } from '../platform.js';
import { isSystemError } from '../system-errors.js';

/** These file systems have a folder in /sys/fs that is made anew at each mount. */
const FILE_SYSTEMS = ['ext4', 'xfs', 'f2fs'];
/** A file that is written in one go gets its last bytes within this time after its creation. */
const WRITING_NS = 5_000_000_000n;

export function fileIdentity(path: string): FileIdentity | null {
  const status = orNull(() => statSync(path, { bigint: true }));
  if (status === null) return null;
  // Inode numbers are reused at once, and device numbers change between boots.
  return { id: `${status.ino}:${status.birthtimeNs}`, cacheId: cacheIdOf(status), isCopy: isCopy(status) };
}

/**
 * A copy that keeps the times was modified before it was created, and a copy over an existing file long after. Windows gives a
 * file the time of creation of the one that it replaces.
 */
function isCopy({ birthtimeNs, mtimeNs, ctimeNs }: BigIntStats): boolean {
  // Without times of creation Node reports 0, or the time of the last change.
  if (process.platform === 'win32' || birthtimeNs === 0n || birthtimeNs === ctimeNs) return false;
  return mtimeNs < birthtimeNs || mtimeNs > birthtimeNs + WRITING_NS;
}

/** The id of the mount is of no use, because each new container has another one. */
function cacheIdOf({ dev }: BigIntStats): string | null {
  const boot = textOf('/proc/sys/kernel/random/boot_id');
  if (boot === null) return null;
  const [major, minor] = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xffffff00n)];
  const device = orNull(() => realpathSync(`/sys/dev/block/${major}:${minor}`));
  if (device === null) return `${boot}:${dev}`;
  const mounts = FILE_SYSTEMS.flatMap(
    (name) => orNull(() => statSync(`/sys/fs/${name}/${basename(device)}`).ino) ?? [],
  );
  return [boot, dev, textOf(`${device}/diskseq`), ...mounts].join(':');
}

function textOf(path: string): string | null {
  return orNull(() => readFileSync(path, 'latin1').trim());
}

/** Null where the system does not have the file, or does not show it. */
function orNull<Value>(read: () => Value): Value | null {
  try {
    return read();
  } catch (error) {
    if (isSystemError(error)) return null;
    throw error;
  }
}
