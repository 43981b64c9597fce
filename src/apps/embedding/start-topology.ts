/**
 * Starts servers, sentinel topologies and clusters for programs that import this package, mainly for tests.
 *
 * They run in this process, on free ports of 127.0.0.1 and without files on disk. They install no signal handler,
 * do not change the process title and write no log output. With `processes: true` they are separate processes, as the
 * members of a `vedette serve` group always are.
 */
import { readOptions } from '../../client/option-validation.js';
import { hasFakeTicks } from '../../base/platform/node/fake-timer-detection.js';
import { TestClock } from '../../base/platform/node/test-clock.js';
import { startClusterTopology } from '../topologies/cluster/cluster-topology.js';
import { LabError } from '../topologies/errors.js';
import { executablePath } from '../topologies/programs.js';
import { startServeMembers } from '../topologies/serve/start-serve-group.js';
import { repeatEngine, startTopology } from '../topologies/topology.js';
import { startSentinelTopology as startSentinelMembers } from '../topologies/sentinel-topology.js';
import { createNodePlatform } from '../../base/platform/node/index.js';
import { whyNoServers } from '../../base/platform/node/runtime-support-check.js';
import type { Platform } from '../../base/platform/platform.js';
import { TopologyEnvironment } from './topology-environment.js';
import {
  CLUSTER_OPTIONS,
  SENTINEL_TOPOLOGY_OPTIONS,
  SERVE_GROUP_OPTIONS,
  SERVER_OPTIONS,
  type ClusterOptions,
  type CommonOptions,
  type SentinelTopologyOptions,
  type ServeGroupOptions,
  type ServerOptions,
} from './options.js';
import type { ProxyAddress } from './proxy-address.js';
import { choosePort, SingleServer } from './single-server.js';
import { StartedCluster } from './started-cluster.js';
import { StartedSentinelTopology } from './started-sentinel-topology.js';
import { StartedServeGroup } from './started-serve-group.js';
import { StartedServer } from './started-server.js';

const DEFAULT_REPLICAS = 2;
const DEFAULT_SENTINELS = 3;
const DEFAULT_MASTERS = 3;
/** The default number of replicas per master in a cluster. A durable master needs a running replica, even after a failover. */
const DEFAULT_CLUSTER_REPLICAS = { plain: 1, durable: 2 };

/**
 * Starts one server.
 * @throws {TypeError} for an unknown option or an invalid value
 * @throws {LabError} PORT_IN_USE, or NOT_STARTED with the server's output
 */
export async function startServer(given: ServerOptions = {}): Promise<StartedServer> {
  return startServerOn(testPlatform(), readOptions('startServer', given, SERVER_OPTIONS));
}

export function startServerOn(platform: Platform, options: ServerOptions = {}): Promise<StartedServer> {
  return inEnvironment(platform, options, async (environment) => {
    const single = {
      ...environment.topologyOptions,
      ...(options.port === undefined ? {} : { port: options.port }),
    };
    const topology = await startTopology(
      environment.platform,
      single,
      options.port === undefined,
      (findPorts) => choosePort(environment.platform, single, findPorts),
      (port) => new SingleServer(environment.platform, single, port),
    );
    return new StartedServer(environment, topology);
  });
}

/**
 * Starts a master, replicas and sentinels. Resolves when all replicas are in sync and each sentinel knows all
 * servers and all other sentinels. With `durable` all replicas count as members of the group as well.
 * @throws {TypeError} for an unknown option or an invalid value
 * @throws {RangeError} for `durable` without replicas, and for `proxy` without sentinels
 * @throws {LabError} NOT_STARTED with a member's output, or NOT_READY with the missing condition
 */
export function startSentinelTopology(
  given: SentinelTopologyOptions & { readonly proxy: true },
): Promise<StartedSentinelTopology & { readonly proxy: ProxyAddress }>;
/** Starts a master, replicas and sentinels, with a proxy only if the option `proxy` is true. */
export function startSentinelTopology(given?: SentinelTopologyOptions): Promise<StartedSentinelTopology>;
export async function startSentinelTopology(
  given: SentinelTopologyOptions = {},
): Promise<StartedSentinelTopology> {
  const options = readOptions('startSentinelTopology', given, SENTINEL_TOPOLOGY_OPTIONS);
  const { replicas = DEFAULT_REPLICAS, sentinels = DEFAULT_SENTINELS, ...others } = options;
  const { masterName, quorum, downAfterMs, failoverTimeoutMs, parallelSyncs, sentinelDirectives } = others;
  if (options.proxy === true && sentinels === 0)
    throw new RangeError('A proxy needs sentinels to find the master');
  return inEnvironment(testPlatform(), options, async (environment) => {
    const topology = await startSentinelMembers(environment.platform, {
      ...environment.topologyOptions,
      servers: repeatEngine('vedette', replicas + 1),
      isDurable: options.durable ?? false,
      isFast: options.fast ?? false,
      sentinels: repeatEngine('vedette', sentinels),
      ...(options.proxy === true ? { proxyPort: 0 } : {}),
      ...(masterName === undefined ? {} : { masterName }),
      ...(quorum === undefined ? {} : { quorum }),
      ...(downAfterMs === undefined ? {} : { downAfterMs }),
      ...(failoverTimeoutMs === undefined ? {} : { failoverTimeoutMs }),
      ...(parallelSyncs === undefined ? {} : { parallelSyncs }),
      ...(sentinelDirectives === undefined ? {} : { sentinelDirectives }),
    });
    if (options.processes === true && sentinels > 0) environment.observe(topology);
    return new StartedSentinelTopology(environment, topology);
  });
}

/**
 * Starts a cluster. Resolves when all nodes agree, every slot is served, and all replicas are in sync. With `durable` all
 * replicas count as members of their groups as well.
 * @throws {TypeError} for an unknown option or an invalid value
 * @throws {RangeError} for `durable` without replicas
 * @throws {LabError} NOT_STARTED with a node's output, or NOT_READY with the missing condition
 */
export function startCluster(
  given: ClusterOptions & { readonly proxy: true },
): Promise<StartedCluster & { readonly proxy: ProxyAddress }>;
/** Starts a cluster, with a proxy only if the option `proxy` is true. */
export function startCluster(given?: ClusterOptions): Promise<StartedCluster>;
export async function startCluster(given: ClusterOptions = {}): Promise<StartedCluster> {
  const options = readOptions('startCluster', given, CLUSTER_OPTIONS);
  const { masters = DEFAULT_MASTERS, nodeTimeoutMs, durable: isDurable = false } = options;
  const { replicas = DEFAULT_CLUSTER_REPLICAS[isDurable ? 'durable' : 'plain'] } = options;
  return inEnvironment(testPlatform(), options, async (environment) => {
    const topology = await startClusterTopology(environment.platform, {
      ...environment.topologyOptions,
      masters: repeatEngine('vedette', masters),
      replicas: repeatEngine('vedette', masters * replicas),
      isDurable,
      isFast: options.fast ?? false,
      ...(nodeTimeoutMs === undefined ? {} : { nodeTimeoutMs }),
      ...(options.proxy === true ? { proxyPort: 0 } : {}),
    });
    if (options.processes === true) environment.observe(topology);
    return new StartedCluster(environment, topology);
  });
}

/**
 * Starts three members of `vedette serve` as separate processes, and a sidecar proxy in this one. Resolves when all members are ready.
 * @throws {TypeError} for an unknown option or an invalid value
 * @throws {LabError} NOT_STARTED with a member's output, or NOT_READY with the missing condition
 */
export async function startServeGroup(given: ServeGroupOptions = {}): Promise<StartedServeGroup> {
  const options = readOptions('startServeGroup', given, SERVE_GROUP_OPTIONS);
  const { shards: shardCount, downAfterMs, directives } = options;
  return inEnvironment(testPlatform(), { ...options, processes: true }, async (environment) => {
    const settings = { ...environment.topologyOptions, port: 0, shardCount, downAfterMs, directives };
    const { topology, roles } = await startServeMembers(environment.platform, settings);
    environment.observe(topology.observed);
    return new StartedServeGroup(environment, topology, roles, topology.proxyAddress);
  });
}

function testPlatform(): Platform {
  return { ...createNodePlatform(), clock: new TestClock() };
}

/** Creates the environment of a topology, and closes it if the start fails. */
async function inEnvironment<Started>(
  platform: Platform,
  options: CommonOptions,
  start: (environment: TopologyEnvironment) => Promise<Started>,
): Promise<Started> {
  const refusal = whyNoStart(platform, options);
  if (refusal !== null) throw new LabError('NOT_SUPPORTED', refusal);
  const environment = new TopologyEnvironment(platform, options);
  try {
    return await start(environment);
  } catch (error) {
    await environment.close();
    throw error;
  }
}

function whyNoStart({ disk }: Platform, { processes = false }: CommonOptions): string | null {
  const refusal = whyNoServers(!processes);
  if (refusal !== null) return refusal;
  if (hasFakeTicks()) return "Node's sockets need the real process.nextTick. Leave it out of the fake timers";
  if (processes && disk.statusSync(executablePath('vedette-server')) === null) {
    return "Separate processes (startServeGroup, or processes: true) need the package's executables, which a bundle does not have. Mark 'vedette' as external";
  }
  return null;
}
