/** A durable master is replaced while it has unconfirmed writes. During its rewind, it fails, or its successor does. */
import { ACTIVE_MASTER, DECIDERS, REPLICAS, REWINDING, type FaultDetail } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import { drawTimes, withFaults, type Family } from './family.js';

export const rewinds: Family = {
  name: 'rewinds',
  share: 0.25,
  add(plan, random) {
    if (plan.durability === undefined || !plan.topology.persistence.startsWith('aof')) return plan;
    const { atMs } = drawTimes(random, plan);
    const forMs = between(random, 2000, 5000);
    const target = oneOf(random, [REWINDING, REWINDING, ACTIVE_MASTER]);
    const crash = oneOf<FaultDetail>(random, [
      { kind: 'kill', target },
      { kind: 'power-loss', target, torn: random.chance(0.5) },
    ]);
    const afterRewindMs = random.fraction() * oneOf(random, [2, 15, 60]);
    return withFaults({ ...plan, chaosMs: Math.max(plan.chaosMs, atMs + forMs + 3000) }, [
      { kind: 'partition', left: [ACTIVE_MASTER], right: [REPLICAS, DECIDERS], atMs, forMs },
      { ...crash, atMs, forMs: between(random, 20, 1000), afterRewindMs },
    ]);
  },
};
