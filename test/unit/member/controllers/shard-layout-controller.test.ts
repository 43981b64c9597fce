/** Members with `--shards` agree on a new layout, and converge to it. */
import { expect, test } from 'vitest';
import { MEMBERS_PATH, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { formed, LIMIT_MS, untilReady } from '../../../support/served-calls.js';
import {
  callShard,
  changeLayout,
  layoutAt,
  moveSlots,
  TWO_SHARDS,
  untilConverged,
  whileWriting,
} from '../../../support/sharded-group.js';
import { directoriesAt } from '../../../support/sharded-operator.js';

const { members } = TWO_SHARDS;
const WITH_FILE = { ...TWO_SHARDS, hasMembersFile: true };

function useList(world: ServedWorld, hosts: readonly string[]): void {
  for (const host of hosts) {
    world.start(host, { ...WITH_FILE, members: hosts });
    world.virtualWorld.host(host).disk.put(MEMBERS_PATH, hosts.join());
  }
  world.advance(3000);
}

test('shards are added and removed under writes, and no memory limit shrinks before the end', () => {
  const world = formed(TWO_SHARDS);
  const divisors = (): number[] => {
    world.advance(500);
    return layoutAt(world, 'a').shards.map(
      ({ number }) => world.serverOf('c', number)!.server.config.values['memory-limit-divisor'],
    );
  };
  whileWriting(world, 'b', () => {
    expect(changeLayout(world, 'c', 3)).toBeNull();
    untilConverged(world, members);
    expect(divisors()).toEqual([2, 2, 3]);
    moveSlots(world, 1, 3, 0, 4095);
    expect(world.adminCommand('a', 'finish-layout')).toBeNull();
    expect(divisors()).toEqual([3, 3, 3]);

    expect(changeLayout(world, 'a', 2)).toBeNull();
    world.advance(5000);
    expect(divisors()).toEqual([2, 2, 3]);
    expect(world.adminCommand('a', 'finish-layout')).toContain('shard-3 has not been removed');
    moveSlots(world, 3, 1, 0, 4095);
    world.until(() => members.every((host) => directoriesAt(world, host).length === 2), LIMIT_MS);
    expect(world.adminCommand('b', 'finish-layout')).toBeNull();
    world.advance(5000);
  });
  expect(callShard(world, 'a', 1, 'CLUSTER', 'INFO')).toContain('cluster_known_nodes:6\r');
  expect(members.flatMap((host) => world.conditionsOf(host))).toEqual([]);
});

test('a member that was away does not take a removed shard for a new one with its number', () => {
  const world = formed(TWO_SHARDS);
  whileWriting(world, 'b', () => world.losePower('c'));
  expect(changeLayout(world, 'a', 1)).toBeNull();
  moveSlots(world, 2, 1, 8192, 16383);
  world.until(() => layoutAt(world, 'a').shards.length === 1, LIMIT_MS);
  expect(changeLayout(world, 'a', 2)).toBeNull();
  world.start('c');
  untilConverged(world, members);
  expect([1, 2].map((shard) => callShard(world, 'c', shard, 'DBSIZE'))).toEqual([4, 0]);
});

test('a minority of the machines changes no layout, and a bad request is refused', () => {
  const world = formed(TWO_SHARDS);
  expect(changeLayout(world, 'a', 0)).toContain('must be from 1');
  expect(changeLayout(world, 'a', 2, ['a', 'b'])).toContain('needs 3 members');
  expect(changeLayout(world, 'a', 2, ['a', 'b', 'x'])).toContain('x:6379 is not in');
  expect(world.adminCommand('a', 'change-layout', '[')).toContain('not valid');
  const heal = world.virtualWorld.network.partition(['a'], ['b', 'c']);
  expect(changeLayout(world, 'a', 1)).toContain('most machines');
  expect(changeLayout(world, 'b', 3)).toBeNull();
  heal();
  untilConverged(world, members);
  expect(directoriesAt(world, 'a')).toEqual(['shard-1', 'shard-2', 'shard-3']);
});

test('a member with a new disk makes no majority before a layout has recorded that disk', () => {
  const world = formed({ ...TWO_SHARDS, shardCount: 1 });
  const heal = world.virtualWorld.network.partition(['b'], ['a', 'c']);
  expect(changeLayout(world, 'a', 2)).toBeNull();
  world.kill('c');
  world.loseDisk('a');
  heal();
  world.start('a');
  world.until(() => world.machine('a').member!.report.servers.length > 0, LIMIT_MS);
  world.advance(3000);
  expect(changeLayout(world, 'b', 3)).toContain('new disks');

  world.start('c');
  untilConverged(world, TWO_SHARDS.members);
  expect(layoutAt(world, 'b').shards).toHaveLength(2);
  world.kill('c');
  expect(changeLayout(world, 'b', 1)).toBeNull();
});

test('all shards move to other machines, and each keeps three copies meanwhile', () => {
  const world = formed(WITH_FILE);
  const all = [...members, 'd', 'e', 'f'];
  useList(world, all);
  untilReady(world, all);
  expect(world.conditionsOf('a').join()).toContain('No shard is placed on d:6379');
  const copiesOf = (shard: number): number =>
    all.filter((host) => (world.serverOf(host, shard)?.server.keyspace.databases[0].size ?? 0) > 0).length;
  whileWriting(world, 'd', () => {
    expect(changeLayout(world, 'd', 2, ['d', 'e', 'f'])).toBeNull();
    world.until(() => {
      expect(Math.min(copiesOf(1), copiesOf(2))).toBeGreaterThanOrEqual(3);
      return members.every((host) => directoriesAt(world, host).length === 0);
    }, 2 * LIMIT_MS);
    untilConverged(world, all);
  });
});

test.each(['runs', 'is lost'])('a machine that %s is replaced when the list names another one', (state) => {
  const world = formed(WITH_FILE);
  whileWriting(world, 'b', () => {
    if (state === 'is lost') world.loseDisk('a');
    useList(world, ['b', 'c', 'd']);
    world.until(() => directoriesAt(world, 'd').length === 2, LIMIT_MS);
    untilConverged(world, ['b', 'c', 'd']);
    if (state === 'runs') world.until(() => world.machine('a').member!.report.phase === 'retired', LIMIT_MS);
    world.losePower('c');
  });
});

test('a move whose new machine is lost can be taken back', () => {
  const world = formed(WITH_FILE);
  useList(world, [...members, 'd']);
  whileWriting(world, 'b', () => {
    expect(changeLayout(world, 'b', 2, ['b', 'c', 'd'])).toBeNull();
    world.until(() => directoriesAt(world, 'd').length > 0, LIMIT_MS);
    world.loseDisk('d');
    expect(changeLayout(world, 'b', 2, members)).toBeNull();
    untilConverged(world, members);
    world.losePower('c');
  });
});
