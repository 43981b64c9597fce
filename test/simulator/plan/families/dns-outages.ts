/** Members that know each other by host names, and DNS servers that are slow or fail. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { ACTIVE_MASTER, type Fault } from '../../faults/fault.js';
import { between, oneOf, someOf } from '../draw.js';
import type { Plan } from '../plan.js';
import { drawTimes, serversOf, withFaults, type Family } from './family.js';

/** The share of the plans in which nothing else goes wrong, so that nothing justifies a failover. */
const ALONE_SHARE = 0.3;

export const nameOutages: Family = {
  name: 'names',
  share: 0.2,
  add(plan, random) {
    // A name for each server would undo the shared address.
    if (plan.faults.some(({ kind }) => kind === 'shared-address')) return plan;
    const isAlone = random.chance(ALONE_SHARE) && plan.durability === undefined && plan.trials === undefined;
    const faults = Array.from({ length: between(random, 1, 3) }, () => drawOutage(random, plan)).flat();
    return withFaults({ ...plan, hasNames: true, faults: isAlone ? [] : plan.faults }, faults);
  },
};

/** Connections break during the outage, because only new ones need a look-up. */
function drawOutage(random: SeededRandom, plan: Plan): Fault[] {
  const { atMs, forMs } = drawTimes(random, plan);
  const servers = serversOf(plan);
  const outage: Fault = {
    kind: 'look-ups',
    names: oneOf(random, [null, [ACTIVE_MASTER], someOf(random, servers)]),
    delayMs: oneOf(random, [1, 150, 1500, 10_000]),
    fails: random.chance(0.7),
    atMs,
    forMs,
  };
  const left = random.chance(0.7) ? [ACTIVE_MASTER] : someOf(random, servers);
  return [outage, { kind: 'cut', left, right: null, atMs: atMs + between(random, 0, forMs), forMs: 0 }];
}
