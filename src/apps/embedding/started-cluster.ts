/** A cluster of masters and replicas, for a test. */
import type { ClusterTopology } from '../topologies/cluster/cluster-topology.js';
import { NodeRoles } from '../topologies/control/node-roles.js';
import {
  ioredisClusterArguments,
  nodeRedisClusterOptions,
  type IoredisClusterArguments,
  type NodeRedisClusterOptions,
} from './client-library-options.js';
import type { TopologyEnvironment } from './topology-environment.js';
import { ProxyAddress } from './proxy-address.js';
import { StartedTopology } from './started-topology.js';
import type { TopologyMember } from './topology-member.js';

/** The result of {@link startCluster}. */
export class StartedCluster extends StartedTopology {
  /** All nodes. The initial masters come first. */
  readonly nodes: readonly TopologyMember[];
  /** One address for the whole cluster; null without the option `proxy`. */
  readonly proxy: ProxyAddress | null;

  /** @internal */
  constructor(
    environment: TopologyEnvironment,
    private readonly inner: ClusterTopology,
  ) {
    super(environment, inner, new NodeRoles(inner));
    this.nodes = inner.nodes.map((node) => this.handleOf(node));
    this.proxy = inner.proxy === null ? null : new ProxyAddress(inner.proxy.address, this.access);
  }

  /**
   * The master that serves a key, by its own view.
   * @throws {LabError} NOT_READY if no running node serves it
   */
  async master(key = ''): Promise<TopologyMember> {
    return this.handleOf(await this.control.master(key));
  }

  /** The replicas of a master, as a running node sees them. */
  async replicasOf(master: TopologyMember): Promise<TopologyMember[]> {
    const inner = this.inner.nodes.find(({ name }) => name === master.name)!;
    return (await this.inner.replicasOf(inner)).map((replica) => this.handleOf(replica));
  }

  /**
   * Waits for a failover and resolves with the new master. A failover has happened when another node owns slots of
   * the master that {@link master}, {@link settled}, {@link reset} or this method last reported, and most nodes
   * report a working cluster. It may also have happened before the call.
   * @throws {LabError} NOT_READY after `limitMs` (default: 30000)
   */
  async waitForFailover(limitMs?: number): Promise<TopologyMember> {
    return this.handleOf(await this.control.waitForFailover(limitMs));
  }

  /**
   * Sends `CLUSTER FAILOVER` to a replica of the key's master, and resolves with the new master as {@link waitForFailover} does.
   * @throws {LabError} NOT_READY after `limitMs` (default: 30000)
   */
  async switchover(key = '', limitMs?: number): Promise<TopologyMember> {
    return this.handleOf(await this.control.switchover(key, limitMs));
  }

  /** For `new Cluster(...)` of ioredis: its arguments. */
  ioredis(): IoredisClusterArguments {
    return ioredisClusterArguments(this.addresses, this.access, this.inner.nodeTimeoutMs);
  }

  /** For `new Cluster(...)` of iovalkey: its arguments. */
  iovalkey(): IoredisClusterArguments {
    return this.ioredis();
  }

  /** For `createCluster(...)` of node-redis. */
  nodeRedis(): NodeRedisClusterOptions {
    return nodeRedisClusterOptions(this.addresses, this.access);
  }

  private get addresses() {
    return this.inner.nodes.map(({ announced }) => announced);
  }
}
