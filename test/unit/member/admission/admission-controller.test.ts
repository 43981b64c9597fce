/** Copied folders, clones and wrong lists: a slip at one member, or beside the group, leaves the group alone. */
import { describe, expect, test } from 'vitest';
import { copyDirectory } from '../../../simulator/serve/mistakes.js';
import type { ServedOptions, ServedWorld } from '../../../simulator/serve/served-world.js';
import { call, formed, LIMIT_MS, THREE, untilReady } from '../../../support/served-calls.js';

const COPIES = { members: ['x', 'y', 'z'] };
const SEPARATE = /was copied from .* vedette group separate \w+:6379$/;

function withKey(options: ServedOptions = THREE): ServedWorld {
  const world = formed(options);
  expect(call(world, 'a', 'SET', 'key', 'original')).toBe('OK');
  world.advance(2500);
  return world;
}

function copyAll(world: ServedWorld): void {
  THREE.members.forEach((host, index) => copyDirectory(world, host, COPIES.members[index]));
}

function stop(world: ServedWorld, ...hosts: string[]): void {
  for (const host of hosts) world.terminate(host);
  world.until(() => !hosts.some((host) => world.isRunning(host)), LIMIT_MS);
}

function restart(world: ServedWorld, host: string, options: ServedOptions): void {
  stop(world, host);
  world.start(host, options);
}

function expectHeld(world: ServedWorld, host: string, note: RegExp): void {
  expect(world.conditionsOf(host)).toContainEqual(expect.stringMatching(note));
  expect([world.serverOf(host), world.machine(host).member?.proxy]).toEqual([null, null]);
}

function expectSeparate(world: ServedWorld, copy: string): void {
  expect(call(world, copy, 'GET', 'key')).toBe('original');
  expect(call(world, copy, 'FLUSHALL')).toBe('OK');
  world.advance(5000);
  expect([call(world, 'b', 'GET', 'key'), call(world, copy, 'GET', 'key')]).toEqual(['original', null]);
  expect(call(world, 'b', 'INFO', 'replication')).toContain('connected_slaves:2');
}

describe('copies of all folders', () => {
  test('wait beside the running group, and become a separate one by the command that they name', () => {
    const world = withKey();
    copyAll(world);
    for (const host of ['x', 'y']) world.start(host, COPIES);
    world.advance(3000);
    for (const host of ['x', 'y']) expectHeld(world, host, SEPARATE);
    expect(world.adminCommand('a', 'separate')).toMatch(/not started from a copied/);
    expect(world.adminCommand('y', 'separate')).toBeNull();
    world.advance(3000);
    world.start('z', COPIES);
    untilReady(world, COPIES.members);
    expectSeparate(world, 'z');
  });

  test('are recognized while the original of one of them is dead, and stay copies when all originals stop', () => {
    const world = withKey();
    copyAll(world);
    world.kill('a');
    world.start('x', COPIES);
    world.advance(3000);
    expectHeld(world, 'x', SEPARATE);
    stop(world, 'b', 'c');
    world.advance(3000);
    expectHeld(world, 'x', SEPARATE);
  });

  test('that start first become a separate group, and say so when the original returns', () => {
    const world = withKey();
    stop(world, ...THREE.members);
    copyAll(world);
    formed(COPIES, world);
    formed(THREE, world);
    expectSeparate(world, 'x');
    expect(world.conditionsOf('x')).toEqual([expect.stringMatching(/a:6379, which is running again/)]);
  });

  test('of a cluster become a separate cluster with the same slots', () => {
    const named = (prefix: string) => ({
      members: Array.from({ length: 9 }, (_, index) => `${prefix}${index}`),
      isCluster: true,
    });
    const [original, copies] = [named('n'), named('c')];
    const world = formed(original);
    const sizeOf = ({ members }: ServedOptions): number =>
      world.masters
        .filter((host) => members.includes(host))
        .reduce((sum, host) => sum + Number(call(world, host, 'DBSIZE')), 0);
    for (const host of world.masters) call(world, host, 'SET', 'key', 'original');
    world.advance(2500);
    original.members.forEach((host, index) => copyDirectory(world, host, copies.members[index]));
    for (const host of copies.members) world.start(host, copies);
    world.advance(1000);
    expectHeld(world, 'c4', SEPARATE);
    expect(world.adminCommand('c4', 'separate')).toBeNull();
    untilReady(world, copies.members);
    expect(sizeOf(copies)).toBe(1);
    for (const host of copies.members) call(world, host, 'FLUSHALL');
    world.advance(2000);
    expect([sizeOf(original), sizeOf(copies)]).toEqual([1, 0]);
    expect(original.members.filter((host) => !world.isReady(host))).toEqual([]);
  });
});

describe('a copy of one folder', () => {
  test('gives empty members no way into the original group', () => {
    const world = withKey();
    copyDirectory(world, 'a', 'x');
    for (const host of COPIES.members) world.start(host, COPIES);
    world.advance(5000);
    expectHeld(world, 'x', SEPARATE);
    expect(world.machine('y').member?.report.group).toBeNull();
  });

  test('of a single member does not lead its clients to the original', () => {
    const world = withKey({ members: ['a'] });
    copyDirectory(world, 'a', 'x');
    world.start('x', { members: ['x'] });
    world.advance(1000);
    expect(world.adminCommand('x', 'separate')).toBeNull();
    untilReady(world, ['x']);
    expect([call(world, 'x', 'APPEND', 'key', '!'), call(world, 'a', 'GET', 'key')]).toEqual([9, 'original']);
  });

  test('that has started in the place of a stopped member gives way when that one returns', () => {
    const world = withKey();
    stop(world, 'c');
    copyDirectory(world, 'c', 'x');
    world.start('x', { members: ['a', 'b', 'x'] });
    world.advance(3000);
    world.start('c');
    world.advance(3000);
    expectHeld(world, 'x', /copied from c:6379\. Stop this member, empty its data directory/);
    expect(world.adminCommand('x', 'separate')).toMatch(/works in the original group/);
    untilReady(world, THREE.members);
  });

  test.each(['bc', 'cb'])(
    'that replaces a lost disk leaves the original its place (%s)',
    ([original, copy]) => {
      const world = withKey();
      stop(world, original, copy);
      world.loseDisk(copy);
      copyDirectory(world, original, copy);
      world.start(copy);
      world.advance(3000);
      expectHeld(world, copy, /which is still in the member list/);
      world.start(original);
      untilReady(world, ['a', original]);
      expect(call(world, original, 'APPEND', 'key', '!')).toBe(9);
      world.advance(1000);
      expectHeld(world, copy, /Stop this member, empty its data directory/);
    },
  );

  test('under a new name gives the vote back only when the group can do without it', () => {
    const world = withKey();
    stop(world, 'c');
    copyDirectory(world, 'c', 'x');
    world.start('x', { members: ['a', 'b', 'x'] });
    untilReady(world, ['x']);
    stop(world, 'b');
    world.start('c');
    world.advance(3000);
    expect(call(world, 'a', 'APPEND', 'key', '!')).toBe(9);
    world.start('b');
    untilReady(world, THREE.members);
    expectHeld(world, 'x', /Stop this member, empty its data directory/);
  });

  test('under the same name does not start while the original is stopped, and is named a clone when it is back', () => {
    const world = withKey();
    stop(world, 'c');
    copyDirectory(world, 'c', 'clone');
    world.start('clone', { ...THREE, self: 'c' });
    world.advance(5000);
    expectHeld(world, 'clone', /has a new address, or is a clone/);
    formed(THREE, world);
    world.advance(6000);
    expectHeld(world, 'clone', /was copied from|this one is a clone/);
  });
});

test('a member that was replaced does not lead a new list of members into its former group', () => {
  const world = withKey();
  stop(world, 'c');
  const kept = { members: ['a', 'b', 'd'] };
  world.start('d', kept);
  for (const host of ['d', 'a', 'b']) {
    if (host !== 'd') restart(world, host, kept);
    untilReady(world, [host]);
  }
  for (const host of ['c', 'x', 'y']) world.start(host, { members: ['c', 'x', 'y'] });
  world.advance(5000);
  expectHeld(world, 'c', SEPARATE);
});

test('two members at new addresses start their parts while the third is dead', () => {
  const world = withKey();
  stop(world, ...THREE.members);
  for (const host of THREE.members) {
    world.losePower(host);
    world.virtualWorld.changeAddress(host);
  }
  for (const host of ['b', 'c']) world.start(host);
  world.until(() => world.serverOf('b') !== null && world.serverOf('c') !== null, 3000);
});

describe('a list', () => {
  test.each(['a', 'c'])(
    'of only itself holds %s back, and the others serve until it is corrected',
    (host) => {
      const world = withKey();
      restart(world, host, { members: [host] });
      world.advance(15_000);
      expectHeld(world, host, /lists only itself.*Restart it with --members a:6379,b:6379,c:6379/);
      expect([world.isReady('b'), call(world, 'b', 'INCR', 'n')]).toEqual([true, 1]);
      restart(world, host, THREE);
      untilReady(world, THREE.members);
    },
  );

  test('that keeps one of three members replaces the other two', () => {
    const world = withKey();
    const next = { members: ['c', 'd', 'e'] };
    for (const host of ['d', 'e']) world.start(host, next);
    untilReady(world, ['d', 'e']);
    restart(world, 'c', next);
    world.until(() => world.serverOf('a') === null && world.serverOf('b') === null, LIMIT_MS);
    untilReady(world, next.members);
    expect(call(world, 'd', 'APPEND', 'key', '!')).toBe(9);
  });

  test('shrinks a group to one member by way of two, and brings back a member that has left when it is corrected', () => {
    const world = withKey();
    const two = { members: ['a', 'b'] };
    const untilLeft = (host: string): void => world.until(() => world.serverOf(host) === null, LIMIT_MS);
    for (const host of two.members) {
      restart(world, host, two);
      untilReady(world, [host]);
    }
    untilLeft('c');
    stop(world, 'c');
    restart(world, 'a', { members: ['a'] });
    untilLeft('b');
    untilReady(world, ['a']);
    expect(call(world, 'a', 'APPEND', 'key', '!')).toBe(9);
    restart(world, 'a', two);
    untilReady(world, two.members);
    expect(call(world, 'b', 'GET', 'key')).toBe('original!');
  });
});
