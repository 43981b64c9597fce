/** The shards of a cluster of members do not depend on each other. */
import { expect, test } from 'vitest';
import { PASSWORD, ServedWorld } from '../../simulator/serve/served-world.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import type { Slot } from '../../../src/cluster/view/slots.js';
import { VirtualClient } from '../../support/proxied-cluster.js';
import { formed, THREE, untilReady } from '../../support/served-calls.js';
import { Counter, DEFAULT_TIMES } from '../../support/silent-machines.js';

const CLUSTER = { members: [...'abcdefghi'], isCluster: true, ...DEFAULT_TIMES };
const PROXY_PORT = 7379;
/** A key of the last shard. Proxies prefer the first one for commands without keys. */
const KEY = '{a}';

function lastShard(world: ServedWorld): string[] {
  return CLUSTER.members.filter((host) =>
    world.serverOf(host)!.cluster!.view.myMaster!.slots.has(keySlot(KEY) as Slot),
  );
}

function connect(world: ServedWorld, name: string, host: string, port: number): VirtualClient {
  const client = new VirtualClient(world.components, name, { host, port });
  const replies = client.codes(['AUTH', PASSWORD], `CLIENT SETNAME ${name}`, 'SELECT 0', 'INFO', 'PING');
  expect(replies).toEqual(['OK', 'OK', 'OK', expect.stringContaining('loading:0'), 'PONG']);
  return client;
}

function expectService(world: ServedWorld, host: string, port: number): void {
  const beganMs = world.nowMs;
  const [subscriber, writer] = ['subscriber', 'writer'].map((name) =>
    connect(world, `${name}-${host}`, host, port),
  );
  expect(subscriber.call('SUBSCRIBE news')).toEqual(['subscribe', 'news', 1]);
  expect(writer.codes(`INCR ${KEY}${host}`, 'PUBLISH news hello')).toEqual([1, expect.any(Number)]);
  expect(subscriber.take(1)).toEqual([['message', 'news', 'hello']]);
  expect(world.nowMs - beganMs).toBeLessThan(1000);
}

test.each(['losePower', 'kill'] as const)(
  'the loss of all masters (%s) costs at most twice the pause of a group',
  (fault) => {
    const [group, cluster] = [{ ...THREE, ...DEFAULT_TIMES }, CLUSTER].map((options) => {
      const world = formed(options);
      world.advance(2000);
      const { masters } = world;
      const host = options.members.find((each) => !masters.includes(each))!;
      const counter = new Counter(world, host, options === CLUSTER ? PROXY_PORT : 6379);
      world.advance(500);
      for (const master of masters) world[fault](master);
      world.advance(3000);
      expect(counter.problem).toBeNull();
      return counter.maxLatencyMs;
    });

    expect(cluster).toBeLessThan(2 * group);
  },
);

test('a proxy serves new clients and their messages while most shards are down', () => {
  const world = formed(CLUSTER);
  const staying = lastShard(world);
  world.advance(2000);
  for (const host of CLUSTER.members) if (!staying.includes(host)) world.losePower(host);
  world.advance(10_000);
  expectService(world, staying[0], PROXY_PORT);
});

test('two members of one shard serve after a cold start, also through a new sidecar', () => {
  const world = formed(CLUSTER);
  const starting = lastShard(world).filter((host) => !world.masters.includes(host));
  world.advance(2000);
  for (const host of CLUSTER.members) world.kill(host);
  for (const host of starting) world.start(host, CLUSTER);
  untilReady(world, starting);
  // A proxy that has just started waits a moment for each master.
  world.advance(1500);
  expectService(world, starting[0], PROXY_PORT);
  const front = world.startSidecarProxy('sidecar', CLUSTER);
  world.until(() => front.isReady, 5000);
  expectService(world, 'sidecar', 6379);
});

test('two shards on three machines survive the machine with both masters, and the proxy logs their names', () => {
  const world = formed(
    { ...THREE, isCluster: true, shardCount: 2, ...DEFAULT_TIMES },
    new ServedWorld({}, 'verbose'),
  );
  const counter = new Counter(world, 'c');
  world.advance(1000);
  for (const port of [16379, 16399])
    new VirtualClient(world.components, `operator-${port}`, { host: 'a', port }).pipeline(
      ['AUTH', PASSWORD],
      'CLUSTER FAILOVER',
    );
  world.advance(1500);
  world.losePower('a');
  world.advance(1500);
  expect([counter.problem, counter.maxLatencyMs < 1000]).toEqual([null, true]);
  expectService(world, 'c', 6379);
  const log = world.machine('c').process.output.join('\n');
  expect(log).toContain(`The master of shard-2 is ${world.virtualWorld.host('a').address}:16399`);
});
