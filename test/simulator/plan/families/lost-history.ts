/** The situations in which Redis destroys the only copy of a write. Durable groups have other rules, and other families. */
import { maxOf } from '../../../../src/base/platform/arrays.js';
import { ACTIVE_MASTER, REPLICAS, type Fault } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import type { Plan } from '../plan.js';
import { drawTimes, serversOf, withFaults, type Family } from './family.js';

/** A supervisor restarts a crashed master before it is suspected, sometimes repeatedly, and sometimes from an old snapshot. */
export const quickRestarts: Family = {
  name: 'quick-restarts',
  share: 0.3,
  add(plan, random) {
    if (plan.durability !== undefined) return plan;
    let { atMs } = drawTimes(random, plan);
    const faults: Fault[] = [];
    if (random.chance(0.5)) {
      const value = plan.topology.persistence === 'rdb' ? '3600 1' : '';
      const savedMs = between(random, 0, atMs);
      faults.push(
        { kind: 'setting', name: 'save', value, targets: serversOf(plan), gapMs: 0, atMs: 0, forMs: 0 },
        { kind: 'command', target: ACTIVE_MASTER, args: ['BGSAVE'], atMs: savedMs, forMs: 0 },
      );
    }
    for (let count = oneOf(random, [1, 1, 2, 4]); count > 0; count--) {
      const common = { target: ACTIVE_MASTER, atMs, forMs: between(random, 1, 100) };
      const isCrash = random.chance(0.7);
      faults.push(isCrash ? { kind: 'kill', ...common } : { kind: 'power-loss', torn: true, ...common });
      atMs += common.forMs + between(random, 10, oneOf(random, [300, 5000]));
    }
    return withUntruncatedFaults(plan, faults);
  },
};

/** A master is away for long. It returns while its successor and the replicas are away, so it is the only candidate. */
export const longAbsences: Family = {
  name: 'long-absences',
  share: 0.15,
  add(plan, random) {
    if (plan.durability !== undefined || plan.kind === 'replication') return plan;
    const { atMs } = drawTimes(random, plan);
    const forMs = between(random, 8000, oneOf(random, [20_000, 80_000]));
    const absence: Fault = random.chance(0.6)
      ? { kind: 'kill', target: ACTIVE_MASTER, atMs, forMs }
      : { kind: 'partition', left: [ACTIVE_MASTER], right: null, atMs, forMs };
    const times = { atMs: atMs + forMs - between(random, 1, 3000), forMs: between(random, 5000, 25_000) };
    const others: Fault[] =
      plan.kind === 'sentinel' && random.chance(0.5)
        ? serversOf(plan).map((target) => ({ kind: 'kill', target, ...times }))
        : [{ kind: 'partition', left: [ACTIVE_MASTER, REPLICAS], right: null, ...times }];
    return withUntruncatedFaults(plan, [absence, ...others]);
  },
};

/** The master of an unrelated group gets the address of a server. The group's own master may fail meanwhile. */
export const reusedAddresses: Family = {
  name: 'reused-addresses',
  share: 0.2,
  add(plan, random) {
    // A renumbering would start the server that has lent its address.
    const isRenumbered = plan.faults.some(({ kind }) => kind === 'renumbering');
    if (
      plan.durability !== undefined ||
      plan.kind === 'replication' ||
      plan.unguarded === 'all' ||
      isRenumbered
    )
      return plan;
    const { atMs } = drawTimes(random, plan);
    const forMs = between(random, 5000, 30_000);
    const target = oneOf(random, serversOf(plan));
    const faults: Fault[] = [{ kind: 'unrelated-group', target, stays: random.chance(0.4), atMs, forMs }];
    if (random.chance(0.5)) {
      const times = { ...drawTimes(random, plan), atMs: atMs + between(random, 0, forMs) };
      faults.push({ kind: 'kill', target: ACTIVE_MASTER, ...times });
    }
    return withUntruncatedFaults(plan, faults);
  },
};

/** Extends the plan's fault phase, so that none of these faults is cut short. */
function withUntruncatedFaults(plan: Plan, faults: readonly Fault[]): Plan {
  const chaosMs = maxOf(
    faults.map(({ atMs, forMs }) => atMs + forMs),
    plan.chaosMs,
  );
  return withFaults({ ...plan, chaosMs }, faults);
}
