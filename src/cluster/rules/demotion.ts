/**
 * Updates the view when a master reports that it has become a replica.
 *
 * In Redis 7.2 the slots of that master then have no owner until a message of the new master arrives. If the message of
 * the old master arrives first, the receiver reports the cluster as down for a moment. Here, as in Valkey 8, the
 * message of the old master is enough if both masters are of one shard. It contains the slots and the epoch of the
 * successor.
 *
 * Two nodes have two connections between them, so a message can overtake another one. A message that a replica sent
 * before its promotion can arrive after the news of the promotion. It has a lower epoch and is ignored.
 */
import type { Epoch } from '../../failover/epoch.js';
import type { KnownNode } from '../view/node.js';
import type { ClusterView } from '../view/cluster-view.js';
import { SlotSet } from '../view/slots.js';

export type Demotion =
  /** The sender sent the message before it became a master. The view has not changed. */
  | 'stale'
  /** The successor is a master with that epoch now, and owns the slots. */
  | 'succeeded'
  /** The sender's slots have no owner. */
  | 'left';

/**
 * Changes owners, the successor's role and its epoch. The caller changes the role of the node itself.
 *
 * @param successor the node's new master; null: an unknown node
 * @param epoch the successor's configuration epoch, as reported by the node
 * @param bitmap the slots that the node claims for its successor
 */
export function applyDemotion(
  view: ClusterView,
  node: KnownNode,
  successor: KnownNode | null,
  epoch: Epoch,
  bitmap: Uint8Array,
): Demotion {
  if (node.slots.size === 0) return 'left';
  // Nodes older than Redis 7.2 do not send a shard id. A replica of the node is of the same shard.
  const isOfShard =
    successor !== null &&
    successor !== node &&
    (successor.shardId === node.shardId || successor.master === node);
  if (isOfShard && epoch < node.configEpoch) return 'stale';
  if (isOfShard && successor !== view.myself && epoch >= successor.configEpoch) {
    if (!successor.isMaster) {
      view.setMaster(successor, null);
      successor.role = 'master';
    }
    successor.configEpoch = epoch;
    view.setOwnerOfAll(node.slots.intersection(new SlotSet(bitmap)), successor);
    view.setOwnerOfAll(node.slots, null);
    return 'succeeded';
  }
  view.setOwnerOfAll(node.slots, null);
  return 'left';
}
