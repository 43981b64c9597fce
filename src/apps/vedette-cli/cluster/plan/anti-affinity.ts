/**
 * Separates replicas from the hosts of their masters, and replicas of one master from each other. It swaps the
 * masters of two random replicas and keeps the swap unless the result is worse. Pure: the caller provides random
 * numbers.
 */

export interface AffinityNode {
  readonly host: string;
  /** For a master, the node itself. */
  master: AffinityNode;
}

/** The penalty for a replica on the host of its master, because a failure of that host affects both. */
const WITH_MASTER_PENALTY = 10_000;
const ATTEMPTS_PER_NODE = 500;

/** From this score on, a replica shares its master's host. */
export const SHARES_MASTERS_HOST = WITH_MASTER_PENALTY;

interface Affinity {
  /** 0 is the best score. */
  readonly score: number;
  /** One replica of each group of related nodes on the same host. */
  readonly offenders: readonly AffinityNode[];
}

export function affinityOf(nodes: readonly AffinityNode[]): Affinity {
  let score = 0;
  const offenders: AffinityNode[] = [];
  for (const onHost of Map.groupBy(nodes, (node) => node.host).values()) {
    for (const [master, related] of Map.groupBy(onHost, (node) => node.master)) {
      if (related.length < 2) continue;
      score += related.includes(master) ? WITH_MASTER_PENALTY * (related.length - 1) : related.length;
      offenders.push(related.find((node) => node !== master)!);
    }
  }
  return { score, offenders };
}

/**
 * Changes the masters of replicas in place.
 * @param pick returns a random integer from 0 up to its argument, exclusive
 * @returns the final score
 */
export function improveAntiAffinity(nodes: readonly AffinityNode[], pick: (bound: number) => number): number {
  let { score, offenders } = affinityOf(nodes);
  const replicas = nodes.filter((node) => node.master !== node);
  for (let attempt = 0; attempt < ATTEMPTS_PER_NODE * nodes.length && score > 0; attempt++) {
    const first = offenders[pick(offenders.length)]!;
    const others = replicas.filter((node) => node !== first);
    if (others.length === 0) break;
    const second = others[pick(others.length)]!;
    swapMasters(first, second);
    const changed = affinityOf(nodes);
    // An equal score is kept, because the best allocation may need several swaps.
    if (changed.score > score) swapMasters(first, second);
    else ({ score, offenders } = changed);
  }
  return score;
}

function swapMasters(first: AffinityNode, second: AffinityNode): void {
  [first.master, second.master] = [second.master, first.master];
}
