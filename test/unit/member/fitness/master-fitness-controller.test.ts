/** Groups and shards keep a good master. The time is virtual. */
import { expect, test } from 'vitest';
import { ServedClient } from '../../../simulator/serve/served-client.js';
import { PASSWORD, ServedWorld } from '../../../simulator/serve/served-world.js';
import { connect, formed, LIMIT_MS, restart, THREE, untilReady } from '../../../support/served-calls.js';
import { DEFAULT_TIMES } from '../../../support/silent-machines.js';

const GROUP = { ...THREE, ...DEFAULT_TIMES };
const CLUSTER = { members: [...'abcdefghi'], isCluster: true, ...DEFAULT_TIMES };
const MEASURED_MS = 16_000;
const HANDED_OVER_MS = 50_000;

function moveAway(world: ServedWorld, host: string): void {
  const others = [...world.machines.keys()].filter((other) => other !== host);
  world.virtualWorld.network.setLatency([host], others, 30);
}

const notesOf = (world: ServedWorld, host: string): string => world.conditionsOf(host).join(' ');

test.each([
  ['group', 'kill', 'b', 'c'],
  ['group', 'kill', 'c', 'b'],
  ['group', 'terminate', 'b', 'c'],
  ['shard', 'kill', 'b', 'c'],
  ['shard', 'kill', 'c', 'b'],
] as const)(
  'in a %s, after a %s of the master, the distant %s leaves the role to %s',
  (kind, end, far, near) => {
    const world = formed(kind === 'group' ? GROUP : CLUSTER);
    moveAway(world, far);
    world.advance(MEASURED_MS);
    expect(notesOf(world, far)).toMatch(/is distant from the other members. A round trip takes about 60 ms/);
    expect(notesOf(world, near)).toBe('');
    world[end]('a');
    world.until(() => world.masters.includes(near) || world.masters.includes(far), LIMIT_MS);
    expect(world.masters).toContain(near);
  },
);

test.each(['is distant', 'is starved', 'has a slow disk'])(
  'a master that %s hands over without an error',
  (weakness) => {
    const world = formed(GROUP);
    const client = new ServedClient(world, 'list', () => ['b']);
    if (weakness === 'is distant') moveAway(world, 'a');
    if (weakness === 'has a slow disk') world.virtualWorld.host('a').disk.syncLatency = 1000;
    const starved = weakness === 'is starved' ? ['a'] : [];
    world.starve(() => starved, HANDED_OVER_MS / 2);
    expect(world.masters).toEqual(['a']);
    expect(notesOf(world, 'a')).toContain(weakness);
    world.starve(() => starved, HANDED_OVER_MS / 2);
    expect(world.masters).toEqual(['b']);
    expect(client.errors).toEqual([]);
    // A write waits for the running fsync, and then for its own.
    expect(client.maxPauseMs).toBeLessThan(weakness === 'has a slow disk' ? 2100 : 1000);
  },
);

test('a master stays if all members are starved, and their notes end with the starvation', () => {
  const world = formed(GROUP);
  world.starve(() => GROUP.members, HANDED_OVER_MS);
  expect(world.masters).toEqual(['a']);
  expect(notesOf(world, 'c')).toContain('is starved');
  world.advance(MEASURED_MS);
  expect(notesOf(world, 'c')).toBe('');
});

test('a distant master that an operator has chosen stays', () => {
  const world = formed(GROUP);
  moveAway(world, 'c');
  world.advance(MEASURED_MS);
  const ask = connect(world, 'a', 16379);
  ask('AUTH', PASSWORD);
  expect(ask('FAILOVER', 'TO', 'c', '16379')).toBe('OK');
  world.advance(HANDED_OVER_MS);
  expect(world.masters).toEqual(['c']);
});

test('a distant master that has taken over for a restart does not stay', () => {
  const world = formed(GROUP);
  restart(world, 'b', { ...GROUP, directives: ['replica-priority 0'] });
  moveAway(world, 'c');
  world.advance(MEASURED_MS);
  restart(world, 'a', GROUP);
  expect(world.masters).toEqual(['c']);
  world.advance(HANDED_OVER_MS);
  expect(world.masters).toEqual(['a']);
});

test.each([
  ['Switching over', 9, 'b'],
  ['stays if a zone would get two of three masters', 3, 'a'],
])('the distant master of a shard %s', (_outcome, zones, master) => {
  const world = new ServedWorld();
  CLUSTER.members.forEach((host, index) => world.start(host, { ...CLUSTER, zone: `zone-${index % zones}` }));
  untilReady(world, CLUSTER.members);
  moveAway(world, 'a');
  expect(world.holdsWithin(() => world.masters.includes('b'), HANDED_OVER_MS)).toBe(master === 'b');
  expect(world.masters).toContain(master);
});

test('a failover on disks that are known to be slow takes four fsyncs before that of the next write', () => {
  const world = formed(GROUP);
  const client = new ServedClient(world, 'list', () => ['b']);
  for (const host of GROUP.members) world.virtualWorld.host(host).disk.syncLatency = 1050;
  world.advance(6000);
  world.kill('a');
  world.advance(10_000);
  expect(client.errors).toEqual([]);
  expect(Math.round(client.maxPauseMs / 1050)).toBe(5);
});
