/** An excused loss of writes exempts only the operations around it. */
import { expect, it } from 'vitest';
import { CommandLink } from '../../../src/client/command-link.js';
import type { PlannedMembers, ServedPlan } from '../../simulator/plan/plan.js';
import { run } from '../../simulator/run/run.js';
import { at } from '../../simulator/scenarios/scenarios.js';
import { servedScenario } from '../../simulator/scenarios/served-scenarios.js';
import { testMutations } from './mutation.js';
import { patch, type Patch } from './patch.js';

const MEMBERS = ['node-1', 'node-2', 'node-3'];

function blackoutPlan(
  seed: string,
  atMs = 2500,
  persistence: PlannedMembers['persistence'] = 'aof-everysec',
): ServedPlan {
  const plan = servedScenario(seed, [at(atMs, 200, { kind: 'blackout', targets: MEMBERS, torn: false })], {
    persistence,
  });
  return { ...plan, chaosMs: 8000, proxyClients: 1, proxyThinkMs: 100, subscribers: 'may be closed' };
}

/** Gives a wrong length to the writes of the proxy's client that have these numbers. */
function falseReplies(isAffected: (number: number) => boolean): Patch[] {
  return patch(
    CommandLink,
    'send',
    (original) =>
      function (this: CommandLink, args, callback) {
        const isFalse = args[0] === 'RPUSH' && isAffected(Number(args[2]));
        original.call(this, args, isFalse ? () => callback?.(0) : callback);
      },
  );
}

it('a power failure of all members has no excuse under the default fsync policy', async () => {
  const { violations, coverage } = await run(blackoutPlan('blackout', 2200, 'aof-always'));
  expect(violations).toEqual([]);
  expect([...coverage.keys()].filter((name) => /excused|lost/.test(name))).toEqual([]);
});

it('with everysec a power failure of all members loses writes with that excuse, and most operations are still checked', async () => {
  // A power failure just after an fsync loses nothing.
  const outcomes = [await run(blackoutPlan('blackout', 2200)), await run(blackoutPlan('blackout', 2900))];
  const losses = outcomes
    .flatMap(({ coverage }) => [...coverage.keys()])
    .filter((name) => name.startsWith('writes lost'));
  expect(outcomes.flatMap(({ violations }) => violations)).toEqual([]);
  expect(new Set(losses)).toEqual(new Set(['writes lost: power failure with everysec']));
  const [{ coverage }] = outcomes;
  for (const what of ['replies', 'messages'])
    expect(coverage.get(`${what} excused: power failure with everysec`)).toBeLessThan(
      coverage.get(`${what} checked`)!,
    );
});

testMutations([
  {
    name: 'a reply before an excused loss is false',
    apply: () => falseReplies((number) => number < 20),
    plan: blackoutPlan,
    rules: ['true-replies'],
  },
  {
    name: 'a reply after an excused loss is false',
    apply: () => falseReplies((number) => number > 160),
    plan: blackoutPlan,
    rules: ['true-replies'],
  },
]);
