/** The verdict and the outcome for servers that are full or stalled, and for replicas that have never had the data. */
import { expect, test } from 'vitest';
import { SEED } from '../../support/fixed-seeds.js';
import { Bench } from './bench.js';
import { contradictions, drawCase, experiment } from './experiment.js';
import { OVERLOADS } from './mistakes.js';

const CASES = 6;

test.each(Object.entries(OVERLOADS))(
  'the verdict and the outcome agree when %s',
  async (name, { at, fits }) => {
    for (let seed = SEED, count = 0; count < CASES; seed++) {
      const usual = drawCase(seed);
      if (usual.mistakes.length > 1 || fits?.(usual.layout) === false) continue;
      const [master, ...replicas] = new Bench(usual.layout, seed).servers;
      const places = at === 'master' ? [master] : replicas.slice(0, count % 2 === 0 ? 1 : undefined);
      const drawn = { ...usual, mistakes: [...usual.mistakes, { name, at: places }] };
      const result = await experiment(drawn);
      const report = JSON.stringify({ drawn, verdict: result.verdict?.text, outcome: result.outcome });
      expect.soft([...contradictions(drawn, result)], report).toEqual([]);
      count++;
    }
  },
);
