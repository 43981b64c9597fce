/** A member answers Sentinel clients by itself. The time is virtual. */
import { expect, test } from 'vitest';
import { fieldsOf } from '../../../../src/client/reply.js';
import { MISTAKES } from '../../../simulator/serve/mistakes.js';
import { DIRECTORY, PASSWORD, ServedWorld } from '../../../simulator/serve/served-world.js';
import { call, connect, formed, LIMIT_MS, THREE, untilReady } from '../../../support/served-calls.js';
import { column, sentinelCall as ask } from '../../../support/served-discovery.js';

function named(world: ServedWorld, host: string) {
  const fields = fieldsOf(ask(world, host, 'MASTER mymaster'));
  return { master: fields?.get('ip'), epoch: Number(fields?.get('config-epoch')) };
}

function untilReplaced(world: ServedWorld, hosts = 'bc'): void {
  world.until(() => [...hosts].every((host) => named(world, host).master !== 'a'), LIMIT_MS);
}

const PROMOTION = [
  'attempt-started',
  'vote-cast',
  'elected',
  'replica-chosen',
  'promoted',
  'ended',
  'switched',
];

test.each([
  ['kill', ['found-dead', 'suspected', 'confirmed']],
  ['losePower', ['suspected', 'confirmed']],
  ['terminate', []],
] as const)('the history of a failover by %s has its steps, and no others', (fault, detection) => {
  const world = formed();
  world[fault]('a');
  untilReplaced(world);
  world.advance(4000);
  const [winner, other] = world.masters.includes('b') ? 'bc' : 'cb';
  const steps = [...detection, ...PROMOTION];
  expect(column(ask(world, winner, 'HISTORY'), 'event')).toEqual(steps);
  expect(steps).toEqual(expect.arrayContaining(column(ask(world, other, 'HISTORY'), 'event')));
  expect(named(world, other)).toEqual({ master: winner, epoch: 2 });
  expect(column(ask(world, other, 'REPLICAS mymaster'), 'flags')).toEqual([
    's_down,slave,disconnected',
    'slave',
  ]);
  const [lost, alive] = column(ask(world, other, 'REPLICAS mymaster'), 'last-ok-ping-reply').map(Number);
  expect(lost).toBeGreaterThan(3900);
  expect(alive).toBeLessThan(1100);
  expect(ask(world, other, 'CKQUORUM mymaster')).toBe('NOTSAFE');
});

test('SENTINEL FAILOVER at a witness hands over, and the former master sends its clients away', () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['c'] });
  const direct = connect(world, 'a', 16379);
  direct('AUTH', PASSWORD);
  expect(direct('INCR', 'n')).toBe(1);
  expect(ask(world, 'c', 'FAILOVER mymaster')).toBe('OK');
  untilReplaced(world, 'abc');
  expect(direct('GET', 'n')).toMatch(/closed/i);
  expect(call(world, 'a', 'INCR', 'n')).toBe(2);
});

test('the port reports the version that the group has chosen', () => {
  const world = formed({ ...THREE, directives: ['reported-redis-version 7.2.6'] });
  const send = connect(world, 'b', 26379);
  send('AUTH', PASSWORD);
  expect(send('INFO', 'server')).toContain('redis_version:7.2.6');
  call(world, 'a', 'CONFIG', 'SET', 'reported-redis-version', '8.0.0');
  world.advance(200);
  expect(send('INFO', 'server')).toContain('redis_version:8.0.0');
});

test('SENTINEL FAILOVER obeys replica-priority', () => {
  const world = formed();
  const setPriority = (host: string, priority: string): void => {
    const send = connect(world, host, 16379);
    send('AUTH', PASSWORD);
    expect(send('CONFIG', 'SET', 'replica-priority', priority)).toBe('OK');
    world.advance(300);
  };
  for (const host of 'bc') setPriority(host, '0');
  expect(ask(world, 'a', 'FAILOVER mymaster')).toBe('NOGOODSLAVE');
  setPriority('b', '20');
  setPriority('c', '10');
  expect(ask(world, 'a', 'FAILOVER mymaster COORDINATED')).toBe('OK');
  untilReplaced(world);
  expect(world.masters).toEqual(['c']);
});

test.each(['b', 'c'])('the servers elect in the preferred zone %s', (zone) => {
  const world = new ServedWorld();
  for (const host of 'abc') world.start(host, { ...THREE, zone: host });
  untilReady(world, THREE.members);
  for (const host of 'abc') expect(ask(world, host, `SET mymaster preferred-zone ${zone}`)).toBe('OK');
  world.advance(100);
  world.kill('a');
  untilReplaced(world);
  expect(world.masters).toEqual([zone]);
});

test('SENTINEL SET changes when the servers elect', () => {
  const world = formed({ ...THREE, downAfterMs: 20_000 });
  for (const host of 'bc')
    expect(ask(world, host, 'SET mymaster down-after-milliseconds 2000 down-when-refused no')).toBe('OK');
  world.advance(100);
  world.kill('a');
  expect(world.holdsWithin(() => world.masters.length > 0, 1500)).toBe(false);
  world.until(() => world.masters.length > 0, 1500);
});

test.each([THREE, { members: ['a'] }])(
  "the members $members go on from a sentinel's epoch and id",
  (options) => {
    const world = formed(options);
    const id = 'f'.repeat(40);
    for (const host of options.members) world.kill(host);
    const lines = [`myid ${id}`, 'monitor mymaster a 16379 2', 'config-epoch mymaster 40'];
    const text = lines.map((line) => `sentinel ${line}\n`).join('');
    world.virtualWorld.host('a').disk.put(`${DIRECTORY}/member/sentinel.conf`, text);
    for (const host of options.members) world.start(host);
    untilReady(world, options.members);
    world.advance(500);
    expect(ask(world, 'a', 'MYID')).toBe(id);
    const [master] = world.masters;
    for (const host of options.members)
      expect(named(world, host)).toEqual({ master, epoch: master === 'a' ? 40 : 41 });
  },
);

test('the epoch rises when the terms begin again after the loss of all data', () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['c'] });
  ask(world, 'c', 'FAILOVER mymaster');
  untilReplaced(world);
  for (const host of 'ab') world.loseDisk(host);
  for (const host of 'ab') world.start(host);
  world.until(() => world.conditionsOf('a').join().includes('accept-loss a'), LIMIT_MS);
  expect(world.adminCommand('a', 'accept-loss')).toBeNull();
  untilReady(world, THREE.members);
  expect(named(world, 'c').master).toBe('a');
  expect(named(world, 'c').epoch).toBeGreaterThan(2);
});

test('a master that cannot write its log is replaced', () => {
  const world = formed();
  MISTAKES['full disk'](world, 'a');
  call(world, 'b', 'SET', 'key', 'value');
  untilReplaced(world);
  expect(call(world, 'b', 'SET', 'key', 'value')).toBe('OK');
});
