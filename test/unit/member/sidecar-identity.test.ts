/** A sidecar proxy of a sharded group follows the group, whatever its nodes are. The time is virtual. */
import { expect, test } from 'vitest';
import { call, formed, LIMIT_MS, THREE, untilReady } from '../../support/served-calls.js';
import { untilConverged } from '../../support/sharded-group.js';

test('it serves again after all nodes were replaced while it was cut off', () => {
  const options = { ...THREE, shardCount: 1 };
  const world = formed(options);
  world.startFront('app', THREE);
  expect(call(world, 'app', 'INCR', 'n')).toBe(1);
  const heal = world.virtualWorld.network.partition(['app']);
  for (const host of THREE.members) {
    world.loseDisk(host);
    world.start(host, options);
    untilReady(world, [host]);
    untilConverged(world, THREE.members);
    world.advance(2000);
  }
  heal();
  world.until(() => world.parts.proxyOwners.get('app')!.proxy!.isReady, LIMIT_MS);
  expect(call(world, 'app', 'INCR', 'n')).toBe(2);
});
