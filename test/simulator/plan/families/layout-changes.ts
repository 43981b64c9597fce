/** An operator reshards or rebalances a group with `--shards`, and machines fail while slots or replicas move. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { PERMANENT, MOVE_SOURCE, MOVE_TARGET, type Fault, type FaultDetail } from '../../faults/fault.js';
import { between, oneOf, shuffled } from '../draw.js';
import type { ServedPlan } from '../plan.js';
import { machinesOf, SHARD_SIZE } from '../server-names.js';
import { withFaults, type Family } from './family.js';
import { drawEnding } from './restart-sequences.js';

const MAX_SHARDS = 4;
/** Enough for new shards to form, so that their slots move while faults still happen. */
const CHANGE_MS = 4000;

export const layoutChanges: Family<ServedPlan> = {
  name: 'layout-changes',
  share: 0.8,
  add(plan, random) {
    const all = machinesOf(plan.topology);
    const faults = Array.from({ length: between(random, 1, 2) }, (): Fault[] => {
      const atMs = between(random, 0, plan.chaosMs);
      const machines = shuffled(random, all).slice(0, between(random, SHARD_SIZE, all.length));
      const shardCount = between(random, 1, MAX_SHARDS);
      const interruptions = Array.from({ length: between(random, 0, 2) }, (): Fault => ({
        ...drawInterruption(random, all),
        atMs,
        afterMoveMs: between(random, 0, oneOf(random, [10, 50, 400])),
        forMs: oneOf(random, [between(random, 20, 500), between(random, 500, 3000), PERMANENT]),
      }));
      return [{ kind: 'layout-change', shardCount, machines, atMs, forMs: 0 }, ...interruptions];
    });
    return withFaults({ ...plan, chaosMs: plan.chaosMs + CHANGE_MS }, faults.flat());
  },
};

function drawInterruption(random: SeededRandom, machines: readonly string[]): FaultDetail {
  const target = oneOf(random, [MOVE_SOURCE, MOVE_TARGET]);
  return oneOf<FaultDetail>(random, [
    drawEnding(random, target),
    drawEnding(random, target),
    { kind: 'pause', target },
    { kind: 'partition', left: [target], right: null },
    { kind: 'partition', left: [MOVE_SOURCE], right: [MOVE_TARGET] },
    { kind: 'blackout', targets: machines, torn: random.chance(0.5) },
  ]);
}
