import { expect, test } from 'vitest';
import { controlGroupLimitBytes } from '../../../src/platform/node/control-group.js';

const V1 = '/sys/fs/cgroup/memory';
const V2 = '/sys/fs/cgroup';

test.each<[string, string, Record<string, string>, number]>([
  ['another system', '', {}, Infinity],
  ['no limit', '0::/\n', { [`${V2}/memory.max`]: 'max\n' }, Infinity],
  ['a container', '0::/\n', { [`${V2}/memory.max`]: '5000\n', [`${V2}/memory.high`]: 'max\n' }, 5000],
  ['MemoryHigh', '0::/a\n', { [`${V2}/a/memory.max`]: '5000\n', [`${V2}/a/memory.high`]: '4000\n' }, 4000],
  ['a group above', '0::/a/b\n', { [`${V2}/a/b/memory.max`]: 'max\n', [`${V2}/a/memory.max`]: '300\n' }, 300],
  ['version 1', '3:cpu:/c\n2:cpuset,memory:/a\n0::/\n', { [`${V1}/a/memory.limit_in_bytes`]: '700\n' }, 700],
  ['its own group at the root', '2:memory:/docker/1\n', { [`${V1}/memory.limit_in_bytes`]: '900\n' }, 900],
  [
    'a hidden group above',
    '2:memory:/ecs/task/1\n',
    {
      [`${V1}/memory.limit_in_bytes`]: '900\n',
      [`${V1}/memory.stat`]: 'rss 1\nhierarchical_memory_limit 512\n',
    },
    512,
  ],
])('the memory limit with %s', (_name, groups, files, limitBytes) => {
  const read = (path: string): string => (path === '/proc/self/cgroup' ? groups : (files[path] ?? ''));
  expect(controlGroupLimitBytes(read)).toBe(limitBytes);
});
