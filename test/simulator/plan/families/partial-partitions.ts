/** Partitions that leave most links intact, among the other faults and as trials. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import {
  ACTIVE_MASTER,
  DECIDERS,
  MAX_REPLICAS,
  ONE_DECIDER,
  ONE_REPLICA,
  REPLICAS,
  type Fault,
  type FaultDetail,
} from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import type { Plan } from '../plan.js';
import { drawTimes, withFaults, type Family } from './family.js';

type Sides = readonly [readonly string[], readonly string[]];

/** The master of a durable group cannot go on after these cuts, although it answers the deciders. */
const FROM_REPLICAS: readonly Sides[] = [
  [[ACTIVE_MASTER], [REPLICAS]],
  [[ACTIVE_MASTER], [REPLICAS]],
  [[ACTIVE_MASTER], [MAX_REPLICAS]],
  [[ACTIVE_MASTER], [REPLICAS, ONE_DECIDER]],
];
const OTHER_CUTS: readonly Sides[] = [
  [[ACTIVE_MASTER], [ONE_REPLICA]],
  [[ACTIVE_MASTER], [DECIDERS]],
  [[ACTIVE_MASTER], [ONE_DECIDER]],
  [[ONE_REPLICA], [DECIDERS]],
];
const FAILURES: readonly FaultDetail[] = [
  { kind: 'kill', target: ACTIVE_MASTER },
  { kind: 'power-loss', target: ACTIVE_MASTER, torn: true },
  { kind: 'pause', target: ACTIVE_MASTER },
  { kind: 'shutdown', target: ACTIVE_MASTER, how: 'SIGTERM' },
  { kind: 'kill', target: ONE_REPLICA },
];

export const partialPartitions: Family = {
  name: 'partial-cuts',
  share: 0.2,
  add(plan, random) {
    const faults = Array.from({ length: between(random, 1, 2) }, (): Fault => ({
      ...drawCut(random, [...FROM_REPLICAS, ...OTHER_CUTS]),
      ...drawTimes(random, plan),
    }));
    return withFaults(plan, faults);
  },
};

/** After all other faults the group must go on in spite of one more. */
export const trials: Family = {
  name: 'trials',
  share: 0.25,
  add(plan, random) {
    // Plain servers without sentinels have no automatic failover.
    if (plan.kind === 'replication' && plan.durability === undefined) return plan;
    const detail = random.chance(0.4) ? oneOf(random, FAILURES) : drawCut(random, survivedCuts(plan));
    return { ...plan, trials: [{ ...detail, atMs: 0, forMs: between(random, 1000, 5000) }] };
  },
};

function survivedCuts({ kind, topology }: Plan): readonly Sides[] {
  // If all sentinels have to agree, the one that is cut off cannot be spared.
  const isTight = kind === 'sentinel' && topology.sentinels < 3;
  return isTight ? [FROM_REPLICAS[0]] : [...FROM_REPLICAS, ...OTHER_CUTS];
}

function drawCut(random: SeededRandom, cuts: readonly Sides[]): FaultDetail {
  const [left, right] = oneOf(random, cuts);
  if (random.chance(0.7)) return { kind: 'partition', left, right };
  return random.chance(0.5)
    ? { kind: 'one-way', from: left, to: right }
    : { kind: 'one-way', from: right, to: left };
}
