/**
 * Plans a new cluster: the slots of each master and the master of each replica. The rules are redis-cli's, so that
 * the same nodes in the same order give the same cluster. Pure.
 */
import { maxOf } from '../../../../base/platform/arrays.js';
import { SLOT_COUNT } from '../../../../base/resp/key-slot.js';
import type { SlotRange } from '../../../../client/cluster-nodes.js';

/** With fewer masters there is no majority after the failure of one. */
export const MIN_MASTERS = 3;

export interface Located {
  /** Nodes on the same host are likely to fail together. */
  readonly host: string;
}

export interface MasterAllocation<Node> {
  readonly node: Node;
  readonly slots: SlotRange;
}

export interface ReplicaAllocation<Node> {
  readonly node: Node;
  readonly master: Node;
  /** True if assigned in the second round, which distributes the remaining nodes. */
  readonly isExtra: boolean;
}

export interface Allocation<Node> {
  readonly masters: readonly MasterAllocation<Node>[];
  /** In the order of assignment. */
  readonly replicas: readonly ReplicaAllocation<Node>[];
}

export function countMasters(nodes: number, replicasPerMaster: number): number {
  return Math.floor(nodes / (replicasPerMaster + 1));
}

/** @param nodes must suffice for three masters with their replicas; see {@link countMasters} */
export function allocate<Node extends Located>(
  nodes: readonly Node[],
  replicasPerMaster: number,
): Allocation<Node> {
  const masterCount = countMasters(nodes.length, replicasPerMaster);
  const interleaved = interleaveByHost(nodes);
  const masters = interleaved.slice(0, masterCount);
  const [first, ...rest] = interleaved.slice(masterCount);
  // Rotated by one. With as many hosts as masters, this often puts each replica on a different host from its master.
  const available = first === undefined ? [] : [...rest, first];
  const slots = divideSlots(masterCount);
  return {
    masters: masters.map((node, index) => ({ node, slots: slots[index]! })),
    replicas: assignReplicas(masters, available, replicasPerMaster),
  };
}

/** Takes one node of each host in turn. The hosts are in the order of their first nodes. */
export function interleaveByHost<Node extends Located>(nodes: readonly Node[]): Node[] {
  const groups = [...Map.groupBy(nodes, (node) => node.host).values()];
  const rounds = maxOf(
    groups.map((group) => group.length),
    0,
  );
  return Array.from({ length: rounds }, (_, round) => round).flatMap((round) =>
    groups.flatMap((group) => group.slice(round, round + 1)),
  );
}

/** Divides all slots into ranges of almost equal size. */
export function divideSlots(masterCount: number): SlotRange[] {
  // Single precision as in redis-cli, because it affects the boundaries.
  const perMaster = Math.fround(SLOT_COUNT / masterCount);
  const ranges: SlotRange[] = [];
  let first = 0;
  let cursor = 0;
  for (let index = 0; index < masterCount; index++) {
    const isLast = index === masterCount - 1;
    const last = isLast ? SLOT_COUNT - 1 : Math.round(Math.fround(cursor + perMaster) - 1);
    ranges.push({ first, last });
    first = last + 1;
    cursor = Math.fround(cursor + perMaster);
  }
  return ranges;
}

function assignReplicas<Node extends Located>(
  masters: readonly Node[],
  available: Node[],
  replicasPerMaster: number,
): ReplicaAllocation<Node>[] {
  const assigned: ReplicaAllocation<Node>[] = [];
  const assign = (master: Node, isExtra: boolean): void => {
    const elsewhere = available.findIndex(({ host }) => host !== master.host);
    const [node] = available.splice(Math.max(0, elsewhere), 1);
    if (node !== undefined) assigned.push({ node, master, isExtra });
  };
  for (const master of masters) {
    for (let count = 0; count < replicasPerMaster; count++) assign(master, false);
  }
  // At most one more replica for each master remains, unless there are more replicas than masters.
  if (replicasPerMaster > 0) for (const master of masters) assign(master, true);
  return assigned;
}
