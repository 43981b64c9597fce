/** When the leader of a durable shard switches between shard elections and the rules of Redis. Pure. */
import type { ClusterView } from '../view/cluster-view.js';

export function shouldElectInShard(view: ClusterView): boolean {
  const { myself } = view;
  const others = [...view.nodes].filter((node) => node !== myself && node.membership === 'member');
  // Such a node deletes keys because of an epoch, and would not maintain the record as a master.
  if (others.some(({ shardElections }) => shardElections === 'unsupported')) return false;
  if (view.electsInShard) return true;
  // The first record must have all slots of the shard (left-over-slots.ts).
  if (others.some(({ shardId, slots }) => shardId === myself.shardId && slots.size > 0)) return false;
  // Another shard that has switched has heard all nodes, so a node that is down need not delay a new shard.
  return (
    others.every(({ shardElections }) => shardElections !== null) ||
    others.some(({ shardElections }) => shardElections === 'leading')
  );
}
