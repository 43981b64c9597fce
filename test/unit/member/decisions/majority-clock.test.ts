import { expect, test } from 'vitest';
import { stepClock } from '../../../simulator/serve/gray-faults.js';
import { ExpiryClock } from '../../../../src/engine/server/expiry-clock.js';
import { decideCorrection } from '../../../../src/member/decisions/majority-clock.js';
import { call, formed, LIMIT_MS, THREE } from '../../../support/served-calls.js';

test.each<[string, number, number[], number | null, number | null]>([
  ['clocks that nearly agree are not corrected', 3, [300, 400], null, 0],
  ['one wrong clock moves no other', 3, [9000, 3], 0, 0],
  ['the wrong clock gets the time of the others', 3, [-9000, -9003], 0, -9000],
  ['two wrong clocks of five move no other', 5, [9000, 9000, 1, 2], 0, 0],
  ['two survivors that disagree keep the time', 3, [9000], 9000, 9000],
  ['a step of a majority is followed', 3, [2, -9000], -9000, 0],
  ['a minority changes nothing', 5, [0], -9000, -9000],
  ['two clocks that disagree at the start give the earlier time', 3, [-9000], null, -9000],
])('%s', (_title, voters, offsetsMs, presentMs, correctionMs) => {
  expect(decideCorrection(voters, offsetsMs, presentMs)).toBe(correctionMs);
});

test('a correction from before a step of the clock is refused', () => {
  let wallMs = 1000;
  const clock = new ExpiryClock({ nowMs: () => wallMs, monotonicMs: () => 0, utcOffsetMs: () => 0 });
  expect(clock.correct(0, 1000)).toBe(true);
  wallMs = 60_000;
  expect(clock.correct(0, 1000)).toBe(false);
  expect(clock.nowMs()).toBe(1000);
});

test.each([600_000, -600_000])(
  'the only successor keeps TTL and TIME right with a clock that is off by %i ms',
  (errorMs) => {
    const world = formed({ members: ['a', 'b'], witnesses: ['w'] });
    const seconds = (): number => Number((call(world, 'b', 'TIME') as string[])[0]);
    const end = seconds() + 60;
    expect(call(world, 'a', 'SET', 'lock', 'held', 'EX', '60')).toBe('OK');
    stepClock(world, 'b', errorMs);
    world.kill('a');
    world.until(() => world.masters.includes('b'), LIMIT_MS);
    world.advance(10_000);
    expect(call(world, 'b', 'TTL', 'lock')).toBeCloseTo(50, -1);
    expect(end - seconds()).toBeCloseTo(50, -1);
    expect(world.conditionsOf('b').join()).toContain(`600 s ${errorMs > 0 ? 'ahead of' : 'behind'}`);
  },
);

test('a single member follows its clock, as Redis does', () => {
  const world = formed({ members: ['a'] });
  expect(call(world, 'a', 'SET', 'lock', 'held', 'EX', '60')).toBe('OK');
  stepClock(world, 'a', 600_000);
  expect(call(world, 'a', 'EXISTS', 'lock')).toBe(0);
});

/** Restarts two members of a stopped group, one of them an hour behind. */
function coldStart(order: string) {
  const world = formed();
  for (const host of THREE.members) world.kill(host);
  for (const host of order) {
    world.start(host, {
      ...THREE,
      clock: { wallClockOffsetMs: host === 'a' ? -3_600_000 : 0, clockRate: 1 },
    });
    world.advance(4000);
  }
  return world;
}

test.each(['ab', 'ba'])('a cold start of %s with disputed clocks waits for the third', (order) => {
  const world = coldStart(order);
  expect(world.masters).toEqual([]);
  expect(world.conditionsOf('a').join()).toContain('clocks of the running members disagree');
  world.start('c');
  expect(call(world, 'a', 'SET', 'lock', 'held', 'EX', '600')).toBe('OK');
  world.advance(10_000);
  expect(call(world, 'a', 'TTL', 'lock')).toBeCloseTo(590, -1);
});

test('disputed clocks do not stop a majority for good', () => {
  expect(call(coldStart('ab'), 'a', 'SET', 'key', '1')).toBe('OK');
});

test('a delayed heartbeat is not taken for a wrong clock', () => {
  const world = formed(THREE);
  world.advance(3000);
  const peers = world.machine('a').member!['components'].peers;
  const other = world.machine('b').member!.report.name;
  world.machine('b').process.stall(1800);
  expect(world.holdsWithin(() => Math.abs(peers.clockOffsetMs(other) ?? Infinity) > 100, 3000)).toBe(false);
});
