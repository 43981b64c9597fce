/** Tells a node to migrate its slots in a range to another node atomically, with CLUSTER MIGRATESLOTS. */
import type { Slot } from '../../../src/cluster/view/slots.js';
import { SLOT_COUNT } from '../../../src/base/resp/key-slot.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import { ownerOf, targetOf } from './slot-move.js';

export interface AtomicSlotMove {
  /** The owner of this slot is the source. */
  readonly slot: number;
  /** The length of the range that begins at `slot`. Slots of other nodes in the range are skipped. */
  readonly count: number;
  /** Name of the node that shall own the slots. */
  readonly target: string;
  /** If the target is a replica, its master shall own the slots. */
  readonly orItsMaster?: true;
}

/** Does nothing if the move is not possible now. A node may refuse it. */
export function moveSlotsAtomically(world: SimulatedCluster, move: AtomicSlotMove): void {
  const { slot, count } = move;
  const [source, target] = [ownerOf(world, slot), targetOf(world, move)];
  if (source === null || target === null || source === target) return;
  const { slots } = world.cluster(source).view.myself;
  const args: number[] = [];
  for (let each = slot; each < Math.min(SLOT_COUNT, slot + count); each++) {
    if (!slots.has(each as Slot)) continue;
    if (args.at(-1) === each - 1) args[args.length - 1] = each;
    else args.push(each, each);
  }
  world.send(
    source,
    ['CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', ...args, 'NODE', world.id(target)],
    () => undefined,
  );
}
