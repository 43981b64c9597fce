/** Random migrations. VEDETTE_SEED chooses the first seed, VEDETTE_MIGRATIONS their number, and VEDETTE_TRACE=1 prints the runs. */
import { expect, test } from 'vitest';
import { SEED } from '../../support/fixed-seeds.js';
import { runMigration } from './random-migration.js';

const SEEDS = Array.from(
  { length: Number(process.env.VEDETTE_MIGRATIONS ?? 10) },
  (_, index) => SEED + index,
);

test.each(SEEDS)('the random migration of seed %i breaks no rule', async (seed) => {
  const { violation, log } = await runMigration(seed);
  if (process.env.VEDETTE_TRACE === '1') console.log(log);
  expect(violation, log).toBeNull();
});
