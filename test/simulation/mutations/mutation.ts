/** Tests that the simulator finds deliberate faults in the product, and finds nothing in the same run without each. */
import { describe, expect, it } from 'vitest';
import type { AnyPlan } from '../../simulator/plan/plan.js';
import { outcomeReport } from '../../simulator/report/outcome-report.js';
import { run } from '../../simulator/run/run.js';
import type { Patch } from './patch.js';

export interface Mutation<Plan = AnyPlan> {
  readonly name: string;
  /** Puts the fault into the product. */
  readonly apply: () => readonly Patch[];
  /** Named faults at named times. The seed only decides the timing of messages, disks and clients. */
  readonly plan: (seed: string) => Plan;
  /**
   * How many timings may be tried until one shows the fault; one if the plan leaves nothing to chance. Any change of the
   * code shifts all timings, so a single lucky one would soon show nothing, while one of several still does.
   */
  readonly timings?: number;
  /** The rules that may be reported as broken. */
  readonly rules: readonly string[];
}

interface Failure {
  readonly rule: string;
  readonly report: string;
}

/** Runs a plan. Returns the first rule that it breaks, with a report; null if it breaks none. */
export type Runner<Plan> = (plan: Plan) => Failure | null | Promise<Failure | null>;

/** A run takes seconds of CPU time. The long limit only protects against a busy machine. */
const TIMEOUT_MS = 600_000;

export async function simulate(plan: AnyPlan): Promise<Failure | null> {
  const outcome = await run(plan);
  const [violation] = outcome.violations;
  return violation === undefined ? null : { rule: violation.rule, report: outcomeReport(outcome) };
}

/** Runs one timing after the other with the fault, until a rule is broken. */
async function runMutated<Plan>(runner: Runner<Plan>, { apply, plan, timings = 1 }: Mutation<Plan>) {
  let lastPlan = plan('mutation-1');
  let brokenRule: string | undefined;
  const patches = apply();
  try {
    for (let timing = 1; brokenRule === undefined && timing <= timings; timing++) {
      lastPlan = plan(`mutation-${timing}`);
      brokenRule = (await runner(lastPlan))?.rule;
    }
  } finally {
    for (const each of patches.toReversed()) each.remove();
  }
  return {
    lastPlan,
    brokenRule,
    unreached: patches.filter(({ isReached }) => !isReached).map(({ name }) => name),
  };
}

/** Makes a test of each mutation. Its control is the run that has shown the fault, once more without it. */
export function testMutationsWith<Plan>(runner: Runner<Plan>, mutations: readonly Mutation<Plan>[]): void {
  /** The plans that have passed as a control, as JSON. Several mutations share a plan. */
  const soundPlans = new Set<string>();
  describe('the simulator finds a violation if', () => {
    for (const mutation of mutations) {
      it(mutation.name, { timeout: TIMEOUT_MS }, async () => {
        const { lastPlan, brokenRule, unreached } = await runMutated(runner, mutation);
        expect(unreached, 'patches that no run has reached').toEqual([]);
        expect(mutation.rules).toContain(brokenRule);
        if (soundPlans.has(JSON.stringify(lastPlan))) return;
        expect((await runner(lastPlan))?.report, 'the control, without the mutation').toBeUndefined();
        soundPlans.add(JSON.stringify(lastPlan));
      });
    }
  });
}

/** As {@link testMutationsWith}, for plans of the simulator. */
export function testMutations(mutations: readonly Mutation[]): void {
  testMutationsWith(simulate, mutations);
}
