/** The limits that Linux's control groups put on this process: those of a container, or `MemoryMax` and `CPUQuota` of systemd. */
import { existsSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';

const ROOT = '/sys/fs/cgroup';
/**
 * The files with a memory limit. Above `memory.high` the kernel nearly stops the process. `memory.stat` has the
 * limit of groups that a container cannot see, such as its task in ECS.
 */
const MEMORY_FILES = { 1: ['memory.limit_in_bytes', 'memory.stat'], 2: ['memory.max', 'memory.high'] };
const LIMIT = /^(?:hierarchical_memory_limit )?([0-9]+)$/m;
/** These files together have the quota and its period. */
const CPU_FILES = { 1: ['cpu.cfs_quota_us', 'cpu.cfs_period_us'], 2: ['cpu.max'] };

type Read = (path: string) => string;

/** The lowest limit of the process's cgroups and their ancestors; Infinity if there is none. */
export function cgroupMemoryLimitBytes(read: Read = textOrNothing): number {
  let limitBytes = Infinity;
  for (const { directory, version } of groupsOf('memory', read)) {
    for (const file of MEMORY_FILES[version]) {
      const bytes = Number(LIMIT.exec(read(posix.join(directory, file)))?.[1]);
      if (bytes > 0) limitBytes = Math.min(limitBytes, bytes);
    }
  }
  return limitBytes;
}

/** The lowest quota of the process's cgroups and their ancestors. */
export function cgroupCpuQuotaCores(read: Read = textOrNothing): number {
  let cores = Infinity;
  for (const { directory, version } of groupsOf('cpu', read)) {
    const [quota, period] = CPU_FILES[version]
      .flatMap((file) => read(posix.join(directory, file)).split(' '))
      .map(Number);
    if (quota > 0 && period > 0) cores = Math.min(cores, quota / period);
  }
  return cores;
}

/** The process's cgroups and their ancestors, at the usual mount points. */
function* groupsOf(controller: string, read: Read): Iterable<{ directory: string; version: 1 | 2 }> {
  for (const line of read('/proc/self/cgroup').split('\n')) {
    const [, controllers, group] = /^[0-9]+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (group === undefined || (controllers !== '' && !controllers.split(',').includes(controller))) continue;
    const version = controllers === '' ? 2 : 1;
    // A container may have its own group mounted at the root, so the longer paths need not exist.
    for (let path = posix.normalize(group); ; path = posix.dirname(path)) {
      yield { directory: posix.join(ROOT, version === 1 ? controller : '', path), version };
      if (path === '/') break;
    }
  }
}

/** Other systems have none of these files, and Linux has only some. */
function textOrNothing(path: string): string {
  try {
    // Checks for existence first, because an exception costs many times as much.
    return existsSync(path) ? readFileSync(path, 'latin1') : '';
  } catch {
    return '';
  }
}
