/** Plans of durable groups: their clients must see one history, and the checkers must see when they do not. */
import { expect, it, vi } from 'vitest';
import { drawDurablePlan } from '../simulator/plan/draw-durable-plan.js';
import { withOperator } from '../simulator/plan/families/index.js';
import { run } from '../simulator/run/run.js';
import { cutOffScenario, masterAloneWithLogScenario } from '../simulator/scenarios/durable-scenarios.js';
import { expectNothingBroken } from '../support/seeds.js';

// A run takes a second or two of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

it.each(['1', '2'])('the proxy of a cluster breaks no rule while slots move (seed %s)', (seed) =>
  expectNothingBroken(
    withOperator(drawDurablePlan('cluster', seed, 'promised'), ['proxy', 'resharding']),
    `--kind cluster --seed ${seed} --durable promised --operator proxy,resharding`,
  ),
);

it.each(['1', '2', '3'])(
  'a client of a plain master that is cut off reads the past and loses writes (seed %s)',
  async (seed) => {
    const { violations } = await run(cutOffScenario(seed, 0));
    expect(new Set(violations.map(({ rule }) => rule))).toEqual(new Set(['linearizable']));
    // Both registers and both lists.
    expect(violations).toHaveLength(4);
  },
);

it('a master that goes on with its log after a power failure has every acknowledged write', async () => {
  expect((await run(masterAloneWithLogScenario('whole-log', 'aof-always'))).violations).toEqual([]);
});
