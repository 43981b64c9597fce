/** A running topology with one interface for Sentinel and Cluster, to which a fault is applied. */
import { formatAddress } from '../../../client/address.js';
import type { ClientPlatform } from '../../../client/connection.js';
import { MasterDiscovery } from '../../../client/master-discovery.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import type { Platform } from '../../../base/platform/platform.js';
import { viewOf } from '../../topologies/cluster/cluster-readiness.js';
import { startClusterTopology, type ClusterTopology } from '../../topologies/cluster/cluster-topology.js';
import { coversSlot } from '../../topologies/cluster/cluster-view.js';
import { LabError } from '../../topologies/errors.js';
import type { FaultNetwork } from '../../topologies/fault-network.js';
import type { Member } from '../../topologies/member.js';
import { startSentinelTopology, type SentinelTopology } from '../../topologies/sentinel-topology.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import { repeatEngine, type Topology } from '../../topologies/topology.js';
import { ClusterClient } from './cluster-client.js';
import { keyOf } from './operations.js';
import { ProxyClient } from './proxy-client.js';
import { SentinelClient } from './sentinel-client.js';
import type { Column, CompareSettings } from './settings.js';
import type { WorkloadClient } from './workload.js';

export interface Subject {
  readonly topology: Topology;
  /** The master that the fault is applied to. */
  readonly master: Member;
  readonly replicas: readonly Member[];
  /** Null in a cluster. */
  readonly sentinel: Member | null;
  /** Whether the master has the key of this write at the start. */
  isAffected(number: number): boolean;
  /** Opens and connects this number of clients of one process. @param platform the network as the clients see it */
  openClients(platform: ClientPlatform, count: number): Promise<ClientGroup>;
  /** Makes a replica take over, without a fault. */
  promote(): Promise<void>;
  waitReady(limitMs: number): Promise<void>;
}

export interface ClientGroup {
  readonly clients: readonly WorkloadClient[];
  close(): void;
}

const SERVERS = 3;
/** Shorter than the defaults of the discovery, for a service that must not wait. */
const LIVENESS = { intervalMs: 100, deadlineMs: 500 };
const RETRY_DELAY_MS = 20;

export async function startSubject(
  platform: Platform,
  { mode, engine, durability, electionDelay, variant }: Column,
  { downAfterMs, hasTls }: Pick<CompareSettings, 'downAfterMs' | 'hasTls'>,
  network: FaultNetwork | undefined,
): Promise<Subject> {
  const engines = repeatEngine(engine.engine, SERVERS);
  // At Ctrl-C this process first reports the results and then ends the members itself.
  const common = {
    ownSessions: true,
    isDurable: durability === 'durable',
    isFast: variant !== undefined,
    hasTls,
    ...(variant === 'proxied' ? { proxyPort: 0 } : {}),
    ...(network === undefined ? {} : { network }),
  };
  if (mode === 'sentinel') {
    const options = { ...common, servers: engines, sentinels: engines, downAfterMs };
    return new SentinelSubject(await startSentinelTopology(platform, options));
  }
  // A durable master needs a replica also after a failover. Both modes are compared with the same number of servers.
  const replicas = durability === null ? engines : [...engines, ...engines];
  const serverDirectives = electionDelay === 'fast' ? ['cluster-election-delay fast'] : [];
  const options = { ...common, masters: engines, replicas, nodeTimeoutMs: downAfterMs, serverDirectives };
  const topology = await startClusterTopology(platform, options);
  return ClusterSubject.of(topology);
}

class SentinelSubject implements Subject {
  constructor(readonly topology: SentinelTopology) {}

  get master(): Member {
    return this.topology.servers[0]!;
  }

  get replicas(): readonly Member[] {
    return this.topology.servers.slice(1);
  }

  get sentinel(): Member {
    return this.topology.sentinels[0]!;
  }

  isAffected(): boolean {
    return true;
  }

  async openClients(platform: ClientPlatform, count: number): Promise<ClientGroup> {
    const { proxy } = this.topology;
    if (proxy !== null) return proxyClients(this.topology.forClients(platform), proxy, this.master, count);
    const discovery = new MasterDiscovery(this.topology.forClients(platform), {
      sentinels: this.topology.sentinelAddresses,
      name: this.topology.masterName,
      livenessPing: LIVENESS,
      retryDelayMs: RETRY_DELAY_MS,
    });
    discovery.start();
    const clients = Array.from({ length: count }, () => new SentinelClient(platform, discovery));
    await Promise.all(clients.map((client) => client.open()));
    return {
      clients,
      close: () => {
        for (const client of clients) client.close();
        discovery.stop();
      },
    };
  }

  async promote(): Promise<void> {
    await this.sentinel.call('SENTINEL', 'FAILOVER', this.topology.masterName);
  }

  waitReady(limitMs: number): Promise<void> {
    return this.topology.waitReady(limitMs);
  }
}

class ClusterSubject implements Subject {
  readonly sentinel = null;

  private constructor(
    readonly topology: ClusterTopology,
    readonly master: Member,
    readonly replicas: readonly Member[],
    private readonly ownsSlot: (slot: number) => boolean,
  ) {}

  static async of(topology: ClusterTopology): Promise<ClusterSubject> {
    const [master] = topology.nodes as [Member, ...Member[]];
    const itself = (await viewOf(master)).find(({ flags }) => flags.has('myself'));
    if (itself === undefined)
      throw new LabError('NOT_READY', `${master.name} has no entry for itself in CLUSTER NODES`);
    const replicas = await topology.replicasOf(master);
    return new ClusterSubject(topology, master, replicas, (slot) => coversSlot(itself, slot));
  }

  isAffected(number: number): boolean {
    return this.ownsSlot(keySlot(keyOf(number)));
  }

  async openClients(platform: ClientPlatform, count: number): Promise<ClientGroup> {
    const nodes = this.topology.nodes.map(({ announced }) => announced);
    const machine = this.topology.forClients(platform);
    const { proxy } = this.topology;
    if (proxy !== null) return proxyClients(machine, proxy, this.master, count);
    const clients = Array.from({ length: count }, () => new ClusterClient(machine, nodes));
    await Promise.all(clients.map((client) => client.open()));
    return { clients, close: () => clients.forEach((client) => client.close()) };
  }

  async promote(): Promise<void> {
    await this.replicas[0]!.call('CLUSTER', 'FAILOVER');
  }

  waitReady(limitMs: number): Promise<void> {
    return this.topology.waitReady(limitMs);
  }
}

function proxyClients(
  machine: ClientPlatform,
  proxy: TopologyProxy,
  master: Member,
  count: number,
): ClientGroup {
  const clients = Array.from({ length: count }, () => new ProxyClient(machine, proxy, serverName(master)));
  return { clients, close: () => clients.forEach((client) => client.close()) };
}

/** The member's address, as clients name it in outcomes. */
export function serverName(member: Member): string {
  return formatAddress(member.announced);
}
