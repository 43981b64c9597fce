/** Chooses fixed seeds by their faults, and makes a test of each. A failure prints the command that repeats it. */
import { it } from 'vitest';
import { drawDurablePlan } from '../../simulator/plan/draw-durable-plan.js';
import { drawOperatorPlan } from '../../simulator/plan/draw-operator-plan.js';
import { drawPlan } from '../../simulator/plan/draw-plan.js';
import { drawServedPlan } from '../../simulator/plan/draw-served-plan.js';
import { drawShardedPlan } from '../../simulator/plan/draw-sharded-plan.js';
import { withOperator, withServedOperator } from '../../simulator/plan/families/index.js';
import type { AnyPlan, RunKind } from '../../simulator/plan/plan.js';
import { expectNothingBroken } from '../../support/seeds.js';

const SEEDS_CONSIDERED = 300;
/** A run takes seconds of CPU time. The long limit only protects against a busy machine. */
const TIMEOUT_MS = 600_000;

interface Topology {
  /** The arguments of `npm run simulate` that draw these plans. */
  readonly flags: string;
  readonly draw: (seed: string) => AnyPlan;
  /** In these plans no client can write from the first fault to the last, so the runs show nothing. */
  readonly withoutWrites?: readonly string[];
}

/** What the chosen plans must have, each at least once. */
type Situations = (plan: AnyPlan) => string[];

export const eachFault: Situations = ({ faults }) => [...new Set(faults.map(({ kind }) => kind))].sort();

export const eachPairOfFaults: Situations = (plan) => pairsOf(eachFault(plan));

export const eachStep: Situations = ({ faults }) =>
  [...new Set(faults.flatMap((fault) => (fault.kind === 'operator' ? fault.step : [])))].sort();

export function pairsOf(names: readonly string[]): string[] {
  return names.flatMap((name, index) => names.slice(index).map((other) => `${name} ${other}`));
}

/** Plain and durable servers. */
export function bareTopologies(kind: RunKind): Topology[] {
  return [
    { flags: `--kind ${kind}`, draw: (seed) => withOperator(drawPlan(kind, seed)) },
    {
      flags: `--kind ${kind} --durable promised`,
      draw: (seed) => withOperator(drawDurablePlan(kind, seed, 'promised')),
      withoutWrites: { sentinel: ['159'], replication: ['25'], cluster: ['175'] }[kind],
    },
  ];
}

export const SERVE: Topology = {
  flags: '--kind serve',
  draw: (seed) => withServedOperator(drawServedPlan(seed)),
};
export const SHARDS: Topology = { flags: '--kind shards', draw: (seed) => drawShardedPlan(seed) };
export const OPERATOR: Topology = { flags: '--kind operator', draw: (seed) => drawOperatorPlan(seed) };

/**
 * A few seeds whose plans have all situations of the first {@link SEEDS_CONSIDERED} plans. They depend only on how plans
 * are drawn. `npm run explore` runs other seeds.
 */
function coveringSeeds({ draw, withoutWrites = [] }: Topology, situationsOf: Situations): string[] {
  let candidates = Array.from({ length: SEEDS_CONSIDERED }, (_, index) => String(index + 1))
    .filter((seed) => !withoutWrites.includes(seed))
    .map((seed) => ({ seed, uncovered: situationsOf(draw(seed)) }));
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

export function testSeeds(topologies: readonly Topology[], situationsOf: Situations): void {
  for (const topology of topologies) {
    for (const seed of coveringSeeds(topology, situationsOf)) {
      const replay = `${topology.flags} --seed ${seed}`;
      it(`${replay} breaks no rule`, { timeout: TIMEOUT_MS }, () =>
        expectNothingBroken(topology.draw(seed), replay),
      );
    }
  }
}
