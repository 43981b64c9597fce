/**
 * Cluster nodes as real processes of Vedette or Redis, which a test may add and join one by one. The topologies form a
 * cluster of them with CLUSTER commands, so a test of the cluster manager does not depend on the manager itself.
 */
import { parseClusterNodes, type NodeView } from '../../src/client/cluster-nodes.js';
import { formCluster } from '../../src/apps/topologies/cluster/cluster-formation.js';
import { clusterProblem } from '../../src/apps/topologies/cluster/cluster-readiness.js';
import type { Member } from '../../src/apps/topologies/member.js';
import type { Engine } from '../../src/apps/topologies/programs.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { RealServers } from './real-servers.js';

const LIMIT_MS = 30_000;

export interface RealClusterOptions {
  /** The server of each node. */
  readonly engines: readonly Engine[];
  /** requirepass and masterauth. */
  readonly password?: string;
  /** Further lines of every node's configuration file. */
  readonly directives?: readonly string[];
}

export class RealCluster extends RealServers {
  readonly nodes = this.members;

  private constructor(private readonly options: RealClusterOptions) {
    super();
  }

  /** Starts the nodes. {@link form} makes a cluster of them. */
  static async start(options: RealClusterOptions): Promise<RealCluster> {
    const cluster = new RealCluster(options);
    try {
      for (const engine of options.engines) await cluster.addNode(engine);
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  /** Starts Redis nodes. */
  static startStock(count: number, options: Omit<RealClusterOptions, 'engines'> = {}): Promise<RealCluster> {
    return RealCluster.start({ ...options, engines: new Array<Engine>(count).fill('stock') });
  }

  /** Starts one more node outside the cluster. */
  addNode(engine: Engine): Promise<Member> {
    const { password, directives = [] } = this.options;
    const lines = ['cluster-enabled yes', 'cluster-node-timeout 5000', ...directives];
    return this.start(engine, lines, password === undefined ? {} : { password });
  }

  /**
   * Makes one cluster of all nodes: the first `masters` share the slots evenly, the others become their replicas in
   * turn. Resolves when all nodes agree, every replica is in sync, and the cluster is up.
   */
  async form(masters: number): Promise<void> {
    const roles = { masters: this.nodes.slice(0, masters), replicas: this.nodes.slice(masters) };
    await formCluster(this.platform, roles, () => LIMIT_MS);
    await this.untilUp(masters);
  }

  /** Waits until every node serves, suspects no other, agrees with the others, and is in sync if it is a replica. */
  untilUp(masters: number | null = null): Promise<void> {
    return waitUntil(this.platform, LIMIT_MS, () => clusterProblem(this.nodes, masters));
  }

  /** The number of keys on all masters. Each node is asked for its own role, because other nodes learn it later. */
  async keyCount(): Promise<number> {
    let count = 0;
    for (const node of this.nodes) {
      const size = Number(await node.call('DBSIZE'));
      if ((await ownLine(node)).masterId === null) count += size;
    }
    return count;
  }
}

/** The CLUSTER NODES of a node. Its slots include the open ones, as in the line: `0-5460`, `7`, `[93-<-id]`. */
export async function nodeLines(node: Member): Promise<NodeView[]> {
  const text = String(await node.call('CLUSTER', 'NODES'));
  const lines = text.split('\n');
  return parseClusterNodes(text).map((view, index) => ({
    ...view,
    slots: lines[index]!.split(' ').slice(8),
  }));
}

/** A node's own id. */
export async function idOf(node: Member): Promise<string> {
  return String(await node.call('CLUSTER', 'MYID'));
}

/** `host:port` for the cluster manager. */
export function addressOf(node: Member): string {
  return `${node.address.host}:${node.address.port}`;
}

/** The line of a node about itself. */
export async function ownLine(node: Member): Promise<NodeView> {
  const line = (await nodeLines(node)).find(({ flags }) => flags.has('myself'));
  if (line === undefined) throw new Error(`${node.name} does not know itself`);
  return line;
}
