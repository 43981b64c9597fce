/** Shrinks a failing plan: fewer faults and knobs, less time, fewer clients, as long as the same rule is broken first. */
import { maxOf } from '../../../src/base/platform/arrays.js';
import { PERMANENT } from '../faults/fault.js';
import type { AnyPlan } from '../plan/plan.js';
import { run, type RunOutcome } from '../run/run.js';

/** @param budget the maximum number of runs */
export async function shrink(failure: RunOutcome, budget = 90): Promise<RunOutcome> {
  const rule = failure.violations[0].rule;
  let best = failure;
  let runsLeft = budget;
  const tryPlan = async (plan: AnyPlan): Promise<boolean> => {
    if (runsLeft-- <= 0) return false;
    const outcome = await run(plan);
    if (outcome.violations[0]?.rule !== rule) return false;
    best = outcome;
    return true;
  };
  for (const trial of failure.plan.trials ?? [])
    await tryPlan({ ...best.plan, trials: best.plan.trials?.filter((each) => each !== trial) });
  await reduce(best.plan.faults, (faults) => tryPlan({ ...best.plan, faults }));
  await reduce(Object.entries(best.plan.knobs ?? {}), (knobs) =>
    tryPlan({ ...best.plan, knobs: Object.fromEntries(knobs) }),
  );
  if (best.plan.hasBurstClient === true) await tryPlan({ ...best.plan, hasBurstClient: false });
  const lastEndMs = maxOf(
    best.plan.faults.map(({ atMs, forMs }) => atMs + (forMs === PERMANENT ? 0 : forMs)),
    0,
  );
  if (lastEndMs + 1000 < best.plan.chaosMs) await tryPlan({ ...best.plan, chaosMs: lastEndMs + 1000 });
  if (best.plan.workload.clients > 1)
    await tryPlan({ ...best.plan, workload: { ...best.plan.workload, clients: 1 } });
  if (best.plan.workload.mixShare > 0)
    await tryPlan({ ...best.plan, workload: { ...best.plan.workload, mixShare: 0 } });
  await tryPlan({ ...best.plan, keySaveDelayMicroseconds: 0 });
  await tryPlan({ ...best.plan, clocks: new Map() });
  await tryPlan({ ...best.plan, splitsChunks: false });
  return best;
}

/** Removes halves first, then smaller groups, then single items. */
async function reduce<Item>(
  all: readonly Item[],
  stillFails: (items: readonly Item[]) => Promise<boolean>,
): Promise<void> {
  let kept = all;
  for (let size = Math.ceil(all.length / 2); size >= 1; size = Math.floor(size / 2)) {
    for (let start = 0; start < kept.length;) {
      const fewer = kept.toSpliced(start, size);
      if (await stillFails(fewer)) kept = fewer;
      else start += size;
    }
  }
}
