/** When members name `accept-loss`, and when they refuse it. The time is virtual. */
import { expect, test } from 'vitest';
import { objectionToLoss, STALL_MS } from '../../../src/serve/decisions/lost-copies.js';
import type { ServedOptions, ServedWorld } from '../../../src/simulator/serve/served-world.js';
import { call, formed, THREE } from '../../support/served-calls.js';

test('it is refused while a member with data is starting', () => {
  const world = formed();
  const [, b, c] = ['a', 'b', 'c'].map((host) => ({ ...world.machine(host).member!.report, sentinel: null }));
  expect(objectionToLoss(b!, [{ ...c!, server: null }])).toContain('c:6379 is starting');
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
  heal();
  expect(world.order('c', 'accept-loss')).toContain('b:6379 has more of the data');
});

/** Gives b and c new disks, and lets the group stall. */
function afterTwoLostDisks(options: ServedOptions): ServedWorld {
  const world = formed(options);
  for (const host of ['b', 'c']) {
    world.kill(host);
    world.loseDisk(host);
  }
  for (const host of ['b', 'c']) world.start(host);
  world.advance(STALL_MS + 2000);
  return world;
}

test('it is named if the replica and the witness lose their disks, so that the new replica cannot finish joining', () => {
  const world = afterTwoLostDisks({ members: ['a', 'b'], witnesses: ['c'] });
  expect(world.notesOf('a').join()).toMatch(/No vote at b.*accept-loss a/);
});

test('a server without a vote is not taken for a voter while it is recovering', () => {
  const world = afterTwoLostDisks(THREE);
  world.kill('a');
  world.losePower('b');
  world.start('b');
  world.advance(2000);
  expect(world.machine('b').member!.report.server).toMatchObject({ isRecovering: true, isNewcomer: true });
});
