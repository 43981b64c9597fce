/** Starts the topology of a trial, and gives it one interface for Sentinel, Cluster and `vedette serve`. */
import { formatAddress, type HostAndPort } from '../../../../client/address.js';
import { LocalFailoverObserver } from '../../../../operations/monitoring/live/local-failover-observer.js';
import { keySlot } from '../../../../base/resp/key-slot.js';
import type { Platform } from '../../../../base/platform/platform.js';
import { slotRanges } from '../../../topologies/cluster/cluster-formation.js';
import { startClusterTopology } from '../../../topologies/cluster/cluster-topology.js';
import { LinkFaults } from '../../../topologies/control/link-faults.js';
import { NodeRoles } from '../../../topologies/control/node-roles.js';
import type { Roles } from '../../../topologies/control/roles.js';
import { SentinelRoles } from '../../../topologies/control/sentinel-roles.js';
import { Timeline } from '../../../topologies/control/timeline.js';
import { TopologyControl } from '../../../topologies/control/topology-control.js';
import { connectingFrom, type FaultNetwork } from '../../../topologies/fault-network.js';
import { lastValue } from '../../../topologies/imported/imported-logins.js';
import type { ImportedConfiguration } from '../../../topologies/imported/imported-configuration.js';
import {
  importedSentinelSettings,
  importedServerSettings,
  sentinelCountFor,
} from '../../../topologies/imported/topology-settings.js';
import type { Member } from '../../../topologies/member.js';
import { startSentinelTopology } from '../../../topologies/sentinel-topology.js';
import { repeatEngine, type Topology, type TopologySettings } from '../../../topologies/topology.js';
import {
  clusterVariables,
  commonVariables,
  sentinelVariables,
  serveVariables,
  urlOf,
  type Variables,
} from '../../exec-environment-variables.js';
import { waitUntil } from '../../../topologies/wait.js';
import { withoutInherited } from '../../../topologies/inherited-variables.js';
import { memberConfiguration } from '../../../topologies/serve/member-configuration.js';
import { startServeMembers } from '../../../topologies/serve/start-serve-group.js';
import { timeoutMsOf, topologyOf, type Column, type CompareSettings, type RunSettings } from '../settings.js';
import { configurationOf, electionDelayLines, hasGuards } from './configuration.js';
import { HARNESS_SIDE } from './faults.js';

/** The components that differ between the kinds of topologies. */
interface StartedComponents {
  readonly topology: Topology;
  readonly roles: Roles;
  readonly observer: LocalFailoverObserver;
  /** The master of each shard at the start. */
  readonly masters: readonly Member[];
  readonly proxy: HostAndPort | null;
  /** Null in a cluster. */
  readonly sentinels: { readonly addresses: readonly HostAndPort[]; readonly masterName: string } | null;
  /** The addresses of the members, for the user's commands. */
  readonly addresses: Variables;
  /** Resolves when all members run, agree and are in sync. @throws LabError NOT_READY */
  waitReady(limitMs: number): Promise<void>;
}

export interface TrialTopology extends StartedComponents {
  readonly control: TopologyControl;
  shardOf(key: string): number;
  /** The environment variables for a command of the user. */
  variables(master: Member): Variables;
}

type Settings = Partial<RunSettings> &
  Pick<CompareSettings, 'downAfterMs' | 'overridesTimeouts' | 'masterName'>;
type Site = Pick<TopologySettings, 'directory'> & { readonly network?: FaultNetwork };

const SERVERS = 3;

export async function startTrialTopology(
  platform: Platform,
  column: Column,
  settings: Settings,
  site: Site = {},
): Promise<TrialTopology> {
  const { network } = site;
  const machine = { ...platform, network: networkOf(platform, network, HARNESS_SIDE) };
  const imported = configurationOf(column, settings);
  const start = column.variant === 'served' ? startServeGroup : startConfigured;
  const started = await start(machine, column, settings, site, imported);
  const { topology, roles, masters, proxy } = started;
  const ranges = slotRanges(masters.length);
  return {
    ...started,
    control: new TopologyControl(platform, {
      topology,
      roles,
      timeline: new Timeline(() => platform.clock.nowMs()),
      links: network === undefined ? 'This trial has no relays' : new LinkFaults(network),
    }),
    shardOf: (key) => {
      const slot = keySlot(key);
      return ranges.findIndex(([, last]) => slot <= last);
    },
    variables: ({ announced }) => ({
      ...withoutInherited(platform.processes.environment),
      ...(column.variant === 'proxied' ? commonVariables(topology) : started.addresses),
      ...(column.mode === 'sentinel' && proxy === null
        ? {
            VEDETTE_MASTER: formatAddress(announced),
            VEDETTE_MASTER_HOST: announced.host,
            VEDETTE_MASTER_PORT: String(announced.port),
          }
        : {}),
      ...(proxy === null ? {} : { VEDETTE_PROXY: formatAddress(proxy) }),
      // The guarded variant reports its plain mode, because guards do not change how a program connects.
      VEDETTE_TOPOLOGY: column.variant === 'guarded' ? column.mode : topologyOf(column),
      REDIS_URL: urlOf(formatAddress(proxy ?? announced), topology.password, topology.tls !== null),
    }),
  };
}

/** The network as a process on that side of a partition sees it. */
export function networkOf(
  platform: Platform,
  network: FaultNetwork | undefined,
  side: string,
): Platform['network'] {
  return network === undefined
    ? platform.network
    : connectingFrom(platform.network, network.hostOfClients(side));
}

async function startConfigured(
  platform: Platform,
  column: Column,
  settings: Settings,
  site: Site,
  imported: ImportedConfiguration | null,
): Promise<StartedComponents> {
  const { mode, engine, durability, variant } = column;
  const engines = repeatEngine(engine.engine, SERVERS);
  const timeoutMs = timeoutMsOf(settings, mode);
  // At Ctrl-C this process first reports the results and then stops the members itself.
  const common = {
    ownSessions: true,
    isDurable: durability === 'durable',
    isFast: variant === 'early' || variant === 'proxied',
    hasTls: settings.tls,
    hasGuards: hasGuards(column, settings),
    ...importedServerSettings(imported, electionDelayLines(column)),
    ...(variant === 'proxied' ? { proxyPort: 0 } : {}),
    ...site,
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
    return {
      topology,
      roles: new SentinelRoles(topology),
      observer: new LocalFailoverObserver(platform, topology),
      masters: [topology.firstMaster],
      proxy: topology.proxy?.address ?? null,
      sentinels: { addresses: topology.sentinelAddresses, masterName: topology.masterName },
      addresses: sentinelVariables(topology),
      waitReady: (limitMs) => topology.waitReady(limitMs),
    };
  }
  // A master that needs a replica for its writes needs one after a failover too. Both modes are compared with the same number of servers.
  const needsReplica = ['min-replicas-to-write', 'min-replicas-to-acknowledge'].some(
    (name) => Number(lastValue(imported?.serverLines ?? [], name)) > 0,
  );
  const replicas = durability === null && !needsReplica ? engines : [...engines, ...engines];
  const topology = await startClusterTopology(platform, {
    ...common,
    masters: engines,
    replicas,
    nodeTimeoutMs: timeoutMs,
  });
  return {
    topology,
    roles: new NodeRoles(topology),
    observer: new LocalFailoverObserver(platform, topology),
    masters: topology.firstMasters,
    proxy: topology.proxy?.address ?? null,
    sentinels: null,
    addresses: clusterVariables(topology),
    waitReady: (limitMs) => topology.waitReady(limitMs),
  };
}

async function startServeGroup(
  platform: Platform,
  _column: Column,
  { overridesTimeouts, downAfterMs }: Settings,
  site: Site,
  imported: ImportedConfiguration | null,
): Promise<StartedComponents> {
  const { topology, roles, firstMaster } = await startServeMembers(platform, {
    ...memberConfiguration(imported),
    ...site,
    port: 0,
    ...(overridesTimeouts ? { downAfterMs } : {}),
  });
  return {
    topology,
    roles,
    observer: new LocalFailoverObserver(platform, topology.observed),
    masters: [firstMaster],
    proxy: topology.proxyAddress,
    sentinels: { addresses: topology.sentinelAddresses, masterName: topology.masterName },
    addresses: serveVariables(topology),
    waitReady: (limitMs) => waitUntil(platform, limitMs, () => roles.convergenceProblem()),
  };
}

/** The member's address, as clients name it in outcomes. */
export function serverName(member: Member): string {
  return formatAddress(member.announced);
}
