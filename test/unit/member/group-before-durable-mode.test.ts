/** A group that has grown from one member, while its last member has not come yet. So durable mode is not on. */
import { describe, expect, test } from 'vitest';
import type { ServedOptions, ServedWorld } from '../../simulator/serve/served-world.js';
import { call, formed, LIMIT_MS, THREE, untilReady } from '../../support/served-calls.js';

function plainGroup(options: ServedOptions): ServedWorld {
  const world = formed({ members: ['a'] });
  world.kill('a');
  for (const host of 'ab') world.start(host, options);
  untilReady(world, ['a', 'b']);
  expect(world.conditionsOf('a').join()).toContain('Durable mode is not enabled yet');
  expect(call(world, 'b', 'INCR', 'n')).toBe(1);
  world.advance(100);
  return world;
}

function untilWaiting(world: ServedWorld): void {
  world.until(() => world.conditionsOf('b').join().includes('accept-loss b:6379'), LIMIT_MS);
  expect(world.masters).not.toContain('b');
}

describe.each([THREE, { members: ['a', 'b'], witnesses: ['c'] }])('with the copies $members', (options) => {
  test('a stale copy waits until the master returns', () => {
    const world = plainGroup(options);
    world.kill('b');
    expect(call(world, 'a', 'INCR', 'n')).toBe(2);
    world.kill('a');
    for (const host of 'bc') world.start(host, options);
    untilWaiting(world);
    world.start('a');
    untilReady(world, THREE.members);
    expect(call(world, 'b', 'INCR', 'n')).toBe(3);
  });

  test.each(['restarts', 'was cut off'])(
    'after accept-loss a former master that %s follows the copy',
    (how) => {
      const world = plainGroup(options);
      const heal = world.virtualWorld.network.partition(['a'], ['b']);
      if (how === 'restarts') world.kill('a');
      untilWaiting(world);
      expect(world.adminCommand('b', 'accept-loss')).toBeNull();
      expect(call(world, 'b', 'INCR', 'n')).toBe(2);
      heal();
      world.start('a');
      world.until(() => world.serverOf('a')?.replication.asReplica?.link.isUp === true, LIMIT_MS);
      expect(call(world, 'a', 'INCR', 'n')).toBe(3);
    },
  );
});
