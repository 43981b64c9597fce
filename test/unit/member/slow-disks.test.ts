/** Members on slow and on hanging disks, in virtual time. test/unit/replication/group/slow-disks.test.ts has the elections. */
import { expect, test } from 'vitest';
import { PASSWORD, type ServedOptions, type ServedWorld } from '../../simulator/serve/served-world.js';
import { connect, formed } from '../../support/served-calls.js';

const TIMEOUT_MS = 3000;

/** With the default policy no write would be acknowledged on these disks. */
const directives = ['appendfsync everysec'];
const three = { members: ['a', 'b', 'c'], directives };
const cluster = { members: [...'abcdefghi'], isCluster: true, directives };

function clientAt(world: ServedWorld, host: string, { isCluster }: ServedOptions) {
  const ask = connect(world, host, isCluster ? 7379 : 6379, 120_000);
  ask('AUTH', PASSWORD);
  return ask;
}

test('a member lets the election end if its server restarts, and each fsync takes 4 s', () => {
  const world = formed({ ...three, downAfterMs: TIMEOUT_MS });
  const ask = clientAt(world, 'b', three);
  expect(ask('INCR', '{b}')).toBe(1);
  for (const host of three.members) world.virtualWorld.host(host).disk.syncLatency = 4000;
  world.killComponent('a', 'server');
  expect(ask('INCR', '{b}')).toBe(2);
});

test.each([2500, 3500, 6000])(
  'a stop during an fsync of %i ms leaves a copy that is whole after a reboot',
  (hangMs) => {
    const world = formed({ ...three, downAfterMs: TIMEOUT_MS });
    const ask = clientAt(world, 'b', three);
    const { disk } = world.virtualWorld.host('c');
    disk.syncLatency = 50;
    const release = disk.faults.hang();
    expect(ask('INCR', '{b}')).toBe(1);
    world.kill('a');
    world.terminate('c');
    world.advance(hangMs);
    release();
    world.until(() => !world.isRunning('c'), TIMEOUT_MS);
    world.losePower('c', false);
    world.start('c');
    expect(ask('INCR', '{b}')).toBe(2);
  },
);

test('a stop does not wait for ever for the file of the group', () => {
  const world = formed({ ...three, downAfterMs: TIMEOUT_MS });
  world.virtualWorld.host('c').disk.faults.hang('durable-group');
  world.terminate('c');
  world.until(() => !world.isRunning('c'), 4000);
});

/** A client writes to the shard of a, b and c, until an fsync that hangs at these members is long overdue. */
function clusterWithHangingDisks(hanging: string, dead = ''): ServedWorld {
  const world = formed({ ...cluster, downAfterMs: TIMEOUT_MS });
  const ask = clientAt(world, 'b', cluster);
  for (const host of dead) world.kill(host);
  world.advance(TIMEOUT_MS);
  for (const host of hanging) world.virtualWorld.host(host).disk.faults.hang();
  for (let count = 1; count <= 18; count++) {
    expect(ask('INCR', '{b}')).toBe(count);
    world.advance(1000);
  }
  return world;
}

test('a master whose disk hangs does not delay the failover of another shard', () => {
  const world = clusterWithHangingDisks('a');
  world.kill('g');
  expect(clientAt(world, 'h', cluster)('INCR', '{a}')).toBe(1);
});

test.each([
  ['abc', ''],
  ['ab', ''],
  ['a', 'c'],
])('a shard keeps its master if the disks of %s hang, and "%s" is dead', (hanging, dead) => {
  expect(clusterWithHangingDisks(hanging, dead).masters).toContain('a');
});
