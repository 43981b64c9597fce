/** The advice for members that acknowledge writes before they are on disk. */
import { expect, test } from 'vitest';
import { statusAt } from '../../../../../simulation/verdict/served-experiment.js';
import { call, formed } from '../../../../../support/served-calls.js';

test.each([
  ['hz 10', []],
  ['appendfsync everysec', ['With appendfsync everysec']],
  ['no-appendfsync-on-rewrite yes', ['With no-appendfsync-on-rewrite yes']],
  ['appendfsync everysec maxmemory-policy allkeys-lru', []],
])('after CONFIG SET %s the status advises %j', async (settings, expected) => {
  const world = formed();
  expect(call(world, 'a', 'CONFIG', 'SET', ...settings.split(' '))).toBe('OK');
  world.advance(1000);
  const { findings } = await statusAt(world, 'b');
  const advice = findings.filter(({ code }) => code === 'unsynced-writes');
  expect(advice.map(({ reason }) => reason.split(',')[0])).toEqual(expected);
});
