import { expect, test } from 'vitest';
import { guardSetting } from '../../../../src/apps/topologies/data-loss-guard-setting.js';
import { startCluster, startSentinelTopology, startServer } from '../../../../src/index.js';

const valueFor = (...args: Parameters<typeof guardSetting>) => guardSetting(...args)['data-loss-guards'];

test('a topology has the guards only if a setting or a line of its servers asks for safety', () => {
  const plain = { hasGuards: false };
  expect(valueFor(plain, 'vedette', ['maxmemory 1gb', 'min-replicas-to-acknowledge 0'])).toBe('no');
  expect(valueFor({ hasGuards: true }, 'vedette', [])).toBe('yes');
  expect(valueFor({ ...plain, isDurable: true }, 'vedette', [])).toBe('yes');
  for (const line of [
    'data-loss-guards yes',
    'min-replicas-to-acknowledge "1"',
    'replica-refuse-empty-master YES',
  ])
    expect(valueFor(plain, 'vedette', [line])).toBe('yes');
});

test('a kept member keeps its setting until the guards are asked for, and loses it under a stock engine', () => {
  expect(valueFor({ hasGuards: false }, 'vedette', [], ['data-loss-guards yes'])).toBe('yes');
  expect(valueFor({ hasGuards: true }, 'vedette', [], ['data-loss-guards no'])).toBe('yes');
  expect(valueFor({ hasGuards: true }, 'stock', [], ['data-loss-guards no'])).toBeNull();
});

test.each([
  [{}, 'no'],
  [{ guards: true }, 'yes'],
  [{ directives: ['data-loss-guards yes'] }, 'yes'],
])('with %j every started server has data-loss-guards %s', async (options, value) => {
  const [server, group, cluster] = await Promise.all([
    startServer(options),
    startSentinelTopology({ ...options, replicas: 1, sentinels: 1 }),
    startCluster({ ...options, masters: 1, replicas: 0 }),
  ]);
  try {
    for (const member of [server, ...group.servers, ...cluster.nodes])
      expect(await member.call('CONFIG', 'GET', 'data-loss-guards')).toEqual(['data-loss-guards', value]);
  } finally {
    await Promise.all([server.stop(), group.stop(), cluster.stop()]);
  }
});
