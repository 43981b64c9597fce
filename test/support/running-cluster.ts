/** A cluster topology of Vedette or Redis, with a raw client for each node. */
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { clusterInfo } from '../../src/apps/topologies/cluster/cluster-readiness.js';
import {
  BUS_PORT_DISTANCE,
  startClusterTopology,
  type ClusterTopology,
} from '../../src/apps/topologies/cluster/cluster-topology.js';
import { needsEngines } from './programs.js';
import { idOf } from './real-cluster.js';
import { until } from './real-servers.js';
import { RunningServer, type RawClient } from './running-server.js';

export interface RunningClusterOptions {
  /** The program of each node. The first ones become masters. */
  readonly programs: readonly string[];
  readonly masters: number;
  readonly nodeTimeoutMs?: number;
  readonly firstPort?: number;
}

export class RunningCluster {
  private constructor(
    private readonly topology: ClusterTopology,
    readonly ids: readonly string[],
    readonly servers: readonly RunningServer[],
    readonly clients: readonly RawClient[],
  ) {}

  static async start({
    programs,
    masters,
    nodeTimeoutMs,
    firstPort,
  }: RunningClusterOptions): Promise<RunningCluster> {
    needsEngines(...programs);
    const engines = programs.map((program) => ({ server: program, sentinel: program }));
    const topology = await startClusterTopology(createNodePlatform(), {
      firstPort,
      masters: engines.slice(0, masters),
      replicas: engines.slice(masters),
      nodeTimeoutMs: nodeTimeoutMs ?? 5000,
      serverDirectives: ['enable-debug-command yes'],
    });
    // A node lists an incoming link only after a message on it that follows the handshake.
    for (const node of topology.nodes)
      await until(
        async () => ((await node.call('CLUSTER', 'LINKS')) as unknown[]).length === 2 * (programs.length - 1),
        node,
      );
    const servers = topology.nodes.map((node) => new RunningServer(node));
    const clients = await Promise.all(servers.map((server) => server.connect()));
    return new RunningCluster(topology, await Promise.all(topology.nodes.map(idOf)), servers, clients);
  }

  get addresses(): { readonly host: string; readonly port: number }[] {
    return this.topology.nodes.map(({ address }) => address);
  }

  get busPorts(): number[] {
    return this.servers.map(({ port }) => port + BUS_PORT_DISTANCE);
  }

  until(what: string, condition: () => Promise<boolean>): Promise<void> {
    return until(condition, this.topology.nodes[0]!, what);
  }

  /** A field of CLUSTER INFO. */
  state(node: number, field: string): Promise<string | undefined> {
    return clusterInfo(this.topology.nodes[node]!, field);
  }

  stop(): Promise<void> {
    return this.topology.close();
  }
}
