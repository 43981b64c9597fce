/** Sentinel clients leave a former master that keeps running. The time is virtual. */
import { expect, test } from 'vitest';
import { MISTAKES } from '../../../src/simulator/serve/mistakes.js';
import { PASSWORD, type ServedWorld } from '../../../src/simulator/serve/served-world.js';
import { ModelClient, strandedAmong } from '../../support/sentinel-client-models.js';
import { connect, formed, LIMIT_MS, THREE } from '../../support/served-calls.js';
import { sentinelCall } from '../../support/served-discovery.js';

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
  'a restart of the server': (world) => world.killPart('a', 'server'),
  'a frozen machine': (world) => undoLater(world, world.freeze('a')),
  'a partition': (world) => undoLater(world, world.virtualWorld.network.partition(['a'], ['b', 'c'])),
  'a full disk': (world) => undoLater(world, MISTAKES['full disk'](world, 'a').mend),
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
  ];
  const writers = writes.map(() => atServer(world, 'a'));
  world.advance(20_000);
  expect(writers.map((send, index) => send(...writes[index]))).toEqual([
    'READONLY',
    'READONLY',
    'READONLY',
    0,
  ]);
  for (const send of writers) expect(send('PING')).toMatch(/closed/i);
  const later = atServer(world, 'a');
  expect(later('SET', 'key', '1')).toBe('READONLY');
  for (const send of [...readers, later]) expect([send('GET', 'key'), send('PING')]).toEqual([null, 'PONG']);
});
