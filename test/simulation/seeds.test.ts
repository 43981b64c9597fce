/** Runs fixed seeds of each kind. A failure prints the command that repeats it. */
import { describe, it, vi } from 'vitest';
import { drawDurablePlan } from '../simulator/plan/draw-durable-plan.js';
import { drawPlan } from '../simulator/plan/draw-plan.js';
import { withOperator } from '../simulator/plan/families/index.js';
import { RUN_KINDS, type Plan } from '../simulator/plan/plan.js';
import { expectNothingBroken } from '../support/seeds.js';

// A run takes a second or two of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

const SEEDS_CONSIDERED = 300;

/** The situations of a plan: each kind of fault alone, and together with each other kind. */
function situationsOf({ faults }: Plan): string[] {
  const kinds = [...new Set(faults.map(({ kind }) => kind))].sort();
  return kinds.flatMap((kind, index) => kinds.slice(index).map((other) => `${kind} ${other}`));
}

/**
 * A few seeds whose plans have all situations of the first {@link SEEDS_CONSIDERED} plans. They depend only on how plans
 * are drawn. `npm run explore` runs other seeds.
 */
function coveringSeeds(draw: (seed: string) => Plan, unfit: readonly string[] = []): string[] {
  let candidates = Array.from({ length: SEEDS_CONSIDERED }, (_, index) => String(index + 1)).map((seed) => ({
    seed,
    uncovered: situationsOf(draw(seed)),
  }));
  candidates = candidates.filter(({ seed }) => !unfit.includes(seed));
  const seeds: string[] = [];
  while (candidates.length > 0) {
    const best = candidates.reduce((a, b) => (b.uncovered.length > a.uncovered.length ? b : a));
    seeds.push(best.seed);
    const covered = new Set(best.uncovered);
    candidates = candidates
      .map(({ seed, uncovered }) => ({ seed, uncovered: uncovered.filter((each) => !covered.has(each)) }))
      .filter(({ uncovered }) => uncovered.length > 0);
  }
  return seeds;
}

describe.each(RUN_KINDS)('%s seeds break no rule:', (kind) => {
  const plain = (seed: string): Plan => withOperator(drawPlan(kind, seed));
  const durable = (seed: string): Plan => withOperator(drawDurablePlan(kind, seed, 'promised'));

  it.each(coveringSeeds(plain))('%s', (seed) =>
    expectNothingBroken(plain(seed), `--kind ${kind} --seed ${seed}`),
  );

  // In these plans no client can write from the first fault to the last, so the runs show nothing. Other seeds have their situations.
  const withoutWrites = { sentinel: [], replication: ['25'], cluster: ['175'] }[kind];

  it.each(coveringSeeds(durable, withoutWrites))('%s, durable', (seed) =>
    expectNothingBroken(durable(seed), `--kind ${kind} --seed ${seed} --durable promised`),
  );
});
