/** The memory limit that Linux's control groups put on this process: that of a container, or `MemoryMax` of systemd. */
import { existsSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';

/**
 * The usual mount points, and the files with a limit. Above `memory.high` the kernel nearly stops the process. `memory.stat` has the
 * limit of groups that a container cannot see, such as its task in ECS.
 */
const VERSION_1 = { root: '/sys/fs/cgroup/memory', files: ['memory.limit_in_bytes', 'memory.stat'] };
const VERSION_2 = { root: '/sys/fs/cgroup', files: ['memory.max', 'memory.high'] };
const LIMIT = /^(?:hierarchical_memory_limit )?([0-9]+)$/m;

/** The lowest limit of the process's groups and of the groups above them; Infinity if there is none. */
export function controlGroupLimitBytes(read: (path: string) => string = textOrNothing): number {
  let limitBytes = Infinity;
  for (const line of read('/proc/self/cgroup').split('\n')) {
    const [, controllers, group] = /^[0-9]+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (group === undefined || (controllers !== '' && !controllers.split(',').includes('memory'))) continue;
    const { root, files } = controllers === '' ? VERSION_2 : VERSION_1;
    // A container may have its own group mounted at the root, so the longer paths need not exist.
    for (let path = posix.normalize(group); ; path = posix.dirname(path)) {
      for (const file of files) {
        const bytes = Number(LIMIT.exec(read(posix.join(root, path, file)))?.[1]);
        if (bytes > 0) limitBytes = Math.min(limitBytes, bytes);
      }
      if (path === '/') break;
    }
  }
  return limitBytes;
}

/** Other systems have none of these files, and Linux has only some. */
function textOrNothing(path: string): string {
  try {
    // An exception costs many times as much as this question.
    return existsSync(path) ? readFileSync(path, 'latin1') : '';
  } catch {
    return '';
  }
}
