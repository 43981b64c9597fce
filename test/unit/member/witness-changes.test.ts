/** A witness that is replaced or becomes a copy, and a copy that becomes the witness, keep their votes until the group can spare them. */
import { expect, test } from 'vitest';
import type { ServedWorld } from '../../simulator/serve/served-world.js';
import { statusAt } from '../../simulation/verdict/served-experiment.js';
import { call, formed, LIMIT_MS, restart, THREE, untilReady } from '../../support/served-calls.js';

const WITH_WITNESS = { members: ['a', 'b'], witnesses: ['c'] };

function votersOf(world: ServedWorld): string[] {
  const { members } = world.serverOf(world.masters[0]!)!.replication.group.record!;
  return members.map(({ host, port }) => `${host}:${port}`).sort();
}

test.each([
  ['another witness', { members: ['a', 'b'], witnesses: ['d'] }],
  ['no witness', THREE],
])('a replica whose list has %s goes on with the former witness', (_, options) => {
  const world = formed(WITH_WITNESS);
  if (options !== THREE) world.start('d', options);
  restart(world, 'b', options);
  expect(call(world, 'b', 'INCR', 'n')).toBe(1);
  world.kill('a');
  expect(call(world, 'b', 'INCR', 'n')).toBe(2);
});

test('a witness votes while it copies the data', () => {
  const world = formed({ ...WITH_WITNESS, directives: ['repl-diskless-sync-delay 2'] });
  world.kill('c');
  world.start('c', THREE);
  world.until(() => world.serverOf('c') !== null, LIMIT_MS);
  expect(call(world, 'b', 'INCR', 'n')).toBe(1);
  expect(votersOf(world)).toContain('c:9379');
  world.kill('a');
  expect(call(world, 'b', 'INCR', 'n')).toBe(2);
  untilReady(world, ['c']);
});

test('a machine has one vote when its witness becomes a copy, and a witness again', () => {
  const world = formed(WITH_WITNESS);
  const expectVote = (port: number): void =>
    expect(votersOf(world)).toEqual(['a:16379', 'b:16379', `c:${port}`]);
  for (const host of 'cba') {
    restart(world, host, THREE);
    expectVote(16379);
  }
  for (const host of 'abc') {
    restart(world, host, WITH_WITNESS);
    expectVote(host === 'c' ? 9379 : 16379);
  }
});

function withCopyToBecomeWitness(): ServedWorld {
  const world = formed();
  for (const host of 'ab') restart(world, host, WITH_WITNESS);
  return world;
}

test.each(['master', 'other copy'])('a copy becomes the witness while the %s is dead', (dead) => {
  const world = withCopyToBecomeWitness();
  if (world.masters[0] === 'c') restart(world, 'c', THREE);
  const [gone, left] = (world.masters[0] === 'a') === (dead === 'master') ? 'ab' : 'ba';
  world.kill(gone!);
  expect(call(world, left!, 'INCR', 'n')).toBe(1);
  world.kill('c');
  world.start('c', WITH_WITNESS);
  expect(call(world, left!, 'INCR', 'n')).toBe(2);
  world.advance(3000);
  expect(world.serverOf('c')).toBeNull();
  expect(votersOf(world)).toEqual(['a:16379', 'b:16379', 'c:9379']);
  expect(call(world, left!, 'INCR', 'n')).toBe(3);
});

test.each([
  ['b', 'ca', 'a'],
  ['b', 'ca', 'c'],
  ['b', 'ac', 'a'],
  ['b', 'ac', 'c'],
  ['c', 'ba', 'b'],
  ['c', 'ab', 'b'],
])(
  'the copy b and the witness c swap their jobs while %s is dead; %s restart, and then %s dies',
  (away, restarted, last) => {
    const swapped = { members: ['a', 'c'], witnesses: ['b'] };
    const world = formed(WITH_WITNESS);
    world.kill(away);
    expect(call(world, 'a', 'INCR', 'n')).toBe(1);
    for (const host of restarted) {
      world.kill(host);
      world.start(host, swapped);
      world.advance(5000);
    }
    expect(call(world, 'a', 'INCR', 'n')).toBe(2);
    expect(votersOf(world).map(([host]) => host)).toEqual(['a', 'b', 'c']);
    world.kill(last);
    world.start(away, swapped);
    expect(call(world, last === 'a' ? 'c' : 'a', 'INCR', 'n')).toBe(3);
  },
);

test('a write that only the future witness has outlives the master', () => {
  const world = formed();
  world.virtualWorld.network.partition(['a'], ['b']);
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  for (const host of 'abc') world.kill(host);
  for (const host of 'bc') world.start(host, WITH_WITNESS);
  world.until(() => world.isReady('b'), LIMIT_MS);
  expect(call(world, 'b', 'INCR', 'n')).toBe(2);
});

test('the sentinels forget the server of a copy that has become the witness', async () => {
  const world = withCopyToBecomeWitness();
  restart(world, 'c', WITH_WITNESS);
  world.advance(5000);
  expect((await statusAt(world, 'a')).causes).toEqual([]);
});
