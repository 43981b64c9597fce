/** Sentinels that monitor further masters, which die together. */
import { MASTER, type Fault } from '../../faults/fault.js';
import { between } from '../draw.js';
import { drawTimes, withFaults, type Family } from './family.js';

export const manyMasters: Family = {
  name: 'many-masters',
  share: 0.1,
  add(plan, random) {
    if (plan.kind !== 'sentinel') return plan;
    const faults = Array.from({ length: between(random, 1, 3) }, (): Fault[] => {
      const { atMs, forMs } = drawTimes(random, plan);
      const others: Fault = { kind: 'other-masters-die', atMs, forMs: forMs + plan.topology.downAfterMs };
      if (random.chance(0.3)) return [others];
      return [
        others,
        { kind: 'kill', target: MASTER, atMs: atMs + between(random, 0, 30), forMs: others.forMs },
      ];
    }).flat();
    return withFaults(
      { ...plan, topology: { ...plan.topology, otherMasters: between(random, 2, 5) } },
      faults,
    );
  },
};
