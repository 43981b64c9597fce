/** A running topology with one interface for Sentinel and Cluster, to which a fault is applied. */
import { formatAddress } from '../../../client/address.js';
import type { ClientPlatform } from '../../../client/connection.js';
import { MasterDiscovery } from '../../../client/master-discovery.js';
import { discoveryLogins } from '../../../operations/monitoring/live/local-observer.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import type { Platform } from '../../../base/platform/platform.js';
import { slotRanges } from '../../topologies/cluster/cluster-formation.js';
import { startClusterTopology, type ClusterTopology } from '../../topologies/cluster/cluster-topology.js';
import { LinkFaults } from '../../topologies/control/link-faults.js';
import { NodeRoles } from '../../topologies/control/node-roles.js';
import type { Roles } from '../../topologies/control/roles.js';
import { SentinelRoles } from '../../topologies/control/sentinel-roles.js';
import { Timeline } from '../../topologies/control/timeline.js';
import { TopologyControl } from '../../topologies/control/topology-control.js';
import type { FaultNetwork } from '../../topologies/fault-network.js';
import {
  importedSentinelSettings,
  importedServerSettings,
  sentinelCountFor,
} from '../../topologies/imported/topology-settings.js';
import type { Member } from '../../topologies/member.js';
import { startSentinelTopology, type SentinelTopology } from '../../topologies/sentinel-topology.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import { repeatEngine, type Topology } from '../../topologies/topology.js';
import { clusterVariables, sentinelVariables, type Variables } from '../topology-variables.js';
import { ClusterClient } from './cluster-client.js';
import { ProxyClient } from './proxy-client.js';
import { SentinelClient } from './sentinel-client.js';
import { timeoutMsOf, type Column, type CompareSettings } from './settings.js';
import type { WorkloadClient } from './workload.js';

export interface Subject {
  readonly topology: Topology & { readonly proxy: TopologyProxy | null };
  readonly control: TopologyControl;
  /** The master of each shard at the start. */
  readonly masters: readonly Member[];
  /** The index of the shard that has a key. */
  shardOf(key: string): number;
  /** The addresses, for a command of `--exec`. */
  variables(): Variables;
  /** Opens and connects this number of clients of one process. @param platform the network as the clients see it */
  openClients(platform: ClientPlatform, count: number): Promise<ClientGroup>;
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
  settings: Pick<CompareSettings, 'downAfterMs' | 'nodeTimeoutMs' | 'hasTls' | 'hasGuards' | 'masterName'>,
  network: FaultNetwork | undefined,
): Promise<Subject> {
  const engines = repeatEngine(engine.engine, SERVERS);
  const imported = engine.imported ?? null;
  const timeoutMs = timeoutMsOf(settings, mode);
  // At Ctrl-C this process first reports the results and then ends the members itself.
  const common = {
    ownSessions: true,
    isDurable: durability === 'durable',
    isFast: variant !== undefined,
    hasTls: settings.hasTls,
    hasGuards: settings.hasGuards ?? false,
    ...importedServerSettings(imported, electionDelay === 'fast' ? ['cluster-election-delay fast'] : []),
    ...(variant === 'proxied' ? { proxyPort: 0 } : {}),
    ...(network === undefined ? {} : { network }),
  };
  if (mode === 'sentinel') {
    const topology = await startSentinelTopology(platform, {
      ...common,
      servers: engines,
      sentinels: repeatEngine(engine.engine, sentinelCountFor(imported)),
      masterName: settings.masterName,
      ...importedSentinelSettings(imported),
      downAfterMs: timeoutMs,
    });
    return new SentinelSubject(topology, controlOf(platform, topology, new SentinelRoles(topology)));
  }
  // A durable master needs a replica also after a failover. Both modes are compared with the same number of servers.
  const replicas = durability === null ? engines : [...engines, ...engines];
  const options = { ...common, masters: engines, replicas, nodeTimeoutMs: timeoutMs };
  const topology = await startClusterTopology(platform, options);
  return new ClusterSubject(topology, controlOf(platform, topology, new NodeRoles(topology)));
}

function controlOf(platform: Platform, topology: Topology, roles: Roles): TopologyControl {
  const { network } = topology;
  return new TopologyControl(platform, {
    topology,
    roles,
    timeline: new Timeline(() => platform.clock.nowMs()),
    links: network === undefined ? 'This trial has no relays' : new LinkFaults(network),
  });
}

class SentinelSubject implements Subject {
  constructor(
    readonly topology: SentinelTopology,
    readonly control: TopologyControl,
  ) {}

  get masters(): readonly Member[] {
    return [this.topology.firstMaster];
  }

  variables(): Variables {
    return sentinelVariables(this.topology);
  }

  shardOf(): number {
    return 0;
  }

  async openClients(platform: ClientPlatform, count: number): Promise<ClientGroup> {
    const { proxy } = this.topology;
    if (proxy !== null) return proxyClients(this.topology.forClients(platform), proxy, this, count);
    const discovery = new MasterDiscovery(this.topology.forClients(platform), {
      sentinels: this.topology.sentinelAddresses,
      name: this.topology.masterName,
      ...discoveryLogins(this.topology.logins),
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

  waitReady(limitMs: number): Promise<void> {
    return this.topology.waitReady(limitMs);
  }
}

class ClusterSubject implements Subject {
  private readonly slotRanges: readonly (readonly [first: number, last: number])[];

  constructor(
    readonly topology: ClusterTopology,
    readonly control: TopologyControl,
  ) {
    this.slotRanges = slotRanges(topology.firstMasters.length);
  }

  get masters(): readonly Member[] {
    return this.topology.firstMasters;
  }

  variables(): Variables {
    return clusterVariables(this.topology);
  }

  shardOf(key: string): number {
    const slot = keySlot(key);
    return this.slotRanges.findIndex(([, last]) => slot <= last);
  }

  async openClients(platform: ClientPlatform, count: number): Promise<ClientGroup> {
    const nodes = this.topology.nodes.map(({ announced }) => announced);
    const machine = this.topology.forClients(platform);
    const { proxy } = this.topology;
    if (proxy !== null) return proxyClients(machine, proxy, this, count);
    const clients = Array.from(
      { length: count },
      () => new ClusterClient(machine, nodes, this.topology.serverCredentials),
    );
    await Promise.all(clients.map((client) => client.open()));
    return { clients, close: () => clients.forEach((client) => client.close()) };
  }

  waitReady(limitMs: number): Promise<void> {
    return this.topology.waitReady(limitMs);
  }
}

function proxyClients(
  machine: ClientPlatform,
  proxy: TopologyProxy,
  subject: Subject,
  count: number,
): ClientGroup {
  const { topology, masters } = subject;
  const clients = Array.from(
    { length: count },
    () => new ProxyClient(machine, proxy, serverName(masters[0]!), topology.serverCredentials),
  );
  return { clients, close: () => clients.forEach((client) => client.close()) };
}

/** The member's address, as clients name it in outcomes. */
export function serverName(member: Member): string {
  return formatAddress(member.announced);
}
