/** The expected duration of a comparison. */
import { expect, test } from 'vitest';
import { expectedTrialsMs, formatEstimate } from '../../../../../src/apps/vedette/compare/duration.js';
import type {
  CompareSettings,
  Fault,
  NamedEngine,
} from '../../../../../src/apps/vedette/compare/settings.js';

function settings(fault: Fault, trials: number, ...names: NamedEngine['name'][]): CompareSettings {
  const engines = names.map((name) => ({ name, engine: name }));
  const load = { downAfterMs: 1000, rate: 500, clients: 10 };
  return {
    fault,
    trials,
    ...load,
    engines,
    electionDelays: ['standard'],
    variants: [],
    comparesDurability: false,
    hasTls: false,
  };
}

test('the estimate lists each trial with the duration of its topology', () => {
  const [sentinel, cluster, ...more] = expectedTrialsMs(settings('kill', 2, 'vedette'));
  expect(more).toEqual([sentinel, cluster]);
  // Sentinels wait before they make the old master a replica.
  expect(sentinel).toBeGreaterThan(cluster!);
});

test('the estimate omits skipped columns and grows with the timeout', () => {
  expect(expectedTrialsMs(settings('sentinel-kill', 3, 'vedette', 'stock'))).toHaveLength(6);
  const [short] = expectedTrialsMs(settings('flap', 1, 'vedette'));
  const [long] = expectedTrialsMs({ ...settings('flap', 1, 'vedette'), downAfterMs: 5000 });
  expect(long! - short!).toBe(20_000);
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
