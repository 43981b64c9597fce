/** The verdict of `vedette status` comes true: for drawn topologies with up to three mistakes, in virtual time. */
import { expect, test } from 'vitest';
import { SEED } from '../support/fixed-seeds.js';
import { contradictions, drawCase, experiment } from './verdict/experiment.js';

const CASES_PER_TEST = 50;
const CASES = Number(process.env.VEDETTE_VERDICT_CASES ?? 200);

test.each(Array.from({ length: CASES / CASES_PER_TEST }, (_, index) => index * CASES_PER_TEST))(
  'the verdict and the outcome agree in the cases from number %i',
  async (first) => {
    const healths = new Set<string>();
    for (let number = first; number < first + CASES_PER_TEST; number++) {
      const drawn = drawCase(SEED + number);
      const result = await experiment(drawn);
      healths.add(result.status.health);
      const report = JSON.stringify({ drawn, verdict: result.verdict?.text, outcome: result.outcome });
      expect([...contradictions(drawn, result)], report).toEqual([]);
    }
    expect(healths).toEqual(new Set(['healthy', 'at-risk', 'down']));
  },
);
