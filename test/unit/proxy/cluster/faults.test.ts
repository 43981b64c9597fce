/** The proxy of a cluster while masters fail, slots move and shards come and go. */
import { describe, expect, it } from 'vitest';
import { keySlot } from '../../../../src/resp/key-slot.js';
import { moveWholeSlots } from '../../../../src/simulator/run/whole-slot-move.js';
import { ProxiedCluster, SERVED, type VirtualClient } from '../../../support/proxied-cluster.js';
import { ErrorReply } from '../../../support/resp.js';

const KEYS = ['a', 'b', 'c'];

/** Increments a key of each shard until the condition has held for a moment. Returns the longest wait for the replies. */
function longestPauseUntil({ world }: ProxiedCluster, client: VirtualClient, isOver: () => boolean): number {
  const limitMs = world.nowMs + 20_000;
  let count = Number(client.call('GET a'));
  let longestMs = 0;
  for (let endMs = Infinity; world.nowMs < endMs;) {
    const startMs = world.nowMs;
    count++;
    expect(client.pipeline(...KEYS.map((key) => `INCR ${key}`))).toEqual([count, count, count]);
    longestMs = Math.max(longestMs, world.nowMs - startMs);
    if (endMs === Infinity && isOver()) endMs = world.nowMs + 100;
    expect(world.nowMs).toBeLessThan(limitMs);
  }
  return longestMs;
}

it('gives the true replies to the commands in flight at a master that is lost', () => {
  const cluster = new ProxiedCluster();
  const client = cluster.connect();
  client.call('INCR b');
  cluster.network.partitionOneWay(['m1'], ['proxy']);
  client.send('INCR b', 'INCR a', 'MULTI', 'INCR b', 'EXEC', 'MGET a b');
  cluster.world.advance(20);
  cluster.world.losePower('m1');
  expect(client.take(6)).toEqual([2, 1, 'OK', 'QUEUED', [3], ['1', '3']]);
  expect(cluster.proxy.counters.failovers).toBe(1);
});

it('meets the targets for a killed master and for a hand-over, in virtual time', () => {
  const cluster = new ProxiedCluster();
  const client = cluster.connect();
  longestPauseUntil(cluster, client, () => true);
  cluster.world.kill('m1');
  expect(longestPauseUntil(cluster, client, () => true)).toBeLessThan(250);
  cluster.world.send('r2-1', ['CLUSTER', 'FAILOVER'], () => undefined);
  expect(longestPauseUntil(cluster, client, () => cluster.ownerOf('c') === 'r2-1')).toBeLessThan(150);
});

describe.each([
  ['no', 2],
  ['yes', 0],
  ['yes', 2],
])('with cluster-allow-replica-migration %s and %i replicas', (migration, replicas) => {
  it('follows a fourth shard that is added and removed again', () => {
    const directives = [`cluster-allow-replica-migration ${migration}`];
    const cluster = new ProxiedCluster({ replicas, directives });
    const { world } = cluster;
    const client = cluster.connect();
    const added = ['m4', 'r4-1', 'r4-2'].slice(0, 1 + replicas);
    for (const name of added) world.start(name, [...SERVED.slice(replicas === 2 ? 0 : 1), ...directives]);
    for (const name of added) world.meet(name, 'm1');
    world.untilHolds(() => world.isConverged());
    for (const name of added.slice(1)) world.replicate(name, 'm4');
    if (replicas === 2) cluster.untilDurable();
    else world.untilReady();
    for (const target of ['m4', 'm1']) {
      moveWholeSlots(world, { slot: keySlot('b'), count: 100, target });
      expect(longestPauseUntil(cluster, client, () => cluster.ownerOf('b') === target)).toBeLessThan(500);
    }
    for (const name of added) world.losePower(name);
    const endMs = world.nowMs + 300;
    expect(longestPauseUntil(cluster, client, () => world.nowMs > endMs)).toBeLessThan(20);
    expect(client.call('DBSIZE')).toBe(3);
  });
});

describe('a shard without a master', () => {
  it.each(['kill', 'pause'] as const)('delays only the clients that use it: %s', (fault) => {
    const cluster = new ProxiedCluster({ replicas: 0, settings: { maxWaitMs: 8000 } });
    const { world } = cluster;
    const [user, other, subscriber] = [cluster.connect(), cluster.connect(), cluster.connect()];
    other.pipeline('GET a', 'GET b');
    subscriber.call('SUBSCRIBE news');
    world[fault]('m1');
    user.send('INCR b', 'INCR a');
    world.advance(2500);
    const startMs = world.nowMs;
    expect(other.pipeline('PING', 'INCR c', 'HELLO 2', 'INFO', 'PUBLISH news 1').at(-1)).toBe(1);
    for (let count = 0; count < 3; count++)
      expect(cluster.connect().pipeline('CLIENT SETNAME new', 'GET a')[0]).toBe('OK');
    expect(world.nowMs - startMs).toBeLessThan(100);
    expect([subscriber.take(1), user.received, cluster.proxy.isReady]).toEqual([
      [['message', 'news', '1']],
      [],
      true,
    ]);
    if (fault === 'pause') world.resume('m1');
    expect(user.take(2)).toEqual([
      fault === 'pause' ? 1 : new ErrorReply(expect.stringMatching(/^MASTERDOWN /)),
      1,
    ]);
  });

  it('is explained if no node answers', () => {
    const settings = { maxWaitMs: 500, cluster: [{ host: '127.0.0.1', port: 1 }] };
    const client = new ProxiedCluster({ replicas: 0, settings }).connect();
    for (const reply of client.pipeline('GET a', 'DBSIZE', 'SCAN 0', 'INFO', 'SUBSCRIBE a', 'MGET a b'))
      expect(reply).toEqual(new ErrorReply(expect.stringMatching(/^MASTERDOWN .* does not tell the nodes/)));
  });
});

describe('a slot that moves key by key', () => {
  const open = (): { cluster: ProxiedCluster; client: VirtualClient; finish: () => void } => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const client = cluster.connect();
    client.call('SET {b}old 1');
    cluster.moveByKeys('b', 'm2', undefined, 2);
    cluster.world.advance(20);
    return { cluster, client, finish: () => cluster.moveByKeys('b', 'm2') };
  };

  it.each([false, true])('lets no command pass one that has to wait; the link breaks: %s', (breaks) => {
    const { cluster, client, finish } = open();
    if (breaks) cluster.network.partitionOneWay(['m1'], ['proxy']);
    client.send('MSET {b}old 10 {b}new 10', 'INCR {b}old', 'INCR {b}new');
    cluster.world.advance(100);
    cluster.network.cut('proxy', 'm1');
    cluster.network.heal();
    cluster.world.advance(300);
    expect(client.received).toEqual([]);
    finish();
    expect(client.take(3)).toEqual(['OK', 11, 11]);
  });

  it('takes new keys, transactions and WATCH at its target', () => {
    const { cluster, client } = open();
    expect(
      client.pipeline('INCR {b}new', 'INCR {b}old', 'WATCH {b}new', 'MULTI', 'INCR {b}new', 'EXEC'),
    ).toEqual([1, 2, 'OK', 'OK', 'QUEUED', [2]]);
    expect(cluster.world.call('m2', 'DBSIZE')).toBe(1);
  });
});

it('moves a blocked command with its slot, for the rest of its timeout', () => {
  const cluster = new ProxiedCluster({ replicas: 0 });
  const { world } = cluster;
  const [first, second] = [cluster.connect(), cluster.connect()];
  const startMs = world.nowMs;
  first.send('BLPOP b 0');
  second.send('BLPOP {b}empty 2');
  world.advance(1000);
  cluster.moveWhole('b', 'm2');
  expect(second.take(1)).toEqual([null]);
  expect(world.nowMs - startMs).toBeLessThan(2200);
  second.call('RPUSH b 1');
  expect(first.take(1)).toEqual([['b', '1']]);
});

it('bounds the replies that wait behind a slow shard', () => {
  const cluster = new ProxiedCluster({ replicas: 0, settings: { maxClientBytes: 200_000 } });
  const client = cluster.connect();
  client.pipeline('SETRANGE a 99999 x', 'GET b');
  cluster.world.pause('m1');
  client.send('GET b', ...Array.from({ length: 100 }, () => 'GET a'));
  cluster.world.advance(300);
  expect(String(cluster.world.call('m3', 'CLIENT', 'LIST'))).toMatch(/ omem=[1-9]\d{6}/);
  cluster.world.resume('m1');
  expect(client.take(101).filter((reply) => (reply as string | null)?.length === 100_000)).toHaveLength(100);
});
