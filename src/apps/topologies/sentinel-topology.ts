/**
 * A master, its replicas and their sentinels, as processes on 127.0.0.1. `vedette up sentinel` and integration
 * tests use it. Each member can be of another engine.
 */
import type { HostAndPort } from '../../client/address.js';
import { fieldsOf } from '../../client/reply.js';
import { maxOf } from '../../base/platform/arrays.js';
import type { Platform } from '../../base/platform/platform.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import {
  linesWith,
  resumedConfiguration,
  sentinelConfiguration,
  serverConfiguration,
} from './configuration.js';
import {
  ACKNOWLEDGEMENTS,
  acknowledgementsFor,
  durableDirectives,
  durableGroupProblem,
} from './durability.js';
import { LabError } from './errors.js';
import { guardSetting } from './data-loss-guard-setting.js';
import { valueOf } from './saved-configuration.js';
import type { SavedMember, SavedSentinelTopology } from './saved-topology.js';
import { Member } from './member.js';
import type { Engine } from './programs.js';
import { sentinelProblem, replicationProblem } from './readiness.js';
import {
  HOST,
  linesOf,
  repeatEngine,
  requireFreePorts,
  startTopology,
  Topology,
  waitForFreePorts,
  type Directives,
  type FindPorts,
  type TopologySettings,
} from './topology.js';
import { startTopologyProxy, type TopologyProxy } from './topology-proxy.js';
import { defaultLimitMs, waitUntil } from './wait.js';

export interface SentinelTopologySettings extends TopologySettings {
  /** The engine of each server, the master's first. Default: a master and two replicas of Vedette. */
  readonly servers?: readonly Engine[];
  /** The engine of each sentinel. Default: three of Vedette. */
  readonly sentinels?: readonly Engine[];
  /** The master's port. The other servers have the next ports. Default: free ports. */
  readonly firstPort?: number;
  /** The port of the first sentinel. The others have the next ports. Default: 20000 above `firstPort`, or else free ports. */
  readonly firstSentinelPort?: number;
  /** Starts a proxy in front of the master, at this port; 0 is any free port. Default: no proxy. */
  readonly proxyPort?: number;
  readonly masterName?: string;
  /** The majority of the sentinels when absent. */
  readonly quorum?: number;
  readonly downAfterMs?: number;
  readonly failoverTimeoutMs?: number;
  readonly parallelSyncs?: number;
  /** Further lines for every sentinel's configuration, or for each by its number. */
  readonly sentinelDirectives?: Directives;
  /**
   * The state that an earlier run left in `directory`. The topology continues with its ports, roles, data and
   * configuration. There must be as many engines as members. Of the other options only `downAfterMs`, `isDurable`, `isFast`, `hasGuards`, `proxyPort` and `hasTls` apply then.
   */
  readonly kept?: SavedSentinelTopology;
}

export const SENTINEL_PORT_DISTANCE = 20_000;
export const DEFAULT_FAILOVER_TIMEOUT_MS = 10_000;
const DEFAULTS = { downAfterMs: 1000, parallelSyncs: 1 };

/** Starts a topology and resolves when servers replicate and sentinels know all servers and each other. */
export async function startSentinelTopology(
  platform: Platform,
  options: SentinelTopologySettings = {},
): Promise<SentinelTopology> {
  return startTopology(
    platform,
    options,
    options.firstPort === undefined && options.kept === undefined,
    (findPorts) => choosePorts(platform, options, findPorts),
    (ports) => new SentinelTopology(platform, options, ports),
  );
}

interface Ports {
  readonly master: number;
  readonly servers: readonly number[];
  readonly sentinels: readonly number[];
}

export class SentinelTopology extends Topology {
  readonly masterName: string;
  /** The first server is the master at the start, unless the topology continues an earlier run. */
  readonly servers: readonly Member[];
  readonly sentinels: readonly Member[];
  readonly firstMaster: Member;
  /** Null without `proxyPort`. The proxy keeps running when the members are restarted. */
  proxy: TopologyProxy | null = null;
  /**
   * The configuration epoch after a fresh start. It is greater than all earlier ones, because clients ignore an
   * older configuration.
   */
  private firstEpoch = 0;

  /** @internal use {@link startSentinelTopology} */
  constructor(
    platform: Platform,
    private readonly options: SentinelTopologySettings,
    ports: Ports,
  ) {
    super(platform, options);
    this.masterName = options.kept?.masterName ?? options.masterName ?? 'mymaster';
    this.servers = ports.servers.map((port, index) => this.makeServer(index, port, ports));
    this.sentinels = ports.sentinels.map((port, index) => this.makeSentinel(index, port, ports));
    this.firstMaster = this.servers.find(({ address }) => address.port === ports.master)!;
  }

  get members(): readonly Member[] {
    return [...this.servers, ...this.sentinels];
  }

  get sentinelAddresses(): readonly HostAndPort[] {
    return this.sentinels.map((sentinel) => sentinel.announced);
  }

  override async start(): Promise<void> {
    await super.start();
    const { proxyPort } = this.options;
    const servers = { sentinels: this.sentinelAddresses, name: this.masterName };
    if (proxyPort !== undefined)
      this.proxy = await startTopologyProxy(this.platform, this, servers, proxyPort);
  }

  override async close(): Promise<void> {
    await this.proxy?.close();
    await super.close();
  }

  override async restartFresh(): Promise<void> {
    // The files also have the epochs of sentinels that are down.
    const epochs = this.sentinels.map((sentinel) => Number(sentinel.saved('sentinel current-epoch') ?? 0));
    this.firstEpoch = maxOf(epochs, this.firstEpoch) + 1;
    await super.restartFresh();
  }

  /** The configuration epoch of a sentinel; 0 if the sentinel is not running. */
  async epochOf(sentinel: Member): Promise<number> {
    if (sentinel.state !== 'running') return 0;
    const fields = fieldsOf(await sentinel.call('SENTINEL', 'MASTER', this.masterName));
    return Number(fields?.get('config-epoch') ?? 0);
  }

  protected override linesToKeep(member: Member): readonly string[] {
    if (member.role !== 'sentinel') return [];
    const { firstEpoch: epoch, masterName } = this;
    return [`sentinel config-epoch ${masterName} ${epoch}`, `sentinel current-epoch ${epoch}`];
  }

  protected override openRelays(): Promise<void> {
    return this.relay(this.members);
  }

  protected override async bringUp(remainingMs: () => number): Promise<void> {
    // The order avoids retries: replicas start after their master replies, and sentinels start after the replicas
    // are in sync.
    const master = this.firstMaster;
    const replicas = this.servers.filter((server) => server !== master);
    await master.start(remainingMs());
    await Promise.all(replicas.map((replica) => replica.start(remainingMs())));
    await waitUntil(this.platform, remainingMs(), () => this.syncProblem());
    await Promise.all(this.sentinels.map((sentinel) => sentinel.start(remainingMs())));
    await this.waitReady(remainingMs());
  }

  /** In a durable group that was stopped, the server with the longest history is elected, which need not be the initial master. */
  private async syncProblem(): Promise<string | null> {
    const problems = await Promise.all(
      this.servers.map((master) =>
        replicationProblem(
          master,
          this.servers.filter((server) => server !== master),
        ),
      ),
    );
    return problems.includes(null) ? null : problems[this.servers.indexOf(this.firstMaster)];
  }

  /** Resolves when every sentinel sees all servers up and in their roles, and all other sentinels. */
  async waitReady(limitMs = defaultLimitMs(this.platform)): Promise<void> {
    await waitUntil(this.platform, limitMs, async () => {
      const expected = {
        masterName: this.masterName,
        replicas: this.servers.length - 1,
        sentinels: this.sentinels.length,
      };
      const problems = await Promise.all([
        ...this.sentinels.map((sentinel) => sentinelProblem(sentinel, expected)),
        durableGroupProblem(this.servers),
      ]);
      return problems.find((problem) => problem !== null) ?? null;
    });
  }

  /** The server that the first running sentinel names as the master. */
  async master(): Promise<Member> {
    for (const sentinel of this.sentinels) {
      if (sentinel.state !== 'running') continue;
      // Clients use this command as well. SENTINEL MASTER reports the old address until all replicas have been
      // moved.
      const reply = await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', this.masterName);
      const port = Array.isArray(reply) ? String(reply[1]) : '';
      const server = this.servers.find(({ address }) => String(address.port) === port);
      if (server !== undefined) return server;
    }
    throw new LabError('NOT_READY', 'No sentinel names one of the servers as the master');
  }

  private makeServer(index: number, port: number, ports: Ports): Member {
    const { password, serverDirectives, kept, isDurable } = this.options;
    const location = this.locationOf(`server-${index + 1}`, port);
    const count = ports.servers.length;
    const master = port === ports.master ? null : { host: this.host, port: ports.master };
    const network = this.networkDirectives(
      location.name,
      ['replica-announce-ip'],
      kept?.servers[index]!.lines,
    );
    const engine = enginesOf(this.options.servers)[index]!;
    const guards = this.guardsOf(engine, kept?.servers[index]);
    const configuration =
      kept === undefined
        ? serverConfiguration({
            ...location,
            master,
            password,
            directives: [
              ...linesWith(network),
              ...linesWith(guards),
              ...durableDirectives(isDurable, count),
              ...linesOf(serverDirectives, index),
            ],
          })
        : resumedConfiguration(kept.servers[index]!.lines, location.directory, {
            ...location.listening,
            ...network,
            ...guards,
            appendonly: 'yes',
            slaveof: null,
            replicaof: master === null ? null : `${master.host} ${master.port}`,
            ...(isDurable === true ? { [ACKNOWLEDGEMENTS]: String(acknowledgementsFor(count)) } : {}),
          });
    return new Member(this.platform, {
      ...location,
      engine,
      configuration,
    });
  }

  private makeSentinel(index: number, port: number, ports: Ports): Member {
    const { options } = this;
    const { kept, downAfterMs } = options;
    const location = this.locationOf(`sentinel-${index + 1}`, port, 'sentinel');
    const network = this.networkDirectives(
      location.name,
      ['sentinel announce-ip'],
      kept?.sentinels[index]!.lines,
    );
    const downAfter = `sentinel down-after-milliseconds ${this.masterName}`;
    const engine = enginesOf(options.sentinels)[index]!;
    const isFast = options.isFast === true && engine === 'vedette';
    const fast = isFast ? { [`sentinel down-when-refused ${this.masterName}`]: 'yes' } : {};
    const guards = this.guardsOf(engine, kept?.sentinels[index]);
    const configuration =
      kept === undefined
        ? sentinelConfiguration({
            ...location,
            masterName: this.masterName,
            master: { host: this.host, port: ports.master },
            quorum: options.quorum ?? majorityOf(ports.sentinels.length),
            downAfterMs: downAfterMs ?? DEFAULTS.downAfterMs,
            failoverTimeoutMs: options.failoverTimeoutMs ?? DEFAULT_FAILOVER_TIMEOUT_MS,
            parallelSyncs: options.parallelSyncs ?? DEFAULTS.parallelSyncs,
            password: options.password,
            directives: [
              ...linesWith(network),
              ...linesWith(fast),
              ...linesWith(guards),
              ...linesOf(options.sentinelDirectives, index),
            ],
          })
        : resumedConfiguration(kept.sentinels[index]!.lines, location.directory, {
            ...location.listening,
            ...network,
            ...(downAfterMs === undefined ? {} : { [downAfter]: String(downAfterMs) }),
            ...fast,
            ...guards,
            ...this.masterChange(kept.sentinels[index]!, ports.master),
          });
    return new Member(this.platform, { ...location, engine, configuration });
  }

  private guardsOf(engine: Engine, member: SavedMember | undefined): Record<string, string | null> {
    const { options } = this;
    const serverLines = options.kept?.master.lines ?? linesOf(options.serverDirectives, 0);
    return guardSetting(options, engine, serverLines, member?.lines);
  }

  /** Lines for a sentinel that missed the last failover. It learns the replicas from the master. */
  private masterChange({ lines }: SavedMember, masterPort: number): Readonly<Record<string, string | null>> {
    const monitor = `sentinel monitor ${this.masterName}`;
    const [, port, quorum] = valueOf(lines, monitor)?.split(/\s+/) ?? [];
    if (port === String(masterPort)) return {};
    return {
      [monitor]: `${HOST} ${masterPort} ${quorum}`,
      [`sentinel known-replica ${this.masterName}`]: null,
      [`sentinel known-slave ${this.masterName}`]: null,
    };
  }
}

/** @throws LabError PORT_IN_USE with all ports that are in use, before anything is started */
async function choosePorts(
  platform: Platform,
  options: SentinelTopologySettings,
  findPorts: FindPorts,
): Promise<Ports> {
  const { firstPort, kept } = options;
  if (kept !== undefined) {
    const servers = kept.servers.map(({ port }) => port);
    const sentinels = kept.sentinels.map(({ port }) => port);
    await waitForFreePorts(platform, [...servers, ...sentinels]);
    return { master: kept.master.port, servers, sentinels };
  }
  const servers = enginesOf(options.servers);
  const sentinels = enginesOf(options.sentinels);
  if (firstPort === undefined) {
    const { firstSentinelPort } = options;
    const given =
      firstSentinelPort === undefined ? [] : sentinels.map((_, index) => firstSentinelPort + index);
    await requireFreePorts(platform, given);
    const found = await findPorts(servers.length + sentinels.length - given.length, 0);
    return {
      master: found[0]!,
      servers: found.slice(0, servers.length),
      sentinels: [...given, ...found.slice(servers.length)],
    };
  }
  const ports = portsOfSentinelTopology(
    firstPort,
    servers.length,
    sentinels.length,
    options.firstSentinelPort,
  );
  await requireFreePorts(platform, [...ports.servers, ...ports.sentinels]);
  return ports;
}

/** The ports of all members, derived from those of the master and of the first sentinel. */
export function portsOfSentinelTopology(
  master: number,
  serverCount: number,
  sentinelCount: number,
  firstSentinel = master + SENTINEL_PORT_DISTANCE,
): Ports {
  return {
    master,
    servers: Array.from({ length: serverCount }, (_, index) => master + index),
    sentinels: Array.from({ length: sentinelCount }, (_, index) => firstSentinel + index),
  };
}

function enginesOf(engines: readonly Engine[] | undefined): readonly Engine[] {
  return engines ?? repeatEngine('vedette', 3);
}
