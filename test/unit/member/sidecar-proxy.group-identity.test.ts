/** A sidecar proxy of a sharded group follows the group, whatever its nodes are. The time is virtual. */
import { expect, test } from 'vitest';
import { NEW_GROUP_MS } from '../../../src/member/timeouts.js';
import { PASSWORD, processName } from '../../simulator/serve/served-world.js';
import { call, connect, formed, LIMIT_MS, THREE, untilReady } from '../../support/served-calls.js';
import { changeLayout, untilConverged } from '../../support/sharded-group.js';

test('it serves again after all disks were replaced while it was cut off', () => {
  const options = { ...THREE, shardCount: 1 };
  const world = formed(options);
  world.startSidecarProxy('app', THREE);
  expect(call(world, 'app', 'INCR', 'n')).toBe(1);
  const heal = world.virtualWorld.network.partition(['app']);
  for (const host of THREE.members) {
    world.loseDisk(host);
    world.start(host, options);
    untilReady(world, [host]);
    world.advance(3000);
  }
  heal();
  world.until(() => world.components.proxyOwners.get('app')!.proxy!.isReady, LIMIT_MS);
  expect(call(world, 'app', 'INCR', 'n')).toBe(2);
});

test('it follows a shard to other machines', () => {
  const members = ['a', 'b', 'c', 'd', 'e', 'f'];
  const world = formed({ members, shardCount: 1 });
  world.startSidecarProxy('app', { members });
  expect(call(world, 'app', 'INCR', 'n')).toBe(1);
  const idle = members.filter((host) => world.serverOf(host, 1) === null);
  const heal = world.virtualWorld.network.partition(['app']);
  expect(changeLayout(world, 'a', 1, idle)).toBeNull();
  world.advance(1000);
  untilConverged(world, members);
  heal();
  world.until(() => world.components.proxyOwners.get('app')!.proxy!.isReady, LIMIT_MS);
  expect([idle.length, call(world, 'app', 'INCR', 'n')]).toEqual([3, 2]);
});

test('it sends no command to the server of another group at the address of its own', () => {
  const world = formed({ ...THREE, shardCount: 1 });
  world.startSidecarProxy('app', THREE);
  expect(call(world, 'app', 'INCR', 'n')).toBe(1);
  const [master] = world.mastersOf(1);
  world.loseDisk(master);
  const others = { members: [master, 'x', 'y'], shardCount: 1 };
  // The other group is no longer new when the sidecar meets it, because it would be withheld, and refuse commands by itself.
  const reconnect = world.virtualWorld.network.partition(['app'], [master]);
  for (const host of others.members) world.start(host, others);
  untilReady(world, others.members);
  for (const host of others.members)
    for (const process of world.virtualWorld.host(host).processes) process.wallClockOffsetMs += NEW_GROUP_MS;
  reconnect();
  // Only the other group's server answers, for longer than the sidecar waits for the known nodes.
  const heal = world.virtualWorld.network.partition(
    THREE.members.filter((host) => host !== master).map((host) => processName(host, 'server', 1)),
  );
  const ask = connect(world, 'app', 6379, 6000);
  world.advance(4000);
  ask('AUTH', PASSWORD);
  expect(ask('INCR', 'n')).not.toBe(1);
  heal();
  expect(call(world, 'x', 'GET', 'n')).toBeNull();
});
