/** Finds the current master of a node's shard. */
import type { ClusterView } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';

/**
 * The present master of a node's shard. It is the node itself while no successor is known. A failed master is still a master
 * in the view after its failover, and so is a master without slots, so the greater configuration epoch decides.
 */
export function shardMasterOf(view: ClusterView, node: KnownNode): KnownNode {
  let master = node.master ?? node;
  if (master.isMaster && master.slots.size > 0 && master.health !== 'failed') return master;
  const { shardId } = master;
  for (const other of view.nodes) {
    if (!other.isMaster || other.shardId !== shardId) continue;
    if (!master.isMaster || other.configEpoch > master.configEpoch) master = other;
  }
  return master;
}
