/** A group of `vedette serve` whose members do not all have the longer list yet. */
import { expect, test } from 'vitest';
import { Member } from '../../../src/serve/member.js';
import type { ServedWorld } from '../../../src/simulator/serve/served-world.js';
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
  const servers = options.members.map((host) => world.machine(host).member?.report.server);
  for (const server of servers) expect(server).toMatchObject({ acknowledgements: 1, counts: true });
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.kill('a');
  world.advance(5000);
  expect(call(world, 'b', 'INCR', 'n')).toBe(2);
});

/** The master reports as a member of 0.2.0 does, so the group does not become durable. */
function growingToWitness(): ServedWorld {
  const world = formed({ members: ['a'] });
  world.kill('a');
  for (const host of 'abc') world.start(host, WITH_WITNESS);
  const master = world.machine('a').member!;
  Object.defineProperty(master, 'report', {
    get: () => ({ ...Reflect.get(Member.prototype, 'report', master), knowsWitnesses: undefined }),
  });
  untilReady(world, ['a', 'b', 'c']);
  expect(master.report.server?.acknowledgements).toBe(0);
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.advance(3000);
  return world;
}

test.each(['kill', 'losePower'] as const)(
  'beside a witness, before the group is durable, a current copy takes over after %s',
  (fault) => {
    const world = growingToWitness();
    world[fault]('a');
    expect(call(world, 'b', 'INCR', 'n')).toBe(2);
  },
);

const ABSENCES = {
  killed(world) {
    world.kill('b');
    return () => world.start('b');
  },
  'cut off': (world) => world.virtualWorld.network.partition(['b'], ['a', 'c']),
  'cut off from the master': (world) => world.virtualWorld.network.partition(['b'], ['a']),
} satisfies Record<string, (world: ServedWorld) => () => void>;

test.each([
  ['killed', 'the master returns', 3],
  ['killed', 'the operator accepts the loss', 2],
  ['cut off', 'the master returns', 3],
  ['cut off from the master', 'the operator accepts the loss', 2],
] as const)(
  'beside a witness, before the group is durable, a copy that was %s waits until %s',
  (absence, ending, count) => {
    const world = growingToWitness();
    const comeBack = ABSENCES[absence](world);
    if (absence !== 'killed') world.advance(5000);
    expect(call(world, 'a', 'INCR', 'n')).toBe(2);
    world.kill('a');
    comeBack();
    world.advance(15_000);
    expect(world.masters).toEqual([]);
    expect(world.notesOf('b')).toContainEqual(expect.stringContaining('accept-loss b:6379'));
    if (ending === 'the master returns') world.start('a', WITH_WITNESS);
    else expect(world.order('b', 'accept-loss')).toBeNull();
    untilReady(world, ['b']);
    expect(call(world, 'b', 'INCR', 'n')).toBe(count);
  },
);
