/** A group of `vedette serve` whose members do not all have the longer list yet. */
import { expect, test } from 'vitest';
import { call, formed, THREE, untilReady } from '../../support/served-calls.js';

const FIVE = { members: [...THREE.members, 'd', 'e'] };

test.each(['ad', 'de', 'bc'])('three of five serve without %s while the group grows', (dead) => {
  const world = formed();
  for (const host of 'de') world.start(host, FIVE);
  untilReady(world, FIVE.members);
  expect(world.masters).toEqual(['a']);
  expect(call(world, 'b', 'INCR', 'n')).toBe(1);
  for (const host of dead) world.kill(host);
  world.advance(5000);
  expect(call(world, dead.includes('b') ? 'a' : 'b', 'INCR', 'n')).toBe(2);
});
