import { expect, test } from 'vitest';
import { statusAt } from '../../../../../simulation/verdict/served-experiment.js';
import { formed } from '../../../../../support/served-calls.js';

test.each([
  [500, []],
  [5000, ['clocks-differ']],
  [-86_400_000, ['clocks-differ']],
])('a server whose clock is %i ms ahead gives the findings %j', async (aheadMs, expected) => {
  const world = formed();
  world.virtualWorld.process('b/server')!.wallClockOffsetMs += aheadMs;
  world.advance(3000);
  const { health, causes } = await statusAt(world, 'a');
  expect([health, causes.flatMap(({ codes }) => codes)]).toEqual(['healthy', expected]);
  for (const { members } of causes) expect(members).toContain('b');
});
