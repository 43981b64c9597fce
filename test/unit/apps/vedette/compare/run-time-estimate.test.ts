/** The expected duration of a comparison. */
import { expect, test } from 'vitest';
import {
  expectedTrialMs,
  formatEstimate,
} from '../../../../../src/apps/vedette/compare/run-time-estimate.js';
import { settingsOf, type CompareFlags } from '../../../../../src/apps/vedette/compare/command.js';
import { columnsOf } from '../../../../../src/apps/vedette/compare/settings.js';

function estimates(flags: Partial<CompareFlags>): number[] {
  const engines = [{ name: 'vedette', engine: 'vedette' }] as const;
  const settings = { ...settingsOf({ rate: 500, clients: 10, engine: ['vedette'], ...flags }), engines };
  return settings.faults.flatMap((fault) =>
    columnsOf(settings).map((column) => expectedTrialMs(fault, column, settings)),
  );
}

test('the estimate includes the time until sentinels make the old master a replica', () => {
  const [sentinel, cluster] = estimates({ topology: ['sentinel', 'cluster'] });
  expect(sentinel).toBeGreaterThan(cluster);
});

test('the estimate grows with the timeout', () => {
  expect(estimates({ fault: ['flap'], downAfter: 5000 })[0] - estimates({ fault: ['flap'] })[0]).toBe(20_000);
});

test.each([
  [31_000, '40 s'],
  [55_000, '1 min'],
  [230_000, '4 min'],
  [3_600_000, '1 h'],
  [4_200_000, '1 h 10 min'],
])('%i ms are shown as %s', (ms, text) => {
  expect(formatEstimate(ms)).toBe(text);
});
