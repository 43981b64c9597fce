/** `startServeGroup`: a group of `vedette serve` for a test. */
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { expect, onTestFinished, test } from 'vitest';
import { startServeGroup } from '../../src/index.js';
import { needs } from '../support/programs.js';

needs('posix', 'loopback-addresses');

const LONG = { timeout: 300_000 };

test('a client counts on through a kill, a partition and a switchover, until a reset', LONG, async () => {
  await using group = await startServeGroup({ password: 'secret', directives: ['maxmemory 64mb'] });
  const redis = new Redis(group.ioredis()).on('error', () => undefined);
  onTestFinished(() => redis.disconnect());
  expect(await redis.incr('orders')).toBe(1);

  const first = await group.master();
  expect(await first.call('CONFIG', 'GET', 'maxmemory')).toContain(String(64 * 2 ** 20));
  await first.kill();
  expect(await redis.incr('orders')).toBe(2);
  const second = await group.waitForFailover();
  expect(second).not.toBe(first);
  await first.restart();
  await group.settled();

  group.partition([second], [...group.members.filter((member) => member !== second), 'clients']);
  expect(await redis.incr('orders')).toBe(3);
  const third = await group.waitForFailover();
  group.heal();
  await group.settled();

  expect(await group.switchover()).not.toBe(third);
  // Each member's own address reaches the master too.
  const client = await createClient({ url: first.url }).connect();
  expect(await client.incr('orders').finally(() => client.destroy())).toBe(4);
  expect(new Set(group.timeline().map(({ kind }) => kind))).toEqual(new Set(['fault', 'sighting']));

  await group.reset();
  expect(await redis.get('orders')).toBeNull();
});

test('with shards, a key keeps its value when its master is paused', LONG, async () => {
  await using group = await startServeGroup({ shards: 2 });
  const client = await createClient(group.nodeRedis()).connect();
  try {
    await client.set('user:1', 'ada');
    const master = await group.master('user:1');
    master.pause();
    expect(await client.get('user:1')).toBe('ada');
    expect(await group.master('user:1')).not.toBe(master);
  } finally {
    client.destroy();
  }
});
