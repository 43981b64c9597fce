/**
 * Limits `maxclients` to the number of files that the operating system lets this process open. Node raises that limit
 * to its maximum when it starts.
 */

import type { ServerConfig } from '../../base/config/server-config.js';
import type { Logger } from '../../base/log/logger.js';
import type { Disk } from '../../base/platform/platform.js';

/** Redis reserves this number of file descriptors. It is the minimum reserve here too. */
const MIN_RESERVED_DESCRIPTORS = 32;
/**
 * No client gets one of the last file descriptors. They are for what may be open simultaneously: a snapshot, an AOF rewrite and a
 * configuration rewrite with their directories, the AOF's files, the transfer from a master, and the pipes of a child process.
 */
const SPARE_DESCRIPTORS = 20;
/** The descriptors that are always open besides the listeners: the AOF, the link to a master, and Node's own for signals and errors. */
const PERMANENT_DESCRIPTORS = 6;

type ProcessFiles = Pick<Disk, 'readFileSync' | 'listDirectorySync'>;

/** Null if the system does not report a limit. */
export function openFilesLimit(disk: Pick<Disk, 'readFileSync'>): number | null {
  try {
    const limits = disk.readFileSync('/proc/self/limits').latin1Slice();
    const soft = /^Max open files +(\d+)/m.exec(limits)?.[1];
    return soft === undefined ? null : Number(soft);
  } catch {
    return null;
  }
}

/** Null if the system does not report the number. Node's own descriptors differ from release to release. */
function openDescriptors(disk: ProcessFiles): number | null {
  try {
    return disk.listDirectorySync('/proc/self/fd').length;
  } catch {
    return null;
  }
}

/** The descriptors that the server needs besides those of its clients. Called before it listens. */
function reservedDescriptors({ values }: ServerConfig, disk: ProcessFiles): number {
  const open = openDescriptors(disk);
  if (open === null) return MIN_RESERVED_DESCRIPTORS;
  const ports = [values.port > 0, values['tls-port'] > 0, values['cluster-enabled']].filter(Boolean).length;
  const listeners = ports * values.bind.length + (values.unixsocket === '' ? 0 : 1);
  return Math.max(MIN_RESERVED_DESCRIPTORS, open + listeners + PERMANENT_DESCRIPTORS + SPARE_DESCRIPTORS);
}

/** The lowest descriptor that no client may have. It keeps the spare ones free when links to other servers take more than the reserve. */
export function firstSpareDescriptor(disk: ProcessFiles): number {
  const limit = openFilesLimit(disk) ?? Infinity;
  // With a very low limit fewer descriptors are kept spare, so that an operator can still connect.
  return limit - Math.min(SPARE_DESCRIPTORS, Math.floor((limit - (openDescriptors(disk) ?? 0)) / 3));
}

/** Lowers `maxclients` to the possible value with a warning, and refuses CONFIG SET of a higher one. */
export function limitClients(config: ServerConfig, disk: ProcessFiles, log: Logger): void {
  const limit = openFilesLimit(disk);
  if (limit === null) return;
  const possible = Math.max(1, limit - reservedDescriptors(config, disk));
  const wanted = config.values.maxclients;
  if (wanted > possible) {
    log.warning(
      `Current maximum open files is ${limit}. maxclients has been reduced from ${wanted} to ${possible} to ` +
        "compensate for low ulimit. If you need higher maxclients increase 'ulimit -n'.",
    );
    config.assign('maxclients', possible);
  }
  config.applyWith(['maxclients'], (_changed, done) => {
    done(
      config.values.maxclients <= possible
        ? null
        : `The operating system is not able to handle the specified number of clients, try with ${possible}`,
    );
  });
}
