/** Runs the simulator as a test, which fails if a rule is broken. */
import { expect } from 'vitest';
import type { AnyPlan } from '../simulator/plan/plan.js';
import { outcomeReport } from '../simulator/report/outcome-report.js';
import { run } from '../simulator/run/run.js';

/** @param replay the arguments of `npm run simulate` that repeat the run */
export async function expectNothingBroken(plan: AnyPlan, replay: string): Promise<void> {
  const outcome = await run(plan);
  const report = `npm run simulate -- ${replay}\n${outcomeReport(outcome)}`;
  expect(outcome.violations, report).toEqual([]);
  expect(outcome.coverage.get('writes acknowledged'), report).toBeGreaterThan(0);
}
