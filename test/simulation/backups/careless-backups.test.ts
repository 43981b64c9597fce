/** The last copy of an acknowledged write survives an operator who is careless with backups and restores. */
import { expect, test } from 'vitest';
import { CarelessBackups } from './careless-backups.js';

const SEEDS = Array.from({ length: 12 }, (_, at) => at + 1);
const events: string[] = [];

test.each(SEEDS)('no write is lost without consent, with seed %i', async (seed) => {
  const run = new CarelessBackups(seed);
  await expect(run.run()).resolves.toBeUndefined();
  events.push(...run.events);
});

test.each([
  /^lose/,
  /^clone .*: done/,
  /^backup .* another deployment/,
  /^restore .* Add --replace/,
  /^restore .*--replace .*: done/,
  /^restore .*: interrupted/,
  /^delete .*: done/,
])('these seeds have reached the step %s', (step) => {
  expect(events).toContainEqual(expect.stringMatching(step));
});
