/**
 * The mutation check: the simulator must find each deliberate fault in the product. VEDETTE_ALL_MUTATIONS=1 includes
 * the slow ones.
 */
import { describe, expect, it, vi } from 'vitest';
import { run } from '../../src/simulator/run/run.js';
import { addressMutations } from './address-mutations.js';
import { durableMutations } from './durable-mutations.js';
import { electionMutations } from './election-mutations.js';
import { fileMutations } from './file-mutations.js';
import { guardMutations } from './guard-mutations.js';
import type { Mutation } from './mutation.js';
import { nameMutations } from './name-mutations.js';
import { mutations } from './mutations.js';
import { outageMutations } from './outage-mutations.js';
import { refusalMutations } from './refusal-mutations.js';
import { reshardingMutations } from './resharding-mutations.js';
import { routerMutations } from './router-mutations.js';
import { secondGroupMutations } from './second-group-mutations.js';
import { serveMutations } from './serve-mutations.js';
import { sessionMutations } from './session-mutations.js';

// A run takes a second or two of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

/** The first rule that a run with one of the seeds breaks; null: no run breaks one. */
function firstBroken({ plan, seeds }: Mutation): string | null {
  for (let seed = 1; seed <= seeds; seed++) {
    const [violation] = run(plan(`mutation-${seed}`)).violations;
    if (violation !== undefined) return violation.rule;
  }
  return null;
}

/** Vitest would cut a `$name` short, and `-t` could not find it. */
function named(list: readonly Mutation[]): [string, Mutation][] {
  return list.map((mutation) => [mutation.name, mutation]);
}

const chosen = [
  ...mutations,
  ...durableMutations,
  ...secondGroupMutations,
  ...outageMutations,
  ...electionMutations,
  ...guardMutations,
  ...nameMutations,
  ...addressMutations,
  ...refusalMutations,
  ...fileMutations,
  ...reshardingMutations,
  ...sessionMutations,
  ...routerMutations,
  ...serveMutations,
].filter(({ isSlow }) => isSlow !== true || process.env.VEDETTE_ALL_MUTATIONS !== undefined);

describe('the simulator finds a violation if', () => {
  it.each(named(chosen))('%s', (_name, mutation) => {
    const remove = mutation.apply();
    try {
      expect(mutation.rules).toContain(firstBroken(mutation));
    } finally {
      remove();
    }
  });
});

describe('without the mutation there is no violation in the plan for', () => {
  // Several mutations share a plan.
  const byPlan = new Map(chosen.map((mutation) => [JSON.stringify(mutation.plan('mutation-1')), mutation]));

  it.each(named([...byPlan.values()]))('%s', (_name, { plan }) => {
    expect(run(plan('mutation-1')).violations).toEqual([]);
  });
});
