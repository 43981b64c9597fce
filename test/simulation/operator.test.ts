/** An operator's work in the simulator: the named scenarios, and how families of faults are added to plans. */
import { describe, expect, it, vi } from 'vitest';
import { drawDurablePlan } from '../simulator/plan/draw-durable-plan.js';
import { drawPlan } from '../simulator/plan/draw-plan.js';
import { drawServedPlan } from '../simulator/plan/draw-served-plan.js';
import {
  FAMILIES,
  MEMBER_FAMILIES,
  withOperator,
  withServedOperator,
} from '../simulator/plan/families/index.js';
import { RUN_KINDS, type Plan } from '../simulator/plan/plan.js';
import { outcomeReport } from '../simulator/report/outcome-report.js';
import { shrink } from '../simulator/report/shrink.js';
import { run, type RunOutcome } from '../simulator/run/run.js';
import { durableScenario } from '../simulator/scenarios/durable-scenarios.js';
import { operatorScenarios } from '../simulator/scenarios/operator-scenarios.js';
import { at } from '../simulator/scenarios/scenarios.js';
import { expectNothingBroken } from '../support/seeds.js';

// A run takes a second or two of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

/** By seed of a scenario: the counts that prove that it took place as described. */
const PROOFS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  'shutdown-during-save': { 'shutdowns during a snapshot': 1, 'starts from a snapshot with keys': 1 },
  'last-fsync': { shutdowns: 1 },
  'one-address': { 'shared addresses: nat': 1, 'power losses': 1 },
  'group-file': { 'faults of a group file': 1, kills: 1 },
  'switched-on': { 'durable mode switched on': 1, 'trials passed: kill': 1 },
  'switched-off': {
    'machines at new addresses': 1,
    'durable mode switched off': 1,
    'trials passed: kill': 1,
  },
  'new-address': { 'machines at new addresses': 1, 'trials passed: kill': 1 },
  'cut-from-replicas': { 'trials passed: partition': 1, promotions: 1 },
  'shard-cut-from-replicas': { 'trials passed: partition': 1, promotions: 1 },
  'replicas-ahead': { 'outages: power-loss': 1, 'power losses': 6 },
  'disk-hangs': { 'trials passed: disk-hang': 1, promotions: 1 },
  'shard-disk-hangs': { 'trials passed: disk-hang': 1, promotions: 1 },
};
/** A master needs two seconds to notice that it is cut off, and the deciders wait half a second. The rest is for the election. */
const MAX_FAILOVER_MS = 5000;

/** The virtual time from the begin of the cut to the first promotion. */
function failoverMs({ timeline }: RunOutcome): number {
  const timeOf = (pattern: RegExp): number => timeline.find(({ text }) => pattern.test(text))!.atMs;
  return timeOf(/ is a master$/) - timeOf(/^partition/);
}

describe('the scenario', () => {
  it.each(operatorScenarios)('$name', async ({ story, plan }) => {
    const outcome = await run(plan);
    expect(outcome.violations, `${story}\n${outcomeReport(outcome)}`).toEqual([]);
    expect(Object.fromEntries(outcome.coverage)).toMatchObject(PROOFS[plan.seed]!);
    if (plan.seed.endsWith('cut-from-replicas')) expect(failoverMs(outcome)).toBeLessThan(MAX_FAILOVER_MS);
  });
});

describe.each(['sentinel', 'cluster'] as const)('%s seeds with down-when-refused break no rule:', (kind) => {
  const flags = (seed: string): string => `--kind ${kind} --seed ${seed} --operator down-when-refused`;

  it.each(['1', '2'])('%s', (seed) =>
    expectNothingBroken(withOperator(drawPlan(kind, seed), ['down-when-refused']), flags(seed)),
  );

  it('1, durable', () =>
    expectNothingBroken(
      withOperator(drawDurablePlan(kind, '1', 'promised'), ['down-when-refused']),
      `${flags('1')} --durable promised`,
    ));
});

describe('the families', () => {
  const plans = RUN_KINDS.flatMap((kind) =>
    ['1', '2', '3'].flatMap((seed) => [drawPlan(kind, seed), drawDurablePlan(kind, seed, 'promised')]),
  );

  it.each(MEMBER_FAMILIES)('$name changes the plans of vedette serve', ({ name }) => {
    const prerequisites = name === 'finite-loads' || name === 'gray-faults' ? ['default-times'] : [];
    const served = ['1', '2', '3'].map((seed) => withServedOperator(drawServedPlan(seed), prerequisites));
    expect(served.map((plan) => withServedOperator(plan, [name]))).not.toEqual(served);
  });

  it.each(FAMILIES.map(({ name }) => name))('%s adds to a plan and keeps its faults', (name) => {
    const before = plans.map((plan) => withOperator(plan, name === 'lost-replies' ? ['proxy'] : []));
    const changed = before.map((plan) => withOperator(plan, [name]));
    expect(changed).not.toEqual(before);
    changed.forEach(({ faults }, index) => {
      // Some plans have nothing but outages of names, so that nothing justifies a failover.
      const hasOnlyOutages =
        name === 'names' && faults.every(({ kind }) => kind === 'look-ups' || kind === 'cut');
      // Others have nothing but a blackout and the step that it is aimed at, so that nothing excuses a loss.
      const hasOnlyBlackout =
        name === 'blackouts' && faults.length <= 2 && faults.some(({ kind }) => kind === 'outage');
      if (!hasOnlyOutages && !hasOnlyBlackout)
        expect(faults).toEqual(expect.arrayContaining([...before[index]!.faults]));
    });
  });

  it('one family draws the same faults with and without another one', () => {
    for (const plan of plans) {
      const { faults } = withOperator(plan, ['shutdowns', 'settings']);
      expect(faults).toEqual(expect.arrayContaining([...withOperator(plan, ['settings']).faults]));
    }
  });
});

it('a trial fails if clients cannot write while it lasts, and shrinking keeps only that trial', async () => {
  const twoServers = at(0, 100, { kind: 'blackout', targets: ['server-1', 'server-2'], torn: false });
  const plan: Plan = {
    ...durableScenario('trial', []),
    workload: { clients: 1, thinkMs: 50, waitShare: 0, mixShare: 0 },
    trials: [at(0, 100, { kind: 'clock-jump', target: 'server-3', byMs: 100 }), twoServers],
  };
  const outcome = await run(plan);
  expect(outcome.violations.map(({ rule }) => rule)).toEqual(['availability']);
  expect((await shrink(outcome, 2)).plan.trials).toEqual([twoServers]);
});
