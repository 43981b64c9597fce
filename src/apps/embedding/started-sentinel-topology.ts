/** A master, its replicas and their sentinels, for a test. */
import { fieldsOf, type Reply } from '../../client/reply.js';
import { maxOf } from '../../base/platform/arrays.js';
import { acknowledgingProblem, membershipProblem } from '../topologies/durability.js';
import { LabError } from '../topologies/errors.js';
import type { Member } from '../topologies/member.js';
import { replicationProblem, sentinelProblem } from '../topologies/readiness.js';
import type { SentinelTopology } from '../topologies/sentinel-topology.js';
import {
  ioredisSentinelOptions,
  nodeRedisSentinelOptions,
  type IoredisSentinelOptions,
  type NodeRedisSentinelOptions,
} from './connection-details.js';
import type { TopologyEnvironment } from './topology-environment.js';
import { lagOf, listOf } from './replica-lag.js';
import { ProxyAddress } from './proxy-address.js';
import { StartedTopology } from './started-topology.js';
import type { TopologyMember } from './topology-member.js';

/** The result of {@link startSentinelTopology}. */
export class StartedSentinelTopology extends StartedTopology {
  /** The first server is the initial master. */
  readonly servers: readonly TopologyMember[];
  readonly sentinels: readonly TopologyMember[];
  readonly masterName: string;
  /** The address that always reaches the master; null without the option `proxy`. */
  readonly proxy: ProxyAddress | null;
  /** The last reported master, and the epoch of that configuration. */
  private known: { readonly master: Member; readonly epoch: number };

  /** @internal */
  constructor(
    environment: TopologyEnvironment,
    private readonly inner: SentinelTopology,
  ) {
    super(environment, inner);
    this.masterName = inner.masterName;
    this.proxy = inner.proxy === null ? null : new ProxyAddress(inner.proxy.address, this.access);
    this.servers = inner.servers.map((server) => this.handleOf(server));
    this.sentinels = inner.sentinels.map((sentinel) => this.handleOf(sentinel));
    this.known = { master: inner.servers[0]!, epoch: 0 };
  }

  /**
   * The master that most sentinels name.
   * @throws {LabError} NOT_READY if there is no majority
   */
  async master(): Promise<TopologyMember> {
    const found = await this.namedMaster();
    if (found === null) throw new LabError('NOT_READY', 'Most sentinels do not name one of the servers');
    this.known = found;
    return this.handleOf(found.master);
  }

  /**
   * Waits for a failover and resolves with the new master. A failover has happened when most sentinels name another
   * server than {@link master}, {@link settled}, {@link reset} or this method last reported, and that server is a
   * master. It may also have happened before the call. Replicas may not follow the new master yet; see {@link
   * settled}. In durable mode enough of them do, so that writes are possible.
   * @throws {LabError} NOT_READY after `limitMs` (default: 30000)
   */
  async waitForFailover(limitMs?: number): Promise<TopologyMember> {
    const before = this.known;
    let found: typeof before | null = null;
    await this.wait(limitMs, async () => {
      found = await this.namedMaster();
      if (found === null) return 'most sentinels do not agree about the master';
      const { master, epoch } = found;
      if (master === before.master && epoch === before.epoch) return `the master is still ${master.name}`;
      if (master.state !== 'running') return `the master ${master.name} is ${master.state}`;
      const [role] = listOf(await master.call('ROLE'));
      return role === 'master' ? acknowledgingProblem(master) : `${master.name} is ${String(role)}`;
    });
    this.known = found!;
    return this.handleOf(this.known.master);
  }

  /** For `new Redis(...)` of ioredis. */
  ioredis(): IoredisSentinelOptions {
    return ioredisSentinelOptions(this.inner.sentinelAddresses, this.masterName, this.access);
  }

  /** For `new Redis(...)` of iovalkey. */
  iovalkey(): IoredisSentinelOptions {
    return this.ioredis();
  }

  /** For `createSentinel(...)` of node-redis. */
  nodeRedis(): NodeRedisSentinelOptions {
    return nodeRedisSentinelOptions(this.inner.sentinelAddresses, this.masterName, this.access);
  }

  protected override get firstMasters(): readonly Member[] {
    return this.inner.servers.slice(0, 1);
  }

  protected override async noteMasters(): Promise<void> {
    this.known = (await this.namedMaster()) ?? this.known;
  }

  protected override async notAsAtFirst(): Promise<string | null> {
    const [master, ...replicas] = this.inner.servers as [Member, ...Member[]];
    const named = await this.namedMaster();
    if (named?.master !== master) return `${master.name} is not the master`;
    const expected = {
      masterName: this.masterName,
      replicas: replicas.length,
      sentinels: this.sentinels.length,
    };
    const problems = await Promise.all([
      replicationProblem(master, replicas),
      ...this.inner.sentinels.map((sentinel) => sentinelProblem(sentinel, expected)),
    ]);
    return problems.find((problem) => problem !== null) ?? null;
  }

  protected override async unsettled(): Promise<string | null> {
    const sentinels = running(this.inner.sentinels);
    const named = await this.namedMaster();
    if (named === null) return 'most sentinels do not agree about the master';
    const { master } = named;
    if (master.state !== 'running') return `the master ${master.name} is ${master.state}`;
    const replicas = running(this.inner.servers).filter((server) => server !== master);
    const views = await Promise.all(
      sentinels.map((sentinel) => this.viewProblem(sentinel, master, replicas, sentinels)),
    );
    const lags = await Promise.all(replicas.map((replica) => lagOf(master, replica)));
    const problem = [...views, ...lags].find((each) => each !== null) ?? null;
    return problem ?? membershipProblem([master, ...replicas]);
  }

  /**
   * The first wrong entry in a sentinel's view, as text. The state of members that are not running does not matter.
   */
  private async viewProblem(
    sentinel: Member,
    master: Member,
    replicas: readonly Member[],
    sentinels: readonly Member[],
  ): Promise<string | null> {
    const [asMaster, asReplicas, asSentinels] = await Promise.all([
      sentinel.call('SENTINEL', 'MASTER', this.masterName),
      sentinel.call('SENTINEL', 'REPLICAS', this.masterName),
      sentinel.call('SENTINEL', 'SENTINELS', this.masterName),
    ]);
    const others = sentinels.filter((other) => other !== sentinel);
    return (
      unseen(sentinel, [asMaster], [master], 'master') ??
      unseen(sentinel, listOf(asReplicas), replicas, 'slave') ??
      unseen(sentinel, listOf(asSentinels), others, 'sentinel')
    );
  }

  /** The server that most running sentinels name, with the greatest epoch among them; null without a majority. */
  private async namedMaster(): Promise<{ readonly master: Member; readonly epoch: number } | null> {
    const { inner, masterName } = this;
    const sentinels = running(inner.sentinels);
    const votes = await Promise.all(
      sentinels.map(async (sentinel) => {
        const [reply, epoch] = await Promise.all([
          sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', masterName),
          inner.epochOf(sentinel),
        ]);
        const port = Number(listOf(reply)[1]);
        const master = inner.servers.find(({ announced }) => announced.port === port);
        return { master, epoch };
      }),
    ).catch(() => []);
    const needed = Math.floor(sentinels.length / 2) + 1;
    for (const { master } of votes) {
      const agreeing = votes.filter((vote) => vote.master === master);
      if (master === undefined || agreeing.length < needed) continue;
      return { master, epoch: maxOf(agreeing.map(({ epoch }) => epoch)) };
    }
    return null;
  }
}

function running(members: readonly Member[]): Member[] {
  return members.filter(({ state }) => state === 'running');
}

/** The first member that is missing or unhealthy among a sentinel's instances, as text. */
function unseen(
  sentinel: Member,
  instances: readonly Reply[],
  members: readonly Member[],
  role: 'master' | 'slave' | 'sentinel',
): string | null {
  const known = instances.map((instance) => fieldsOf(instance));
  for (const { name, announced } of members) {
    const fields = known.find((candidate) => candidate?.get('port') === String(announced.port));
    const flags = fields?.get('flags');
    if (flags === undefined) return `${sentinel.name} does not know ${name}`;
    if (flags !== role) return `${sentinel.name} sees ${name} as ${flags}`;
  }
  return null;
}
