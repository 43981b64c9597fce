/** Tells a file from its copies, and one life of the kernel's cache from the next. */
import { fstatSync, readFileSync, realpathSync, statSync, type BigIntStats } from 'node:fs';
import { basename } from 'node:path';
import type { FileIdentity } from '../platform.js';
import { isSystemError } from '../system-errors.js';

/** These file systems have a folder in /sys/fs that is made anew at each mount. */
const FILE_SYSTEMS = ['ext4', 'xfs', 'f2fs'];

let hasCreationTimes: boolean | undefined;

export function fileIdentity(path: string): FileIdentity | null {
  const status = orNull(() => statSync(path, { bigint: true }));
  return status === null ? null : { id: idOf(status), cacheId: cacheIdOf(status) };
}

export function idOfOpenFile(descriptor: number): string {
  return idOf(fstatSync(descriptor, { bigint: true }));
}

/** Inode numbers are reused at once, and device numbers change between boots. */
function idOf({ ino, birthtimeNs }: BigIntStats): string {
  hasCreationTimes ??= tellsCreationTimes();
  return hasCreationTimes ? `${ino}:${birthtimeNs}` : String(ino);
}

/**
 * Windows gives a file the time of creation of the one that it replaces. Where Linux lacks statx(2), or a container forbids it, Node
 * reports the last change instead. That shows at /proc, which has no time of creation.
 */
function tellsCreationTimes(): boolean {
  if (process.platform !== 'linux') return process.platform !== 'win32';
  const status = orNull(() => statSync('/proc/version', { bigint: true }));
  return status === null || status.birthtimeNs !== status.ctimeNs;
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
