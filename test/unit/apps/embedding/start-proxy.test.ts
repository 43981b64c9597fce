/**
 * The proxy of embedded topologies. Seven programs share one event loop here, so the file runs among the unit tests, where a process
 * gets most of a core.
 */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { startCluster, startSentinelTopology } from '../../../../src/index.js';

const OPTIONS = { timeout: 180_000 };
const TIMEOUT_MS = 600_000;

test.each([{}, { tls: true, password: 'secret' }])(
  'a client of `proxy: true` stays connected over a failover and a reset, with %j',
  OPTIONS,
  async (options) => {
    const topology = await startSentinelTopology({
      proxy: true,
      fast: true,
      durable: true,
      downAfterMs: TIMEOUT_MS,
      ...options,
    });
    onTestFinished(() => topology.stop());
    const redis = new Redis({ ...topology.proxy.ioredis(), retryStrategy: () => null });
    onTestFinished(() => redis.disconnect());
    expect(await redis.incr('counter')).toBe(1);
    await (await topology.master()).kill();
    await topology.waitForFailover();
    expect(await redis.incr('counter')).toBe(2);
    await topology.reset();
    expect(await redis.get('counter')).toBeNull();
  },
);

test('the proxy of a cluster goes on after a reset has given the nodes new ids', OPTIONS, async () => {
  const cluster = await startCluster({ proxy: true, replicas: 0, nodeTimeoutMs: 15_000 });
  onTestFinished(() => cluster.stop());
  const redis = new Redis({ ...cluster.proxy.ioredis(), retryStrategy: () => null });
  onTestFinished(() => redis.disconnect());
  expect(await redis.incr('counter')).toBe(1);
  await (await cluster.master('counter')).kill();
  await cluster.reset();
  expect(await redis.incr('counter')).toBe(1);
  expect(await redis.dbsize()).toBe(1);
});

test('a proxy needs sentinels', async () => {
  await expect(startSentinelTopology({ proxy: true, sentinels: 0 })).rejects.toThrow(/needs sentinels/);
});
