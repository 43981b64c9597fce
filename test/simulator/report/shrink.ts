/** Shrinks a failing plan: fewer faults and knobs, less time, fewer clients, as long as the same rule is broken first. */
import { maxOf } from '../../../src/base/platform/arrays.js';
import { FOR_GOOD } from '../faults/fault.js';
import type { AnyPlan } from '../plan/plan.js';
import { run, type RunOutcome } from '../run/run.js';

/** @param budget the maximum number of runs */
export function shrink(failure: RunOutcome, budget = 90): RunOutcome {
  const rule = failure.violations[0].rule;
  let best = failure;
  let runsLeft = budget;
  const tryPlan = (plan: AnyPlan): boolean => {
    if (runsLeft-- <= 0) return false;
    const outcome = run(plan);
    if (outcome.violations[0]?.rule !== rule) return false;
    best = outcome;
    return true;
  };
  for (const trial of failure.plan.trials ?? [])
    tryPlan({ ...best.plan, trials: best.plan.trials?.filter((each) => each !== trial) });
  reduce(best.plan.faults, (faults) => tryPlan({ ...best.plan, faults }));
  reduce(Object.entries(best.plan.knobs ?? {}), (knobs) =>
    tryPlan({ ...best.plan, knobs: Object.fromEntries(knobs) }),
  );
  if (best.plan.hasBurstClient === true) tryPlan({ ...best.plan, hasBurstClient: false });
  const lastEndMs = maxOf(
    best.plan.faults.map(({ atMs, forMs }) => atMs + (forMs === FOR_GOOD ? 0 : forMs)),
    0,
  );
  if (lastEndMs + 1000 < best.plan.chaosMs) tryPlan({ ...best.plan, chaosMs: lastEndMs + 1000 });
  if (best.plan.workload.clients > 1)
    tryPlan({ ...best.plan, workload: { ...best.plan.workload, clients: 1 } });
  if (best.plan.workload.mixShare > 0)
    tryPlan({ ...best.plan, workload: { ...best.plan.workload, mixShare: 0 } });
  tryPlan({ ...best.plan, keySaveDelayMicroseconds: 0 });
  tryPlan({ ...best.plan, clocks: new Map() });
  tryPlan({ ...best.plan, splitsChunks: false });
  return best;
}

/** Removes halves first, then smaller groups, then single items. */
function reduce<Item>(all: readonly Item[], stillFails: (items: readonly Item[]) => boolean): void {
  let kept = all;
  for (let size = Math.ceil(all.length / 2); size >= 1; size = Math.floor(size / 2)) {
    for (let start = 0; start < kept.length;) {
      const fewer = kept.toSpliced(start, size);
      if (stillFails(fewer)) kept = fewer;
      else start += size;
    }
  }
}
