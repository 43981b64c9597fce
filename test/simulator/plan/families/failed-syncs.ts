/** Fsyncs fail once or for a while, on one disk or on all. Only a later boot shows what they have lost. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import type { Fault, FaultDetail } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import type { AnyPlan, ServedPlan } from '../plan.js';
import { groupMachinesOf } from '../server-names.js';
import { ALONE_SHARE, drawAim, FREQUENT_REWRITES } from './blackouts.js';
import { serversOf, withFaults, type Family } from './family.js';

/** The AOF itself is synced once a second. */
const MIN_FAULT_MS = 1200;

export const servedFailedSyncs: Family<ServedPlan> = {
  name: 'failed-syncs',
  share: 0.15,
  add(plan, random) {
    const { topology } = plan;
    const machines = groupMachinesOf(topology);
    const targets = random.chance(0.5) ? machines : [oneOf(random, machines)];
    const { failure, later } = drawFailure(random, plan);
    const torn = random.chance(0.5);
    const boot = oneOf<(target: string) => FaultDetail>(random, [
      (target) => ({ kind: 'reboot', target, flushesDisk: true }),
      (target) => ({ kind: 'power-loss', target, torn }),
    ]);
    const booted = random.chance(0.5) ? machines : targets;
    const directives = [...(topology.directives ?? []), ...(random.chance(0.2) ? FREQUENT_REWRITES : [])];
    const others = random.chance(ALONE_SHARE)
      ? plan.faults.filter(({ kind }) => kind === 'layout-change')
      : plan.faults;
    return withFaults(
      {
        ...plan,
        topology: { ...topology, directives },
        chaosMs: endOf(plan, failure, later),
        faults: others,
      },
      [
        ...targets.map((target): Fault => ({ ...failure, target })),
        ...booted.map((target): Fault => ({ ...boot(target), ...later })),
      ],
    );
  },
};

/** Nothing starts these servers again while the faults last, so only one disk fails. */
export const failedSyncs: Family = {
  name: 'failed-syncs',
  share: 0.1,
  add(plan, random) {
    if (!plan.topology.persistence.startsWith('aof')) return plan;
    const target = oneOf(random, serversOf(plan));
    const { failure, later } = drawFailure(random, plan);
    return withFaults({ ...plan, chaosMs: endOf(plan, failure, later) }, [
      { ...failure, target },
      { kind: 'power-loss', target, torn: random.chance(0.5), ...later },
    ]);
  },
};

/** `later` has the times of the boot: right after the first failure, or when the servers have had time to go on. */
function drawFailure(random: SeededRandom, plan: AnyPlan) {
  const path = oneOf(random, ['', '.incr.aof', '.incr.aof', '.journal-', 'appendonly']);
  const failure = {
    kind: 'disk',
    operation: 'sync',
    code: oneOf(random, ['EIO', 'ENOSPC'] as const),
    ...(path === '' ? {} : { path }),
    ...(random.chance(0.5) ? { times: 1 } : {}),
    atMs: between(random, 0, plan.chaosMs),
    forMs: between(random, MIN_FAULT_MS, 2 * MIN_FAULT_MS),
  } as const;
  const beginning = random.chance(0.3)
    ? { atMs: failure.atMs, ...drawAim(random, plan, 'failed sync') }
    : { atMs: failure.atMs + failure.forMs + between(random, 0, 3000) };
  return { failure, later: { ...beginning, forMs: between(random, 20, 500) } };
}

function endOf({ chaosMs }: AnyPlan, ...faults: Pick<Fault, 'atMs' | 'forMs'>[]): number {
  return faults.reduce((endMs, { atMs, forMs }) => Math.max(endMs, atMs + forMs), chaosMs);
}
