/** `npm run bench -- against` names a load only if its rounds show more than noise. */
import { expect, test } from 'vitest';
import { compare, exitStatusOf } from '../../bench/against/verdict.mjs';

test.each([
  ['slower', 'all rounds agree', [0.8, 0.78, 0.9, 0.82, 0.7, 0.97]],
  ['faster', 'all rounds agree', [1.2, 1.1, 1.3, 1.02, 1.2, 1.25]],
  ['same', 'all rounds agree on a small change', [0.97, 0.98, 0.96, 0.99, 0.97, 0.98]],
  ['same', 'single ones of nine rounds differ', [1, 0.5, 1.01, 0.99, 1.6, 1, 1, 1, 1]],
  ['unclear', 'the spread could hide a large change', [0.95, 0.98, 0.96, 0.83, 1.1, 0.78]],
  ['unclear', 'one of six rounds disagrees', [0.8, 0.78, 0.9, 0.82, 0.7, 1.03]],
  ['slower', 'one of nine rounds disagrees', [0.8, 0.78, 0.9, 0.82, 0.7, 1.03, 0.8, 0.8, 0.8]],
  ['unclear', 'two of nine rounds disagree', [0.8, 0.78, 0.9, 0.82, 0.7, 1.03, 1.01, 0.8, 0.8]],
  ['unclear', 'there are fewer than six rounds', [0.5, 0.5, 0.5, 0.5, 0.5]],
])('the verdict of the benchmark is "%s" if %s', (verdict, _, ratios) => {
  expect(compare(ratios).verdict).toBe(verdict);
});

test.each([
  [0, ['same', 'faster', 'unclear']],
  [1, ['faster', 'slower']],
  [2, ['unclear', '6b698dff cannot run it']],
])('the benchmark exits with %i after the verdicts %j', (status, verdicts) => {
  expect(exitStatusOf(verdicts)).toBe(status);
});
