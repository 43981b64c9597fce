/** Decides when the leader of a durable shard switches between shard elections and Redis's rules. Pure. */
import type { ClusterView } from '../view/cluster-view.js';

export function shouldUseShardElections(view: ClusterView): boolean {
  const { myself } = view;
  const others = [...view.nodes].filter((node) => node !== myself && node.membership === 'member');
  // A node without shard elections deletes keys because of an epoch, and as a master would not maintain the ownership record.
  if (others.some(({ shardElections }) => shardElections === 'unsupported')) return false;
  if (view.usesShardElections) return true;
  // The first ownership record must contain all slots of the shard (replaced-master-slots.ts).
  if (others.some(({ shardId, slots }) => shardId === myself.shardId && slots.size > 0)) return false;
  // A shard that has already switched has heard from all nodes, so a node that is down need not delay a new shard.
  return (
    others.every(({ shardElections }) => shardElections !== null) ||
    others.some(({ shardElections }) => shardElections === 'leading')
  );
}
