/**
 * Decides whether a shard elects by itself or by Redis's rules. Pure.
 *
 * A node outside durable mode has no vote in its shard, and follows Redis's rules. The two kinds of election must not run side by side, so
 * three durable nodes, which can elect without it, hold it back. With fewer the whole shard follows Redis's rules.
 */
import type { ClusterView } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';

/** A master, and the two voters that can replace it. */
const MIN_ELECTING_NODES = 3;

/** For a durable node: whether another node of its shard may campaign by Redis's rules, because durable mode is switched off there. */
export function hasNonDurableRival(view: ClusterView): boolean {
  const peers = peersInShard(view);
  return (
    peers.some(({ shardElections, neverFailsOver }) => shardElections === 'non-durable' && !neverFailsOver) &&
    1 + durableCount(peers) < MIN_ELECTING_NODES
  );
}

/** For a node outside durable mode: whether the others of its shard elect without it. */
export function hasElectingPeers(view: ClusterView): boolean {
  return durableCount(peersInShard(view)) >= MIN_ELECTING_NODES;
}

function peersInShard({ nodes, myself }: ClusterView): KnownNode[] {
  return [...nodes].filter(
    (node) => node !== myself && node.shardId === myself.shardId && !node.hasNoAddress,
  );
}

function durableCount(nodes: readonly KnownNode[]): number {
  return nodes.filter(({ shardElections }) => shardElections === 'supported' || shardElections === 'leading')
    .length;
}

/** For the leader of a durable shard. */
export function shouldUseShardElections(view: ClusterView): boolean {
  const { myself } = view;
  const others = [...view.nodes].filter((node) => node !== myself && node.membership === 'member');
  // A node without shard elections deletes keys because of an epoch, and as a master would not maintain the ownership record.
  if (others.some(({ shardElections }) => shardElections === 'unsupported')) return false;
  if (hasNonDurableRival(view)) return false;
  if (view.usesShardElections) return true;
  // The first ownership record must contain all slots of the shard (replaced-master-slots.ts).
  if (others.some(({ shardId, slots }) => shardId === myself.shardId && slots.size > 0)) return false;
  // A shard that has already switched has heard from all nodes, so a node that is down need not delay a new shard.
  return (
    others.every(({ shardElections }) => shardElections !== null) ||
    others.some(({ shardElections }) => shardElections === 'leading')
  );
}
