/** A client waits for one timeout and at most a second more. The time is virtual. */
import { expect, test } from 'vitest';
import { PASSWORD, type ServedWorld } from '../../simulator/serve/served-world.js';
import { call, connect, formed, untilReady } from '../../support/served-calls.js';

const TIMEOUT_MS = 3000;

function groupOf(names: string, downAfterMs = TIMEOUT_MS): ServedWorld {
  return formed({ members: [...names], downAfterMs });
}

function expectShortPause(world: ServedWorld, host: string, timeoutMs = TIMEOUT_MS): void {
  const beganMs = world.nowMs;
  expect(call(world, host, 'SET', 'key', 'value')).toBe('OK');
  expect(world.nowMs - beganMs).toBeLessThan(timeoutMs + 1000);
}

test('the proxy beside the only replica that a master of five still reaches finds the successor', () => {
  const world = groupOf('abcde');
  world.virtualWorld.network.partition(['a'], ['c', 'd', 'e']);
  expectShortPause(world, 'b');
});

test('a replaced master wakes up just as its successor dies', () => {
  const world = groupOf('abc');
  const thaw = world.freeze('a');
  expectShortPause(world, 'b');
  const [successor, other] = world.masters.includes('b') ? 'bc' : 'cb';
  world.kill(successor!);
  thaw();
  expectShortPause(world, other!);
});

test('the server of the master dies while another member is frozen, with a short timeout', () => {
  const world = groupOf('abc', 1000);
  world.freeze('c');
  world.killComponent('a', 'server');
  expectShortPause(world, 'b', 1000);
});

test.each(
  ['frozen', 'cut off from its replicas'].flatMap((how) => [2000, 2700].map((ms) => [how, ms] as const)),
)('the master of a shard is %s after %i ms', (how, afterMs) => {
  const world = formed({ members: 'abcdefghi'.split(''), isCluster: true, downAfterMs: TIMEOUT_MS });
  world.advance(afterMs);
  const ask = connect(world, 'b', 7379);
  ask('AUTH', PASSWORD);
  expect(ask('SET', '{b}', 'before')).toBe('OK');
  if (how === 'frozen') world.freeze('a');
  else world.virtualWorld.network.partition(['a'], ['b', 'c']);
  const beganMs = world.nowMs;
  expect(ask('SET', '{b}', 'after')).toBe('OK');
  expect(world.nowMs - beganMs).toBeGreaterThan(TIMEOUT_MS);
  expect(world.nowMs - beganMs).toBeLessThan(TIMEOUT_MS + 1000);
});

test('a former master is ready again as a replica', () => {
  const world = groupOf('abc');
  world.kill('a');
  expectShortPause(world, 'b');
  world.start('a');
  untilReady(world, ['a']);
  expect(world.masters).not.toContain('a');
});

test.each([
  { dead: 'c', paused: 'a', mode: 'ALL' },
  { dead: 'a', paused: 'bc', mode: 'WRITE' },
])(
  'a shard serves although $dead is dead and $paused got a long CLIENT PAUSE $mode',
  ({ dead, paused, mode }) => {
    const world = formed({ members: [...'abcdefghi'], isCluster: true });
    // The key `b` belongs to the first shard.
    expect(call(world, 'a', 'INCR', 'b')).toBe(1);
    for (const host of paused) expect(call(world, host, 'CLIENT', 'PAUSE', '600000', mode)).toBe('OK');
    world.kill(dead);
    world.advance(5000);
    const left = [...'abc'].filter((host) => host !== dead);
    expect(left.map((host) => call(world, host, 'INCR', 'b')).sort()).toEqual([2, 'MOVED']);
  },
);

test('a shard serves although the other shards hold its master to have failed', () => {
  const world = formed({ members: [...'abcdefghi'], isCluster: true });
  expect(call(world, 'a', 'INCR', 'b')).toBe(1);
  for (const host of 'bc') world.kill(host);
  world.virtualWorld.network.partition(['a'], [...'defghi']);
  world.advance(3000);
  for (const host of 'bc') world.start(host);
  world.advance(6000);
  expect([...'abc'].map((host) => call(world, host, 'INCR', 'b')).sort()).toEqual([2, 'MOVED', 'MOVED']);
});
