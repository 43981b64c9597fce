/** Draws plans for `vedette serve --shards`. They have the faults of a group's plans, and changes of the layout. */
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import type { Fault } from '../faults/fault.js';
import { between, oneOf } from './draw.js';
import { drawServedPlan } from './draw-served-plan.js';
import { withShardedOperator } from './families/index.js';
import type { ServedPlan } from './plan.js';
import { machinesOf } from './server-names.js';

/** @param families as for `--operator` */
export function drawShardedPlan(seed: string, families?: readonly string[]): ServedPlan {
  const random = new SeededRandom(`shards/${seed}/plan`);
  const shardCount = oneOf(random, [1, 2, 2, 2, 3, 4]);
  const shape = oneOf(random, ['three', 'three', 'four', 'four', 'five'] as const);
  const drawn = drawServedPlan(seed, { shape, shardCount, acceptsLoss: false });
  const durability = { acknowledgements: 1, exceedsPromise: false };
  // With up to twelve servers a run is expensive, so its clients are slower than those of a group.
  const workload = { ...drawn.workload, thinkMs: 100 };
  const plan = withShardedOperator(
    { ...drawn, durability, workload, proxyClients: 1, proxyThinkMs: 300 },
    families,
  );
  const faults = plan.faults
    // A founder that loses its disk may need an operator.
    .filter((fault) => !(fault.isFromStart && losesDisk(fault)))
    .map((fault) => ('part' in fault ? { ...fault, shard: between(random, 1, shardCount) } : fault));
  const victim = oneOf(random, machinesOf(plan.topology));
  return {
    ...plan,
    changeEveryMs: plan.changeEveryMs && 1000,
    faults: faults.some(losesDisk) ? faults.map((fault) => confinedTo(victim, fault, plan)) : faults,
  };
}

function losesDisk(fault: Fault): boolean {
  return fault.kind === 'replacement' || (fault.kind === 'relocation' && !fault.keepsDisk);
}

/** A shard may need `accept-loss` if one machine loses its disk and another one any data. */
function confinedTo(target: string, fault: Fault, { topology }: ServedPlan): Fault {
  if (topology.persistence === 'aof-always' && !losesDisk(fault)) return fault;
  if (fault.kind === 'blackout') return { ...fault, targets: [target] };
  const losesData = ['replacement', 'relocation', 'power-loss', 'reboot', 'disk'].includes(fault.kind);
  return losesData && 'target' in fault ? { ...fault, target } : fault;
}
