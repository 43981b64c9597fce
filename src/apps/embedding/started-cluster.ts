/** A cluster of masters and replicas, for a test. */
import { keySlot } from '../../base/resp/key-slot.js';
import { slotRanges } from '../topologies/cluster/cluster-formation.js';
import { clusterInfo, clusterProblem, memberOf, viewOf } from '../topologies/cluster/cluster-readiness.js';
import type { ClusterTopology } from '../topologies/cluster/cluster-topology.js';
import type { NodeView } from '../../client/cluster-nodes.js';
import { agreedConfiguration } from '../topologies/cluster/cluster-view.js';
import { acknowledgingProblem, membershipProblem } from '../topologies/durability.js';
import { LabError } from '../topologies/errors.js';
import type { Member } from '../topologies/member.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import {
  ioredisClusterArguments,
  nodeRedisClusterOptions,
  type IoredisClusterArguments,
  type NodeRedisClusterOptions,
} from './connection-details.js';
import type { TopologyEnvironment } from './topology-environment.js';
import { ProxyAddress } from './proxy-address.js';
import { lagOf } from './replica-lag.js';
import { StartedTopology } from './started-topology.js';
import type { TopologyMember } from './topology-member.js';

/** The result of {@link startCluster}. */
export class StartedCluster extends StartedTopology {
  /** All nodes. The initial masters come first. */
  readonly nodes: readonly TopologyMember[];
  /** One address for the whole cluster; null without the option `proxy`. */
  readonly proxy: ProxyAddress | null;
  /** The last known owner of each initial master's first slot. */
  private readonly owners = new Map<number, Member>();

  /** @internal */
  constructor(
    environment: TopologyEnvironment,
    private readonly inner: ClusterTopology,
  ) {
    super(environment, inner);
    this.nodes = inner.nodes.map((node) => this.handleOf(node));
    this.proxy = inner.proxy === null ? null : new ProxyAddress(inner.proxy.address, this.access);
    this.forgetOwners();
  }

  /**
   * The master that serves a key, by its own view.
   * @throws {LabError} NOT_READY if no running node serves it
   */
  async master(key = ''): Promise<TopologyMember> {
    const owner = await this.inner.ownerOf(keySlot(bytesFromText(key)));
    if (owner === null) throw new LabError('NOT_READY', `No running node serves the key ${key}`);
    await this.noteMasters();
    return this.handleOf(owner);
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
    let successor: Member | null = null;
    await this.wait(limitMs, async () => {
      successor = null;
      for (const [slot, before] of this.owners) {
        const owner = await this.inner.ownerOf(slot);
        if (owner !== null && owner !== before) successor = owner;
      }
      if (successor === null) return 'every slot is where it was';
      return (await this.brokenForMost()) ?? acknowledgingProblem(successor);
    });
    await this.noteMasters();
    return this.handleOf(successor!);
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

  protected override get firstMasters(): readonly Member[] {
    return this.inner.firstMasters;
  }

  protected override async noteMasters(): Promise<void> {
    for (const slot of this.owners.keys()) {
      const owner = await this.inner.ownerOf(slot);
      if (owner !== null) this.owners.set(slot, owner);
    }
  }

  protected override async notAsAtFirst(): Promise<string | null> {
    const { inner } = this;
    const ranges = slotRanges(inner.firstMasters.length);
    for (const [index, [slot]] of ranges.entries()) {
      if ((await inner.ownerOf(slot)) !== inner.firstMasters[index]) return `slot ${slot} has moved`;
    }
    return clusterProblem(inner.nodes, inner.firstMasters.length);
  }

  protected override async unsettled(): Promise<string | null> {
    const nodes = this.running;
    const views = await Promise.all(nodes.map(viewOf));
    const states = await Promise.all(nodes.map((node) => clusterInfo(node, 'cluster_state')));
    for (const [index, view] of views.entries()) {
      const { name } = nodes[index]!;
      if (states[index] !== 'ok') return `${name} reports the cluster state ${states[index]}`;
      if (agreedConfiguration(view) !== agreedConfiguration(views[0]!)) {
        return `${name} and ${nodes[0]!.name} do not agree about the configuration`;
      }
      const unhealthy = nodes.find((node) => !isHealthy(view, node));
      if (unhealthy !== undefined) return `${name} does not see ${unhealthy.name} healthy`;
    }
    if (views[0] === undefined) return null;
    return (await this.lagIn(views[0])) ?? membershipProblem(nodes);
  }

  /** Checks that every running replica has all data of its master. */
  private async lagIn(view: readonly NodeView[]): Promise<string | null> {
    for (const seen of view.filter(({ masterId }) => masterId !== null)) {
      const replica = memberOf(this.running, seen);
      const master = view.find(({ id }) => id === seen.masterId);
      const masterNode = master === undefined ? undefined : memberOf(this.running, master);
      if (replica === undefined || masterNode === undefined) continue;
      const lag = await lagOf(masterNode, replica);
      if (lag !== null) return lag;
    }
    return null;
  }

  /** Null if most running nodes report a working cluster. */
  private async brokenForMost(): Promise<string | null> {
    const states = await Promise.all(this.running.map((node) => clusterInfo(node, 'cluster_state')));
    const working = states.filter((state) => state === 'ok').length;
    return working > states.length / 2
      ? null
      : `${working} of ${states.length} nodes report a working cluster`;
  }

  private forgetOwners(): void {
    const { firstMasters } = this.inner;
    for (const [index, [slot]] of slotRanges(firstMasters.length).entries()) {
      this.owners.set(slot, firstMasters[index]!);
    }
  }

  private get running(): Member[] {
    return this.inner.nodes.filter(({ state }) => state === 'running');
  }

  private get addresses() {
    return this.inner.nodes.map(({ announced }) => announced);
  }
}

function isHealthy(view: readonly NodeView[], node: Member): boolean {
  const seen = view.find((candidate) => memberOf([node], candidate) !== undefined);
  if (seen === undefined || !seen.isConnected) return false;
  return !['fail', 'fail?', 'handshake', 'noaddr'].some((flag) => seen.flags.has(flag));
}
