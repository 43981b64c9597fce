/** Without the help of sentinels, a client waits for one timeout and at most a second more. The time is virtual. */
import { expect, test } from 'vitest';
import type { ServedWorld } from '../../../src/simulator/serve/served-world.js';
import { call, formed, untilReady } from '../../support/served-calls.js';

const TIMEOUT_MS = 3000;

function withHungSentinels(names: string, downAfterMs = TIMEOUT_MS): ServedWorld {
  const members = names.split('');
  const world = formed({ members, downAfterMs });
  for (const host of members) world.virtualWorld.process(`${host}/sentinel`)!.pause();
  return world;
}

function expectShortPause(world: ServedWorld, host: string, timeoutMs = TIMEOUT_MS): void {
  const beganMs = world.nowMs;
  expect(call(world, host, 'SET', 'key', 'value')).toBe('OK');
  expect(world.nowMs - beganMs).toBeLessThan(timeoutMs + 1000);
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

test('the server of the master dies while another member is frozen, with a short timeout', () => {
  const world = withHungSentinels('abc', 1000);
  world.freeze('c');
  world.killPart('a', 'server');
  expectShortPause(world, 'b', 1000);
});

test('a former master is ready again while the other sentinels hang', () => {
  const world = withHungSentinels('abc');
  world.kill('a');
  expectShortPause(world, 'b');
  world.start('a');
  untilReady(world, ['a']);
  expect(world.masters).not.toContain('a');
});
