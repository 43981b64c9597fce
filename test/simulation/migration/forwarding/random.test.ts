/** VEDETTE_SEED chooses the first seed, VEDETTE_MIGRATIONS their number, and VEDETTE_TRACE=1 prints the runs. */
import { expect, test } from 'vitest';
import { SEED } from '../../../support/fixed-seeds.js';
import { runForwardedMigration } from './random-forwarding.js';

const SEEDS = Array.from(
  { length: Number(process.env.VEDETTE_MIGRATIONS ?? 12) },
  (_, index) => SEED + index,
);

test.each(SEEDS)(
  'the application notices no step or fault of the forwarded migration of seed %i',
  async (seed) => {
    const { application, log } = await runForwardedMigration(seed);
    if (process.env.VEDETTE_TRACE === '1') console.log(log.join('\n'));
    expect(application?.violation).toBeNull();
  },
);
