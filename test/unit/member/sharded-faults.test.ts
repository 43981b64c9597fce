/** Machines with `--shards` fail at random moments, one at a time, while their layout changes. */
import { expect, test } from 'vitest';
import { oneOf } from '../../simulator/plan/draw.js';
import { ServedWorld } from '../../simulator/serve/served-world.js';
import { formed } from '../../support/served-calls.js';
import { changeLayout, TWO_SHARDS, untilConverged, whileWriting } from '../../support/sharded-group.js';

const members = ['a', 'b', 'c', 'd'];
/** A fault returns its remedy, unless a start of the member is all that it needs. */
const FAULTS: readonly ((world: ServedWorld, host: string) => (() => void) | void)[] = [
  (world, host) => world.losePower(host),
  (world, host) => world.loseDisk(host),
  (world, host) => world.kill(host),
  (world, host) => world.killComponent(host, 'server', 1),
  (world, host) => world.freeze(host),
  (world, host) => world.virtualWorld.network.partition([host]),
];

test.each([1, 2, 3])('no write fails, is lost or is repeated with the seed %i', (seed) => {
  const world = formed({ ...TWO_SHARDS, members }, new ServedWorld({ seed }));
  const random = world.virtualWorld.randomFor('faults');
  world.startSidecarProxy('app', { members });
  whileWriting(world, 'app', () => {
    for (let round = 0; round < 3; round++) {
      const unused = oneOf(random, [...members, 'none']);
      const machines = members.filter((host) => host !== unused);
      expect(changeLayout(world, oneOf(random, members), oneOf(random, [2, 3]), machines)).toBeNull();
      world.advance(random.integer(2000));
      const victim = oneOf(random, members);
      const remedy = oneOf(random, FAULTS)(world, victim);
      world.advance(random.integer(5000));
      remedy?.();
      world.start(victim);
      world.advance(3000);
      untilConverged(world, members);
    }
  });
});
