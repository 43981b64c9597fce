/** A group of `vedette serve` whose members do not all have the longer list yet. */
import { expect, test } from 'vitest';
import { call, formed, LIMIT_MS, THREE, untilReady } from '../../support/served-calls.js';

const WITH_WITNESS = { members: ['a', 'b'], witnesses: ['c'] };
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

test.each([
  ['three members', THREE],
  ['two members and a witness', WITH_WITNESS],
])('the last member of a group that grows to %s is ready only when it may fail', (_, options) => {
  const world = formed({ members: ['a'] });
  for (const host of 'bc') world.start(host, options);
  untilReady(world, ['b', 'c']);
  world.terminate('a');
  world.until(() => !world.isRunning('a'), LIMIT_MS);
  world.start('a', options);
  untilReady(world, ['a']);
  const servers = options.members.map((host) => world.machine(host).member?.report.servers[0].view);
  for (const server of servers) expect(server).toMatchObject({ acknowledgements: 1, isInSync: true });
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.kill('a');
  world.advance(5000);
  expect(call(world, 'b', 'INCR', 'n')).toBe(2);
});
