/**
 * The nodes of a cluster. They are discovered through one node, and then each node reports its own state. A node's
 * information about other nodes is only used to find them.
 */
import { infoFields } from '../../../client/info.js';
import { ClusterManagerError, NodeReplyError } from './errors.js';
import { ClusterNode, sameId } from './node.js';
import type { NodeAddress, NodeView } from '../../../client/cluster-nodes.js';
import { connectNode, type ClusterSession } from './session.js';

export class Cluster {
  private constructor(
    /** The node from the command line comes first. */
    readonly nodes: ClusterNode[],
    /** The number of masters that did not respond and may have keys. Their slots appear to have no owner. */
    readonly unreachableMasters: number,
  ) {}

  /** @throws ClusterManagerError when the given node cannot be used; other nodes that do not respond are left out */
  static async load(session: ClusterSession, address: NodeAddress): Promise<Cluster> {
    const first = await connectNode(session, address);
    await requireClusterMode(first);
    const peers = await first.load();
    const found = await Promise.all(peers.map((peer) => connectListed(session, peer)));
    const nodes = [first];
    const missing: NodeView[] = [];
    for (const [index, node] of found.entries()) {
      if (node instanceof ClusterNode) {
        nodes.push(node);
        continue;
      }
      for (const line of node.standardError) session.report.standardError(line);
      for (const line of node.output) session.report.error(line);
      missing.push(peers[index]!);
    }
    const cluster = new Cluster(nodes, missing.filter((view) => mayHaveKeys(view, nodes)).length);
    cluster.countReplicas(session);
    return cluster;
  }

  get masters(): ClusterNode[] {
    return this.nodes.filter((node) => node.isMaster);
  }

  nodeById(id: string): ClusterNode | null {
    return this.nodes.find((node) => sameId(node.id, id)) ?? null;
  }

  masterById(id: string): ClusterNode | null {
    const node = this.nodeById(id);
    return node?.isMaster === true ? node : null;
  }

  /** The first one wins a tie. */
  masterWithFewestReplicas(except: ClusterNode | null = null): ClusterNode {
    const candidates = this.masters.filter((node) => node !== except);
    const [first, ...others] = candidates;
    if (first === undefined) throw new ClusterManagerError('[ERR] The cluster has no other master');
    return others.reduce((best, node) => (node.replicaCount < best.replicaCount ? node : best), first);
  }

  private countReplicas({ report }: ClusterSession): void {
    for (const node of this.nodes) {
      if (node.masterId === null) continue;
      const master = this.nodeById(node.masterId);
      if (master !== null) master.replicaCount++;
      else
        report.warning(
          `*** WARNING: ${node.address} claims to be slave of unknown node ID ${node.masterId}.`,
        );
    }
  }
}

/** A failed master that has been replaced has no slots, and no open slot names it. */
function mayHaveKeys({ id, masterId, flags, slots }: NodeView, nodes: readonly ClusterNode[]): boolean {
  if (masterId !== null) return false;
  if (!flags.has('fail') || slots.length > 0) return true;
  return nodes.some(({ migrating, importing }) =>
    [...migrating.values(), ...importing.values()].includes(id),
  );
}

interface Unreachable {
  readonly standardError: readonly string[];
  readonly output: readonly string[];
}

const NO_MESSAGES: Unreachable = { standardError: [], output: [] };

/** Connects to a node that another node reported, unless its address is unknown. */
async function connectListed(session: ClusterSession, view: NodeView): Promise<ClusterNode | Unreachable> {
  if (view.flags.has('noaddr') || view.address === null) return NO_MESSAGES;
  let node: ClusterNode | null = null;
  try {
    node = await connectNode(session, { ...view.address, busPort: view.busPort });
    // The cluster considers this node failed. It may not respond, or its state may be outdated.
    if (view.flags.has('fail')) return NO_MESSAGES;
    await node.load();
    return node;
  } catch (error) {
    if (!(error instanceof ClusterManagerError)) throw error;
    const standardError = error.stream === 'errors' ? [error.message] : [];
    const output = error.stream === 'output' ? [error.message] : [];
    if (node !== null) output.push(`[ERR] Unable to load info for node ${node.address}`);
    return { standardError, output };
  }
}

/** @throws ClusterManagerError when the node is not in cluster mode */
export async function requireClusterMode(node: ClusterNode): Promise<void> {
  let enabled: string | undefined;
  try {
    enabled = await node.info('cluster_enabled');
  } catch (error) {
    if (error instanceof NodeReplyError)
      throw new ClusterManagerError(`[ERR] Node ${node.address} ${error.reply}`);
    throw error;
  }
  if (enabled !== '1')
    throw new ClusterManagerError(`[ERR] Node ${node.address} is not configured as a cluster node.`);
}

/** @throws ClusterManagerError when the node has keys or knows other nodes */
export async function requireEmpty(node: ClusterNode): Promise<void> {
  const [keys, state] = await Promise.all([node.info('db0'), node.call('CLUSTER', 'INFO')]);
  if (keys === undefined && infoFields(state).get('cluster_known_nodes') === '1') return;
  throw new ClusterManagerError(
    `[ERR] Node ${node.address} is not empty. Either the node already knows other nodes (check with CLUSTER NODES) ` +
      'or contains some key in database 0.',
  );
}
