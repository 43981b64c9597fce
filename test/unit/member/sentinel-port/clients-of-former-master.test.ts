/** Sentinel clients leave a former master that keeps running. The time is virtual. */
import { expect, test } from 'vitest';
import { MISTAKES } from '../../../simulator/serve/mistakes.js';
import { PASSWORD, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { MemoryBackupLocation } from '../../../support/memory-backup-location.js';
import { SimulatedBackups } from '../../../support/simulated-backups.js';
import { ModelClient, strandedAmong } from '../../../support/sentinel-client-models.js';
import { connect, formed, LIMIT_MS, THREE, untilReady } from '../../../support/served-calls.js';
import { column, sentinelCall } from '../../../support/served-discovery.js';
import { readingsAt } from '../../../simulation/verdict/served-experiment.js';

function atServer(world: ServedWorld, host: string) {
  const send = connect(world, host, 16379);
  send('AUTH', PASSWORD);
  return send;
}

function undoLater(world: ServedWorld, undo: () => void): void {
  world.advance(8000);
  undo();
}

const DEMOTIONS: Record<string, (world: ServedWorld) => unknown> = {
  'SENTINEL FAILOVER': (world) => sentinelCall(world, 'b', 'FAILOVER mymaster'),
  'FAILOVER at the master': (world) => atServer(world, 'a')('FAILOVER'),
  'REPLICAOF NO ONE at a replica': (world) => atServer(world, 'b')('REPLICAOF', 'NO', 'ONE'),
  'ACCEPT-LOSS': (world) => sentinelCall(world, 'b', 'FAILOVER mymaster ACCEPT-LOSS'),
  'a restart of the server': (world) => world.killComponent('a', 'server'),
  'a frozen machine': (world) => undoLater(world, world.freeze('a')),
  'a partition': (world) => undoLater(world, world.virtualWorld.network.partition(['a'], ['b', 'c'])),
  'a full disk': (world) => undoLater(world, MISTAKES['full disk'](world, 'a').fix),
  'a switchover that one port misses': (world) => {
    const heal = world.virtualWorld.network.partition(['c'], ['a', 'b']);
    atServer(world, 'a')('FAILOVER', 'TO', 'b', '16379');
    undoLater(world, heal);
  },
};

test.each(Object.keys(DEMOTIONS))('all clients write again after %s', (demotion) => {
  const world = formed();
  const clients = ModelClient.startAll(world.virtualWorld, THREE.members, PASSWORD);
  expect(strandedAmong(world.virtualWorld, clients)).toEqual([]);
  DEMOTIONS[demotion](world);
  world.advance(8000);
  expect(world.serverOf('a')!.server.role).toBe('replica');
  expect(strandedAmong(world.virtualWorld, clients)).toEqual([]);
});

test.each([
  { members: ['a', 'b', 'c'], minority: 1, refusesWhenCutOff: true },
  { members: ['a', 'b', 'c', 'd', 'e'], minority: 2, refusesWhenCutOff: true },
])('clients leave a master that is cut off from the majority: %j', ({ minority, ...options }) => {
  const world = formed(options);
  const { members } = options;
  const clients = (['Jedis', 'go-redis', 'Lettuce'] as const).map(
    (library) => new ModelClient(world.virtualWorld, library, members, PASSWORD),
  );
  expect(strandedAmong(world.virtualWorld, clients)).toEqual([]);
  const subscriber = atServer(world, 'a');
  subscriber('SUBSCRIBE', 'news');
  const heal = world.virtualWorld.network.partition(members.slice(0, minority), members.slice(minority));
  world.advance(10_000);
  expect(strandedAmong(world.virtualWorld, clients)).toEqual([]);
  expect(subscriber('PING')).toMatch(/closed/i);
  expect(column(sentinelCall(world, 'a', 'MASTERS'), 'flags')).toEqual(['s_down,master']);
  expect(sentinelCall(world, 'a', 'MASTER mymaster')).toBe('LOADING');
  heal();
  world.advance(8000);
  expect(sentinelCall(world, 'a', 'GET-MASTER-ADDR-BY-NAME mymaster')).toEqual([world.masters[0], '16379']);
});

test.each(['a', 'b'])(
  'the last member, %s, has a status, and names itself after accept-loss',
  async (last) => {
    const world = formed({ ...THREE, refusesWhenCutOff: true });
    for (const host of THREE.members) if (host !== last) world.kill(host);
    world.advance(10_000);
    expect(sentinelCall(world, last, 'GET-MASTER-ADDR-BY-NAME mymaster')).toBe('IDONTKNOW');
    const readings = await readingsAt(world, last);
    expect(readings.byAddress.get(`${last}:26379`)?.response?.masters[0].master).toBe('a:16379');
    expect(world.adminCommand(last, 'accept-loss')).toBeNull();
    world.advance(3000);
    expect(atServer(world, last)('SET', 'key', '1')).toMatch(/^(NOREPLICAS|NOTLEADING)$/);
    world.start('c');
    untilReady(world, [last, 'c']);
    expect(sentinelCall(world, last, 'GET-MASTER-ADDR-BY-NAME mymaster')).toEqual([last, '16379']);
  },
);

test('by default a member without a majority keeps naming the last master', () => {
  const world = formed();
  for (const host of 'bc') world.kill(host);
  world.advance(10_000);
  expect(sentinelCall(world, 'a', 'GET-MASTER-ADDR-BY-NAME mymaster')).toEqual(['a', '16379']);
});

test('a master without a majority can be backed up through its port for Sentinel clients', async () => {
  const world = formed({ ...THREE, refusesWhenCutOff: true });
  for (const host of 'bc') world.kill(host);
  world.advance(10_000);
  const backups = new SimulatedBackups(world.virtualWorld, new MemoryBackupLocation(), {
    password: PASSWORD,
  });
  await expect(
    backups.backUp({ mode: 'sentinel', seeds: [{ host: 'a', port: 26379 }] }),
  ).resolves.toBeDefined();
});

test('a port does not name a master that it knows to be handing over', () => {
  const world = formed();
  const ask = connect(world, 'a', 26379);
  ask('AUTH', PASSWORD);
  world.virtualWorld.network.setLatency(['a'], ['b', 'c'], 5);
  atServer(world, 'a')('FAILOVER', 'TO', 'b', '16379');
  world.virtualWorld.runUntil(() => world.serverOf('a')!.server.role === 'replica', LIMIT_MS);
  world.advance(1);
  expect(ask('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster')).toEqual(['b', '16379']);
});

test('a former master disconnects early clients at their first write, and keeps readers and later clients', () => {
  const world = formed();
  const readers = [atServer(world, 'c')];
  atServer(world, 'a')('FAILOVER', 'TO', 'b', '16379');
  world.until(() => world.masters.includes('b'), LIMIT_MS);
  readers.push(atServer(world, 'a'));
  const writes = [
    ['SET', 'key', '1'],
    ['EVAL', 'return redis.call("SET", "key", 1)', '0'],
    ['EVAL', '#!lua\nreturn 1', '0'],
    ['PUBLISH', 'news', 'text'],
    ['EVAL', 'return redis.call("PUBLISH", "news", 1)', '0'],
    ['EVAL', 'return redis.call("SPUBLISH", "news", 1)', '0'],
  ];
  const writers = writes.map(() => atServer(world, 'a'));
  world.advance(20_000);
  expect(writers.map((send, index) => send(...writes[index]))).toEqual([
    'READONLY',
    'READONLY',
    'READONLY',
    0,
    0,
    0,
  ]);
  for (const send of writers) expect(send('PING')).toMatch(/closed/i);
  const later = atServer(world, 'a');
  expect(later('SET', 'key', '1')).toBe('READONLY');
  for (const send of [...readers, later]) expect([send('GET', 'key'), send('PING')]).toEqual([null, 'PONG']);
});
