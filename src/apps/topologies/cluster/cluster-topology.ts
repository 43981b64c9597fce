/**
 * A cluster of masters and replicas, as processes on 127.0.0.1. `vedette up cluster` and integration tests use it.
 * Each node can be of another engine.
 */
import type { Platform } from '../../../base/platform/platform.js';
import { formCluster } from './cluster-formation.js';
import { clusterProblem, memberOf, viewOf } from './cluster-readiness.js';
import { coversSlot } from './cluster-view.js';
import { linesWith, resumedConfiguration, serverConfiguration } from '../configuration.js';
import { ACKNOWLEDGEMENTS, acknowledgementsFor, durableDirectives } from '../durability.js';
import { guardSetting } from '../data-loss-guard-setting.js';
import type { SavedCluster } from '../saved-topology.js';
import { Member } from '../member.js';
import type { Engine } from '../programs.js';
import { isAtLeast, productOf } from '../stock-executables.js';
import {
  linesOf,
  repeatEngine,
  requireFreePorts,
  startTopology,
  Topology,
  waitForFreePorts,
  type FindPorts,
  type TopologySettings,
} from '../topology.js';
import { startTopologyProxy, type TopologyProxy } from '../topology-proxy.js';
import { defaultLimitMs, waitUntil } from '../wait.js';

export interface ClusterTopologySettings extends TopologySettings {
  /** The engine of each master. Default: three of Vedette. */
  readonly masters?: readonly Engine[];
  /** The engine of each replica. The replicas follow the masters in turn. Default: one of Vedette for each master. */
  readonly replicas?: readonly Engine[];
  /** The first node's port. The other nodes have the next ones. Default: free ports. */
  readonly firstPort?: number;
  /** `cluster-node-timeout`. Default: 1000. */
  readonly nodeTimeoutMs?: number;
  /** Starts a proxy in front of the cluster, at this port; 0 is any free port. Default: no proxy. */
  readonly proxyPort?: number;
  /**
   * The state that an earlier run left in `directory`. The cluster continues with its ports, roles, data and
   * configuration. There must be as many engines as nodes. Of the other options only `nodeTimeoutMs`, `isDurable`, `isFast`, `hasGuards`, `proxyPort` and `hasTls` apply then.
   */
  readonly kept?: SavedCluster;
}

export const BUS_PORT_DISTANCE = 10_000;
const NODE_TIMEOUT_MS = 1000;
const NODE_TIMEOUT = 'cluster-node-timeout';
const FAST_SETTINGS = { 'cluster-down-when-refused': 'yes' };
const BUS_PROTECTION = 'cluster-bus-port-protected-mode';
const REDIS_NODE_TIMEOUT_MS = 15_000;
/**
 * The node timeout while a cluster with TLS forms. All nodes then connect concurrently, and handshakes that exceed the timeout would be
 * restarted endlessly.
 */
const FORMING_TIMEOUT_MS = 15_000;

/** Starts a cluster and resolves when all nodes agree, every slot is served, and all replicas are in sync. */
export async function startClusterTopology(
  platform: Platform,
  options: ClusterTopologySettings = {},
): Promise<ClusterTopology> {
  const protectingBus = await enginesProtectingBus(platform, enginesOf(options));
  return startTopology(
    platform,
    options,
    options.firstPort === undefined && options.kept === undefined,
    (findPorts) => choosePorts(platform, options, findPorts),
    (ports) => new ClusterTopology(platform, options, ports, protectingBus),
  );
}

/**
 * Redis 8.12, whose release candidates call themselves 8.11, refuses a cluster bus without TLS unless its protection is switched
 * off. Older servers refuse that line.
 */
async function enginesProtectingBus(platform: Platform, engines: readonly Engine[]): Promise<Engine[]> {
  const stock = [...new Set(engines)].filter((engine) => engine !== 'vedette');
  const products = await Promise.all(stock.map((engine) => productOf(platform, engine)));
  return stock.filter((_, index) => isAtLeast(products[index], 'Redis', 8, 11));
}

export class ClusterTopology extends Topology {
  readonly nodeTimeoutMs: number;
  /** The initial masters come first, unless the cluster continues an earlier run. */
  readonly nodes: readonly Member[];
  /** Null without `proxyPort`. The proxy keeps running when the nodes are restarted. */
  proxy: TopologyProxy | null = null;
  private mastersAtStart: readonly Member[];

  /** @internal use {@link startClusterTopology} */
  constructor(
    platform: Platform,
    private readonly options: ClusterTopologySettings,
    ports: readonly number[],
    private readonly protectingBus: readonly Engine[],
  ) {
    super(platform, options);
    this.nodeTimeoutMs = options.nodeTimeoutMs ?? NODE_TIMEOUT_MS;
    const engines = enginesOf(options);
    this.nodes = ports.map((port, index) => this.makeNode(index, port, engines[index]!));
    this.mastersAtStart = this.nodes.slice(0, mastersOf(options).length);
  }

  get members(): readonly Member[] {
    return this.nodes;
  }

  get firstMasters(): readonly Member[] {
    return this.mastersAtStart;
  }

  get firstReplicas(): readonly Member[] {
    return this.nodes.filter((node) => !this.mastersAtStart.includes(node));
  }

  override async start(): Promise<void> {
    await super.start();
    const { proxyPort } = this.options;
    const cluster = this.nodes.map(({ announced }) => announced);
    if (proxyPort !== undefined)
      this.proxy = await startTopologyProxy(this.platform, this, { cluster }, proxyPort);
  }

  override async restartFresh(): Promise<void> {
    await super.restartFresh();
    this.proxy?.forgetCluster();
  }

  override async close(): Promise<void> {
    await this.proxy?.close();
    await super.close();
  }

  /** Resolves when all nodes are up and agree, every slot is served, and all replicas are in sync. */
  async waitReady(limitMs = defaultLimitMs(this.platform)): Promise<void> {
    // In an earlier run an operator may have changed the number of masters.
    const masters = this.options.kept === undefined ? this.mastersAtStart.length : null;
    await waitUntil(this.platform, limitMs, () => clusterProblem(this.nodes, masters));
  }

  /** The running node that claims a slot; the one with the greater epoch if two do. Null if no node does. */
  async ownerOf(slot: number): Promise<Member | null> {
    let owner: { readonly node: Member; readonly configEpoch: number } | null = null;
    for (const node of this.nodes.filter(({ state }) => state === 'running')) {
      const itself = (await viewOf(node)).find(({ flags }) => flags.has('myself'));
      if (itself === undefined || itself.masterId !== null || !coversSlot(itself, slot)) continue;
      if (owner === null || itself.configEpoch > owner.configEpoch) {
        owner = { node, configEpoch: itself.configEpoch };
      }
    }
    return owner?.node ?? null;
  }

  /** The replicas of a master, as it sees them, or else as another running node does. */
  async replicasOf(master: Member): Promise<Member[]> {
    const queried = [master, ...this.nodes].find(({ state }) => state === 'running');
    const view = queried === undefined ? [] : await viewOf(queried);
    const id = view.find(({ address }) => address?.port === master.address.port)?.id;
    return view
      .filter(({ masterId }) => masterId !== null && masterId === id)
      .flatMap((replica) => memberOf(this.nodes, replica) ?? []);
  }

  protected override get ports(): readonly number[] {
    return withBuses(super.ports);
  }

  protected override async openRelays(): Promise<void> {
    await this.relay(this.nodes, ({ address }) => withBuses([address.port]));
  }

  protected override async bringUp(remainingMs: () => number): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start(remainingMs())));
    if (this.tls !== null) await this.setNodeTimeout(FORMING_TIMEOUT_MS);
    if (this.options.kept === undefined) {
      const plan = { masters: this.firstMasters, replicas: this.firstReplicas };
      await formCluster(this.platform, plan, remainingMs);
    }
    await this.waitReady(remainingMs());
    if (this.tls !== null) await this.setNodeTimeout(0);
    if (this.options.kept !== undefined) this.mastersAtStart = await this.currentMasters();
  }

  /** Sets each node's timeout to its configured value, or to `minMs` if that is greater. */
  private async setNodeTimeout(minMs: number): Promise<void> {
    await Promise.all(
      this.nodes.map((node) => {
        const timeoutMs = Math.max(minMs, Number(node.configured(NODE_TIMEOUT) ?? REDIS_NODE_TIMEOUT_MS));
        return node.call('CONFIG', 'SET', NODE_TIMEOUT, String(timeoutMs));
      }),
    );
  }

  private async currentMasters(): Promise<Member[]> {
    const view = await viewOf(this.nodes[0]!);
    const masters = view.filter(({ masterId }) => masterId === null);
    return this.nodes.filter((node) => masters.some((master) => memberOf([node], master) !== undefined));
  }

  private makeNode(index: number, port: number, engine: Engine): Member {
    const { password, serverDirectives, kept, nodeTimeoutMs, isDurable, isFast } = this.options;
    const fast = isFast === true && engine === 'vedette' ? FAST_SETTINGS : {};
    const location = this.locationOf(`node-${index + 1}`, port);
    const network = this.networkDirectives(
      location.name,
      ['cluster-announce-ip', 'replica-announce-ip'],
      kept?.nodes[index]!.lines,
    );
    const groupSize = smallestGroupOf(this.options);
    const extraLines = kept?.nodes[index]!.lines ?? linesOf(serverDirectives, index);
    const guards = guardSetting(this.options, engine, extraLines);
    const bus = { [BUS_PROTECTION]: this.tls === null && this.protectingBus.includes(engine) ? 'no' : null };
    const configuration =
      kept === undefined
        ? serverConfiguration({
            ...location,
            master: null,
            password,
            directives: [
              'cluster-enabled yes',
              `cluster-node-timeout ${this.nodeTimeoutMs}`,
              ...linesWith(network),
              ...durableDirectives(isDurable, groupSize),
              ...linesWith(fast),
              ...linesWith(guards),
              ...linesWith(bus),
              ...extraLines,
            ],
          })
        : resumedConfiguration(kept.nodes[index]!.lines, location.directory, {
            ...location.listening,
            ...network,
            appendonly: 'yes',
            ...fast,
            ...guards,
            ...bus,
            ...(nodeTimeoutMs === undefined ? {} : { 'cluster-node-timeout': String(nodeTimeoutMs) }),
            ...(isDurable === true ? { [ACKNOWLEDGEMENTS]: String(acknowledgementsFor(groupSize)) } : {}),
          });
    return new Member(this.platform, {
      ...location,
      engine,
      configuration,
    });
  }
}

/** @throws LabError PORT_IN_USE with all ports that are in use, before anything is started */
async function choosePorts(
  platform: Platform,
  options: ClusterTopologySettings,
  findPorts: FindPorts,
): Promise<readonly number[]> {
  const { firstPort, kept } = options;
  if (kept !== undefined) {
    const ports = kept.nodes.map(({ port }) => port);
    await waitForFreePorts(platform, withBuses(ports));
    return ports;
  }
  const engines = enginesOf(options);
  if (firstPort === undefined) return findPorts(engines.length, BUS_PORT_DISTANCE);
  const ports = engines.map((_, index) => firstPort + index);
  await requireFreePorts(platform, withBuses(ports));
  return ports;
}

export function withBuses(ports: readonly number[]): number[] {
  return [...ports, ...ports.map((port) => port + BUS_PORT_DISTANCE)];
}

function mastersOf({ masters }: ClusterTopologySettings): readonly Engine[] {
  return masters ?? repeatEngine('vedette', 3);
}

/** The number of servers in the smallest group of a master and its replicas. */
function smallestGroupOf(options: ClusterTopologySettings): number {
  const masters = mastersOf(options).length;
  return Math.floor(enginesOf(options).length / masters);
}

function enginesOf(options: ClusterTopologySettings): readonly Engine[] {
  const masters = mastersOf(options);
  return [...masters, ...(options.replicas ?? repeatEngine('vedette', masters.length))];
}
