/** The data-loss guards are never worse than Redis in an operator's routines (test/simulator/routines/). */
import { expect, it, vi } from 'vitest';
import { checkPlan, reportOfCheck } from '../simulator/routines/check.js';
import { drawRoutinePlan } from '../simulator/routines/draw-routine-plan.js';
import { NAMED_PLANS } from '../simulator/routines/named-plans.js';
import { isHealthy } from '../simulator/routines/outcome.js';
import { runPlan } from '../simulator/routines/run-plan.js';

// A plan takes about a second of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

const SEEDS = Array.from({ length: 15 }, (_, index) => String(index + 1));

it.each(NAMED_PLANS)('the guards keep their promises in the plan $seed', (plan) => {
  const check = checkPlan(plan);
  expect(check.redis.map(isHealthy), 'Redis must recover, or nothing is compared').toEqual([true]);
  expect(check.violations, reportOfCheck(check)).toEqual([]);
});

it.each(SEEDS)('the guards keep their promises in the routines of seed %s', (seed) => {
  const check = checkPlan(drawRoutinePlan(seed));
  expect(check.violations, reportOfCheck(check)).toEqual([]);
});

it('a seed always gives the same outcome', () => {
  const [first, second] = [1, 2].map(() => runPlan(drawRoutinePlan('1'), true, 0));
  expect(first).toEqual(second);
});
