/** Without the help of sentinels, a client waits for one timeout and at most a second more. The time is virtual. */
import { expect, test } from 'vitest';
import type { ServedWorld } from '../../../src/simulator/serve/served-world.js';
import { call, formed } from '../../support/served-calls.js';

const TIMEOUT_MS = 3000;

function withHungSentinels(names: string): ServedWorld {
  const members = names.split('');
  const world = formed({ members, downAfterMs: TIMEOUT_MS });
  for (const host of members) world.virtualWorld.process(`${host}/sentinel`)!.pause();
  return world;
}

function expectShortPause(world: ServedWorld, host: string): void {
  const beganMs = world.nowMs;
  expect(call(world, host, 'SET', 'key', 'value')).toBe('OK');
  expect(world.nowMs - beganMs).toBeLessThan(TIMEOUT_MS + 1000);
}

test.each([false, true])(
  'a master of five keeps its link to one replica; another is frozen: %s',
  (isFrozen) => {
    const world = withHungSentinels('abcde');
    if (isFrozen) world.freeze('e');
    world.virtualWorld.network.partition(['a'], ['c', 'd', 'e']);
    expectShortPause(world, 'b');
  },
);

test('a replaced master wakes up just as its successor dies', () => {
  const world = withHungSentinels('abc');
  const thaw = world.freeze('a');
  expectShortPause(world, 'b');
  const [successor, other] = world.masters.includes('b') ? 'bc' : 'cb';
  world.kill(successor!);
  thaw();
  expectShortPause(world, other!);
});

test('a master whose server dies waits for no successor while the others cannot elect one', () => {
  const world = formed();
  world.kill('c');
  world.advance(3000);
  world.killPart('a', 'server');
  const beganMs = world.nowMs;
  expect(call(world, 'b', 'SET', 'key', 'value')).toBe('OK');
  expect(world.nowMs - beganMs).toBeLessThan(1000);
});
