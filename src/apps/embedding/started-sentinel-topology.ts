/** A master, its replicas and their sentinels, for a test. */
import { SentinelRoles } from '../topologies/control/sentinel-roles.js';
import type { SentinelTopology } from '../topologies/sentinel-topology.js';
import {
  ioredisSentinelOptions,
  nodeRedisSentinelOptions,
  type IoredisSentinelOptions,
  type NodeRedisSentinelOptions,
} from './client-library-options.js';
import type { TopologyEnvironment } from './topology-environment.js';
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

  /** @internal */
  constructor(
    environment: TopologyEnvironment,
    private readonly inner: SentinelTopology,
  ) {
    super(environment, inner, new SentinelRoles(inner));
    this.masterName = inner.masterName;
    this.proxy = inner.proxy === null ? null : new ProxyAddress(inner.proxy.address, this.access);
    this.servers = inner.servers.map((server) => this.handleOf(server));
    this.sentinels = inner.sentinels.map((sentinel) => this.handleOf(sentinel));
  }

  /**
   * The master that most sentinels name.
   * @throws {LabError} NOT_READY if there is no majority
   */
  async master(): Promise<TopologyMember> {
    return this.handleOf(await this.control.master());
  }

  /**
   * Waits for a failover and resolves with the new master. A failover has happened when most sentinels name another
   * server than {@link master}, {@link settled}, {@link reset} or this method last reported, and that server is a
   * master. It may also have happened before the call. Replicas may not follow the new master yet; see {@link
   * settled}. In durable mode enough of them do, so that writes are possible.
   * @throws {LabError} NOT_READY after `limitMs` (default: 30000)
   */
  async waitForFailover(limitMs?: number): Promise<TopologyMember> {
    return this.handleOf(await this.control.waitForFailover(limitMs));
  }

  /**
   * Sends `SENTINEL FAILOVER`, and resolves with the new master as {@link waitForFailover} does.
   * @throws {LabError} NOT_READY after `limitMs` (default: 30000)
   */
  async switchover(limitMs?: number): Promise<TopologyMember> {
    return this.handleOf(await this.control.switchover('', limitMs));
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
}
