/** Elections end on disks that work, however slowly. The time is virtual. */
import { expect, test, vi } from 'vitest';
import { PASSWORD, type ServedOptions, type ServedWorld } from '../../../src/simulator/serve/served-world.js';
import { connect, formed } from '../../support/served-calls.js';

// A cluster takes seconds of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 300_000 });

const TIMEOUT_MS = 3000;
/** The first two attempts only show that the disks are slow. */
const SYNCS = 24;

const three = { members: ['a', 'b', 'c'] };
const witnessed = { members: ['a', 'b'], witnesses: ['c'] };
const five = { members: [...'abcde'] };
const cluster = { members: [...'abcdefghi'], isCluster: true };

const kill = (world: ServedWorld): void => world.kill('a');
const freeze = (world: ServedWorld): void => void world.freeze('a');
const restartBesideOne = (world: ServedWorld): void => {
  world.kill('c');
  world.killPart('a', 'server');
};

function clientAt(world: ServedWorld, host: string, { isCluster }: ServedOptions) {
  const ask = connect(world, host, isCluster ? 7379 : 6379, 60_000);
  ask('AUTH', PASSWORD);
  return ask;
}

test.each<[number, string, string, ServedOptions, (world: ServedWorld) => void]>([
  [1500, 'b', 'the master is killed', three, kill],
  [4000, 'abc', 'the master is killed', three, kill],
  [1500, 'abc', 'the master is frozen', three, freeze],
  [1500, 'a', 'the master restarts without c', three, restartBesideOne],
  [1500, 'b', 'the master restarts without c', three, restartBesideOne],
  [1500, 'b', 'the master is killed beside the witness c', witnessed, kill],
  [1500, 'c', 'the master is killed beside the witness c', witnessed, kill],
  [1500, 'abcde', 'the master of five is killed', five, kill],
  [600, 'abc', 'the master of a shard is killed', cluster, kill],
  // As in Redis, a node is silent while it saves nodes.conf.
  [1500, 'abcdefghi', 'the master of a shard is killed', { ...cluster, downAfterMs: 10_000 }, kill],
])('an fsync takes %i ms at %s, and %s', (syncMs, slow, _event, options, fail) => {
  const world = formed({ downAfterMs: TIMEOUT_MS, ...options });
  const ask = clientAt(world, 'b', options);
  expect(ask('INCR', '{b}')).toBe(1);
  for (const host of slow) world.virtualWorld.host(host).disk.syncLatency = syncMs;
  const failedMs = world.nowMs;
  fail(world);
  expect(ask('INCR', '{b}')).toBe(2);
  expect(world.nowMs - failedMs).toBeLessThan(TIMEOUT_MS + SYNCS * syncMs);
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
    expect(world.until(() => !world.isRunning('c'), TIMEOUT_MS)).toBe(true);
    world.losePower('c', false);
    world.start('c');
    expect(ask('INCR', '{b}')).toBe(2);
  },
);

test('a stop does not wait for ever for the file of the group', () => {
  const world = formed({ ...three, downAfterMs: TIMEOUT_MS });
  world.virtualWorld.host('c').disk.faults.hang('durable-group');
  world.terminate('c');
  expect(world.until(() => !world.isRunning('c'), 4000)).toBe(true);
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

test('a master whose disk hangs is replaced before another shard needs its vote', () => {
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
