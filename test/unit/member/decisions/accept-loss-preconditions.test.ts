/** When members name `accept-loss`, and when they refuse it. The time is virtual. */
import { expect, test } from 'vitest';
import { acceptLossRefusal } from '../../../../src/member/decisions/accept-loss-preconditions.js';
import { ServedWorld, type ServedOptions } from '../../../simulator/serve/served-world.js';
import { localViewOf, reportOf } from '../../../support/reports.js';
import { call, formed, LIMIT_MS, restart, THREE, untilReady } from '../../../support/served-calls.js';

test('it is refused while a member with data is starting', () => {
  const waiting = reportOf('b:6379', { isInSync: false });
  for (const phase of ['running', 'retired'])
    expect(acceptLossRefusal(localViewOf(waiting, reportOf('c:6379', null, { phase })))).toContain(
      'c:6379 is starting',
    );
});

test('the stale claim of a replaced master does not make the group available', () => {
  const stale = reportOf('a:6379', { isLeading: true, term: 5 });
  const latest = reportOf('b:6379', { isLeading: true, isInSync: false, term: 6 });
  expect(acceptLossRefusal(localViewOf(latest, stale))).toBeNull();
  expect(acceptLossRefusal(localViewOf(stale, latest))).toContain('b:6379 has more of the data');
});

test('it is refused if a member with more of the data has returned since the last reports', () => {
  const world = formed();
  world.kill('c');
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  const heal = world.virtualWorld.network.partition(['b'], ['a', 'c']);
  world.kill('a');
  world.loseDisk('a');
  world.start('c');
  world.advance(8000);
  // Only the members meet again, because the servers would elect b before the order is judged.
  world.virtualWorld.network.partition(['b/server'], ['c/server']);
  heal();
  expect(world.adminCommand('c', 'accept-loss')).toContain('b:6379 has more of the data');
});

/** Gives b and c new disks, and lets the group stall. */
function afterTwoLostDisks(options: ServedOptions): ServedWorld {
  const world = formed(options);
  for (const host of ['b', 'c']) {
    world.kill(host);
    world.loseDisk(host);
  }
  for (const host of ['b', 'c']) world.start(host);
  world.advance(5000);
  return world;
}

test('it is named if the replica and the witness lose their disks, so that the new replica cannot finish joining', () => {
  const world = afterTwoLostDisks({ members: ['a', 'b'], witnesses: ['c'] });
  expect(world.conditionsOf('a').join()).toMatch(/No vote at b.*accept-loss a/);
});

test('it names the last disk after the new ones have copied it, and works only there', () => {
  const world = formed();
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  restart(world, 'a', THREE);
  const [master] = world.masters;
  const others = THREE.members.filter((host) => host !== master);
  for (const host of others) {
    world.kill(host);
    world.loseDisk(host);
  }
  for (const host of others) world.start(host);
  world.advance(15_000);
  expect(world.conditionsOf('a').join()).toMatch(new RegExp(`No vote at a.*accept-loss ${master}`));
  expect(world.adminCommand('a', 'accept-loss')).toContain('name that member');
  expect(world.adminCommand(master, 'accept-loss')).toBeNull();
  untilReady(world, THREE.members);
  expect(call(world, 'a', 'INCR', 'n')).toBe(2);
});

test('a server without a vote is not taken for a voter while it is recovering', () => {
  const world = afterTwoLostDisks(THREE);
  world.kill('a');
  world.losePower('b');
  world.start('b');
  world.advance(3000);
  expect(world.conditionsOf('b').join()).toMatch(/No vote at b.*No answer from a/);
});

test('it is never named while a group forms, at whichever moment the servers of two members stand still', () => {
  for (const delayMs of [0, 5, 10, 20, 50]) {
    const world = new ServedWorld();
    for (const host of THREE.members) world.start(host, THREE);
    const servers = () => ['b', 'c'].flatMap((host) => world.virtualWorld.process(`${host}/server`) ?? []);
    world.until(() => servers().length === 2, LIMIT_MS);
    world.advance(delayMs);
    for (const server of servers()) server.pause();
    const isNamed = () =>
      THREE.members.some((host) => world.conditionsOf(host).join().includes('accept-loss'));
    expect(world.holdsWithin(isNamed, 5000)).toBe(false);
  }
});

test.each([THREE, { members: ['a', 'b'] }])(
  'it is never named while one lost disk of %j is replaced',
  (options) => {
    for (const host of 'ab') {
      const world = formed(options);
      world.loseDisk(host);
      world.start(host);
      const isNamed = () =>
        options.members.some((each) => /To continue/.test(world.conditionsOf(each).join()));
      world.until(() => isNamed() || world.isReady(host), LIMIT_MS);
      expect(isNamed()).toBe(false);
    }
  },
);

test.each([
  ['a copy returns as the witness', THREE, { members: ['a', 'b'], witnesses: ['c'] }],
  ['the witness returns as a copy', { members: ['a', 'b'], witnesses: ['c'] }, THREE],
])('it is named and helps if %s on a new disk, and another copy is lost', (_, before, after) => {
  for (const [lost, left] of ['ab', 'ba']) {
    const world = formed(before);
    expect(call(world, 'a', 'INCR', 'n')).toBe(1);
    world.advance(100);
    for (const host of [lost!, 'c']) world.loseDisk(host);
    for (const host of [lost!, 'c']) world.start(host, after);
    world.advance(5000);
    expect(world.conditionsOf(left!).join()).toContain(`accept-loss ${left}`);
    expect(world.adminCommand(left!, 'accept-loss')).toBeNull();
    expect(call(world, left!, 'INCR', 'n')).toBe(2);
  }
});
