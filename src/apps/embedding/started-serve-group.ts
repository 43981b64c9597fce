/** Three members of `vedette serve` and a sidecar proxy, for a test. */
import type { HostAndPort } from '../../client/address.js';
import type { Roles } from '../topologies/control/roles.js';
import type { Topology } from '../topologies/topology.js';
import type { IoredisOptions, NodeRedisOptions } from './client-library-options.js';
import { ProxyAddress } from './proxy-address.js';
import { StartedTopology } from './started-topology.js';
import type { TopologyEnvironment } from './topology-environment.js';
import type { TopologyMember } from './topology-member.js';

/** The result of {@link startServeGroup}. */
export class StartedServeGroup extends StartedTopology {
  /** The sidecar proxy. In a partition it is one of the `clients`. */
  readonly proxy: ProxyAddress;
  /** The proxy's URL, for any client library. */
  readonly url: string;

  /** @internal */
  constructor(environment: TopologyEnvironment, topology: Topology, roles: Roles, proxy: HostAndPort) {
    super(environment, topology, roles);
    this.proxy = new ProxyAddress(proxy, this.access);
    this.url = this.proxy.url;
  }

  /**
   * The member whose server is the master. With `shards`, that of the key.
   * @throws {LabError} NOT_READY during a failover
   */
  async master(key = ''): Promise<TopologyMember> {
    return this.handleOf(await this.control.master(key));
  }

  /**
   * Waits for a failover and resolves with the new master. A failover has happened when another member leads than {@link master},
   * {@link settled}, {@link reset} or this method last reported. It may also have happened before the call.
   * @throws {LabError} NOT_READY after `limitMs` (default: 30000)
   */
  async waitForFailover(limitMs?: number): Promise<TopologyMember> {
    return this.handleOf(await this.control.waitForFailover(limitMs));
  }

  /**
   * Replaces the master, with `shards` that of the key, and resolves with the new one as {@link waitForFailover} does.
   * @throws {LabError} NOT_READY after `limitMs` (default: 30000)
   */
  async switchover(key = '', limitMs?: number): Promise<TopologyMember> {
    return this.handleOf(await this.control.switchover(key, limitMs));
  }

  /** For `new Redis(...)` of ioredis, which then uses the proxy. */
  ioredis(): IoredisOptions {
    return this.proxy.ioredis();
  }

  /** For `new Redis(...)` of iovalkey. */
  iovalkey(): IoredisOptions {
    return this.ioredis();
  }

  /** For `createClient(...)` of node-redis. */
  nodeRedis(): NodeRedisOptions {
    return this.proxy.nodeRedis();
  }
}
