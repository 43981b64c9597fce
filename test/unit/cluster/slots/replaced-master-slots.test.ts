/** A replica of a durable shard misses a slot move, and the master dies before it is back. */
import { expect, it } from 'vitest';
import { ReshardingWorld, SLOT, TAG } from '../../../support/resharding.js';

/** m2 has the greatest epoch, so it needs no new one for the slot, and no voter corrects a candidate. */
function afterMove(absent: string, hasKey: boolean): ReshardingWorld {
  const world = ReshardingWorld.withReplicas(2, ['min-replicas-to-acknowledge 1', 'appendonly yes']);
  if (hasKey) expect(world.routed('INCR', TAG)).toBe(1);
  world.call('m2', 'CLUSTER', 'BUMPEPOCH');
  world.advance(2000);
  world.kill(absent);
  world.advance(1000);
  world.open('m1', 'm2');
  world.finish('m1', 'm2');
  world.advance(2000);
  return world;
}

it.each([true, false])('as the successor it takes the slot, which has a key: %s', (hasKey) => {
  const world = afterMove('r2-1', hasKey);
  world.call('r2-2', 'CONFIG', 'SET', 'cluster-replica-no-failover', 'yes');
  world.kill('m2');
  world.restart('r2-1');
  world.advance(5000);
  expect(world.claimants(SLOT)).toEqual(['r2-1']);
  expect(world.routed('INCR', TAG)).toBe(hasKey ? 2 : 1);
});

it('the successor leaves a slot that the shard has given away, although that replica names it', () => {
  const world = afterMove('r1-1', true);
  world.kill('m1');
  world.virtualWorld.network.partition('r1-1', ['m2', 'm3', 'r2-1', 'r2-2']);
  world.restart('r1-1');
  world.advance(5000);
  expect([world.claimants(0), world.claimants(SLOT)]).toEqual([['r1-2'], ['m2']]);
  expect(world.routed('INCR', TAG)).toBe(2);
});
