/**
 * The ports of nodes. A node has a plain and a TLS port for clients. `port` is the one that fits the bus: the TLS port
 * with `tls-cluster`. Gossip tells both in this order.
 */
import type { ClusterView } from './cluster-view.js';
import type { KnownNode } from './node.js';

/** A node's TLS or plain client port; 0 if it has none. */
export function clientPort(node: KnownNode, view: ClusterView, isTls: boolean): number {
  return isTls === view.isBusTls ? node.port : node.secondaryPort;
}

/** The port by which replicas reach a node. */
export function replicationPortOf(node: KnownNode, view: ClusterView): number {
  return clientPort(node, view, view.isReplicationTls);
}

/** Swaps the two ports of each node when `tls-cluster` changes. */
export function setBusTls(view: ClusterView, isBusTls: boolean): void {
  if (view.isBusTls === isBusTls) return;
  view.isBusTls = isBusTls;
  for (const node of view.nodes) [node.port, node.secondaryPort] = [node.secondaryPort, node.port];
}

/** The addresses for replication of the other nodes in this node's shard. */
export function shardAddresses(view: ClusterView): { readonly host: string; readonly port: number }[] {
  const master = view.myself.master ?? view.myself;
  return [master, ...master.replicas]
    .filter((node) => node !== view.myself && node.host !== '')
    .map((node) => ({ host: node.host, port: replicationPortOf(node, view) }));
}
