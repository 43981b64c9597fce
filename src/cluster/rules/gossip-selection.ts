/** Chooses the nodes that the gossip of a PING, PONG or MEET describes, as in Redis Cluster 7.2. */
import type { KnownNode } from '../view/node.js';
import type { ClusterView } from '../view/cluster-view.js';

/** Each message describes a tenth of all nodes, and at least this many. */
const MIN_NODES = 3;

/**
 * A random choice and all suspected nodes, so that each message carries every suspicion of this node.
 * @param draw a uniformly distributed integer in [0, bound)
 */
export function chooseGossip(
  view: ClusterView,
  draw: (bound: number) => number,
  gossipsFailures = false,
): KnownNode[] {
  const nodes = [...view.nodes];
  // The message need not describe its sender and its receiver.
  let wanted = Math.min(Math.max(MIN_NODES, Math.floor(nodes.length / 10)), nodes.length - 2);
  const chosen = new Set<KnownNode>();
  for (let draws = wanted * 3; draws > 0 && chosen.size < wanted; draws--) {
    const node = nodes[draw(nodes.length)];
    if (node === view.myself || node.health === 'suspected' || chosen.has(node)) continue;
    if (isLeftOut(node)) wanted--;
    else chosen.add(node);
  }
  for (const node of nodes) {
    if (node.health === 'suspected' && node.membership === 'member') chosen.add(node);
    // Always include failed masters, because their replicas may still reach them, and reports that arrive only by chance would expire
    // there.
    if (gossipsFailures && node.health === 'failed' && node.slots.size > 0) chosen.add(node);
  }
  return [...chosen];
}

/** Whether a node is omitted from gossip, because the receiver could not use its entry. */
function isLeftOut(node: KnownNode): boolean {
  return node.membership === 'handshake' || (!node.isLinked && node.slots.size === 0);
}
