/** All members stop together, and disks hang: among the other faults, and as trials. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { ACTIVE_MASTER, GROUP_FILE, ONE_DECIDER, ONE_REPLICA, type Fault } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import type { Plan } from '../plan.js';
import { drawTimes, serversOf, withFaults, type Family } from './family.js';

const TRIAL_SHARE = 0.4;

export const outages: Family = {
  name: 'outages',
  share: 0.25,
  add(plan, random) {
    const first = drawOutage(random, plan);
    if (plan.durability !== undefined && random.chance(TRIAL_SHARE)) return withTrial(plan, first);
    // The second outage hits the group while it recovers.
    const second = { ...drawOutage(random, plan), atMs: first.atMs + first.forMs + between(random, 1, 3000) };
    return withFaults(plan, random.chance(0.3) ? [first, second] : [first]);
  },
};

export const hangingDisks: Family = {
  name: 'hanging-disks',
  share: 0.25,
  add(plan, random) {
    // Plain servers without sentinels have no automatic failover.
    const hasFailover = plan.kind !== 'replication' || plan.durability !== undefined;
    if (hasFailover && random.chance(TRIAL_SHARE)) {
      const target = oneOf(random, [ACTIVE_MASTER, ACTIVE_MASTER, ONE_REPLICA, ONE_DECIDER]);
      return withTrial(plan, { kind: 'disk-hang', target, atMs: 0, forMs: between(random, 1000, 5000) });
    }
    const target = oneOf(random, [ACTIVE_MASTER, ONE_DECIDER, oneOf(random, serversOf(plan))]);
    const path = oneOf(random, ['', '', 'appendonly', GROUP_FILE, '.conf']);
    const { atMs } = drawTimes(random, plan);
    const forMs = between(random, 100, 8000);
    return withFaults(plan, [{ kind: 'disk-hang', target, ...(path === '' ? {} : { path }), atMs, forMs }]);
  },
};

function drawOutage(random: SeededRandom, plan: Plan): Fault {
  return {
    kind: 'outage',
    how: oneOf(random, ['SIGTERM', 'kill', 'power-loss', 'torn'] as const),
    spreadMs: oneOf(random, [0, 0, 20, 500]),
    hitsSentinels: random.chance(0.5),
    ...drawTimes(random, plan),
  };
}

function withTrial(plan: Plan, trial: Fault): Plan {
  return { ...plan, trials: [...(plan.trials ?? []), { ...trial, atMs: 0 }] };
}
