import { expect, test } from 'vitest';
import { cgroupMemoryLimitBytes, cgroupCpuQuotaCores } from '../../../../../src/base/platform/node/cgroup.js';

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
  expect(cgroupMemoryLimitBytes(read)).toBe(limitBytes);
});

test.each<[string, string, Record<string, string>, number]>([
  ['no quota', '0::/\n', { [`${V2}/cpu.max`]: 'max 100000\n' }, Infinity],
  ['a group above', '0::/a/b\n', { [`${V2}/a/cpu.max`]: '25000 100000\n' }, 0.25],
  [
    'version 1',
    '3:cpu,cpuacct:/c\n',
    {
      [`${V2}/cpu/c/cpu.cfs_quota_us`]: '50000\n',
      [`${V2}/cpu/c/cpu.cfs_period_us`]: '100000\n',
      [`${V2}/cpu/cpu.cfs_quota_us`]: '-1\n',
    },
    0.5,
  ],
])('the CPU quota is read with %s', (_, groups, files, cores) => {
  expect(cgroupCpuQuotaCores((path) => (path === '/proc/self/cgroup' ? groups : (files[path] ?? '')))).toBe(
    cores,
  );
});
