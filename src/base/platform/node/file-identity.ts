/** Identifies a file as distinct from its copies, and detects when the kernel's page cache was lost. */
import { fstatSync, readFileSync, realpathSync, statSync, type BigIntStats } from 'node:fs';
import { basename } from 'node:path';
import type { FileIdentity } from '../platform.js';
import { isSystemError } from '../system-errors.js';

/** These file systems have a directory in /sys/fs that is recreated at each mount. */
const FILE_SYSTEMS = ['ext4', 'xfs', 'f2fs'];

let hasCreationTimes: boolean | undefined;

export function fileIdentity(path: string): FileIdentity | null {
  const status = orNull(() => statSync(path, { bigint: true }));
  return status === null ? null : { id: idOf(status), cacheId: cacheIdOf(status) };
}

export function idOfOpenFile(descriptor: number): string {
  return idOf(fstatSync(descriptor, { bigint: true }));
}

/**
 * The id includes the creation time, because inode numbers are reused immediately. It omits the device number, which changes between boots.
 */
function idOf({ ino, birthtimeNs }: BigIntStats): string {
  hasCreationTimes ??= reportsCreationTimes();
  return hasCreationTimes ? `${ino}:${birthtimeNs}` : String(ino);
}

/**
 * Whether creation times are reliable. Windows gives a file the creation time of the one that it replaces. Where Linux lacks statx(2), or a
 * container forbids it, Node reports the last change instead. This is detected on /proc, which has no creation time.
 */
function reportsCreationTimes(): boolean {
  if (process.platform !== 'linux') return process.platform !== 'win32';
  const status = orNull(() => statSync('/proc/version', { bigint: true }));
  return status === null || status.birthtimeNs !== status.ctimeNs;
}

/** Null where a new mount cannot be seen. The mount id is useless for this, because each new container has a different one. */
function cacheIdOf({ dev }: BigIntStats): string | null {
  const boot = textOf('/proc/sys/kernel/random/boot_id');
  if (boot === null) return null;
  const [major, minor] = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xffffff00n)];
  const device = orNull(() => realpathSync(`/sys/dev/block/${major}:${minor}`));
  if (device === null) return null;
  const mounts = FILE_SYSTEMS.flatMap(
    (name) => orNull(() => statSync(`/sys/fs/${name}/${basename(device)}`).ino) ?? [],
  );
  return mounts.length === 0 ? null : [boot, dev, textOf(`${device}/diskseq`), ...mounts].join(':');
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
