/** Declares the tests in which the verdict of `vedette status` must come true. */
import { expect, test } from 'vitest';
import { SEED } from '../../support/fixed-seeds.js';
import { contradictions, drawCase, experiment } from './experiment.js';

const CASES_PER_TEST = 50;

export function testCases(first: number, count: number): void {
  const starts = Array.from({ length: count / CASES_PER_TEST }, (_, index) => first + index * CASES_PER_TEST);
  test.each(starts)('the verdict and the outcome agree in the cases from number %i', async (start) => {
    const healths = new Set<string>();
    for (let number = start; number < start + CASES_PER_TEST; number++) {
      const drawn = drawCase(SEED + number);
      const result = await experiment(drawn);
      healths.add(result.status.health);
      const report = JSON.stringify({ drawn, verdict: result.verdict?.text, outcome: result.outcome });
      expect.soft([...contradictions(drawn, result)], report).toEqual([]);
    }
    expect(healths).toEqual(new Set(['healthy', 'at-risk', 'down']));
  });
}
