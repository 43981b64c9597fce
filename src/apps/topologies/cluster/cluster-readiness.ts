/** Checks whether a cluster is ready. Each check returns the first problem as text, or null. */
import { parseClusterNodes, type NodeView } from '../../../client/cluster-nodes.js';
import { infoFields } from '../../../client/info.js';
import { agreedConfiguration } from './cluster-view.js';
import { durableGroupProblem } from '../durability.js';
import type { Member } from '../member.js';
import { replicationProblem } from '../readiness.js';

/**
 * Checks that all nodes are up and linked and agree, that every slot is served, and that all replicas are in sync.
 * @param masters the expected number of masters; null for any number
 */
export async function clusterProblem(
  nodes: readonly Member[],
  masters: number | null,
): Promise<string | null> {
  const views = await Promise.all(nodes.map(viewOf));
  for (const [index, view] of views.entries()) {
    const problem = viewProblem(nodes[index]!, view, nodes.length, masters);
    if (problem !== null) return problem;
    if (agreedConfiguration(view) !== agreedConfiguration(views[0]!)) {
      return `${nodes[index]!.name} and ${nodes[0]!.name} do not agree about the configuration`;
    }
  }
  for (const node of nodes) {
    const state = await clusterInfo(node, 'cluster_state');
    if (state !== 'ok') return `${node.name} reports the cluster state ${state}`;
  }
  return shardsProblem(nodes, views[0]!);
}

/** Fills in the node's own address, because a node may learn that address only from another node. */
export async function viewOf(node: Member): Promise<NodeView[]> {
  const view = parseClusterNodes(String(await node.call('CLUSTER', 'NODES')));
  return view.map((seen) => (seen.flags.has('myself') ? { ...seen, address: node.address } : seen));
}

export async function clusterInfo(node: Member, field: string): Promise<string | undefined> {
  return infoFields(await node.call('CLUSTER', 'INFO')).get(field);
}

export function memberOf(nodes: readonly Member[], view: NodeView): Member | undefined {
  return nodes.find(({ address }) => address.port === view.address?.port);
}

function viewProblem(
  node: Member,
  view: readonly NodeView[],
  total: number,
  masters: number | null,
): string | null {
  if (view.length !== total) return `${node.name} knows ${view.length} of ${total} nodes`;
  for (const { address, flags, isConnected } of view) {
    const unhealthy = ['fail', 'fail?', 'handshake', 'noaddr'].find((flag) => flags.has(flag));
    if (unhealthy !== undefined) return `${node.name} sees port ${address?.port} as ${unhealthy}`;
    if (!isConnected) return `${node.name} has no link to port ${address?.port}`;
  }
  const seen = view.filter(({ flags }) => flags.has('master')).length;
  return masters === null || seen === masters ? null : `${node.name} sees ${seen} of ${masters} masters`;
}

/** Checks that every replica is in sync with its master, and in durable mode is a member of its group. */
async function shardsProblem(nodes: readonly Member[], view: readonly NodeView[]): Promise<string | null> {
  for (const master of view.filter(({ masterId }) => masterId === null)) {
    const followers = view.filter(({ masterId }) => masterId === master.id);
    const replicas = followers.map((follower) => memberOf(nodes, follower)!);
    const node = memberOf(nodes, master)!;
    const problem =
      (await replicationProblem(node, replicas)) ?? (await durableGroupProblem([node, ...replicas]));
    if (problem !== null) return problem;
  }
  return null;
}
