/** The proxy in front of a sentinel topology. It runs in this process, so faults of the members do not hit it. */
import type { HostAndPort } from '../client/address.js';
import { createLogger } from '../log/logger.js';
import type { Platform } from '../platform/platform.js';
import { Proxy } from '../proxy/proxy.js';
import { HOST, type Topology } from './topology.js';

export interface TopologyProxy {
  readonly address: HostAndPort;
  /** How often the master behind it has changed. */
  readonly failovers: number;
  readonly clients: number;
  /** Closes its port and its connections at once. */
  close(): Promise<void>;
}

interface Group extends Pick<Topology, 'forClients' | 'password' | 'tls'> {
  readonly masterName: string;
  readonly sentinelAddresses: readonly HostAndPort[];
}

/**
 * @param port 0 for any free port
 * @throws ProxyError CANNOT_LISTEN
 */
export async function startTopologyProxy(
  platform: Platform,
  group: Group,
  port: number,
): Promise<TopologyProxy> {
  const { clock, timers, random, hash } = platform;
  const { password, tls } = group;
  const proxy = new Proxy(
    { clock, timers, random, hash, network: group.forClients().network },
    {
      sentinels: group.sentinelAddresses,
      name: group.masterName,
      host: HOST,
      port,
      shutdownTimeoutMs: 0,
      ...(password === undefined ? {} : { masterPassword: password }),
      ...(tls === null ? {} : { listenTls: () => tls.serverSettings }),
    },
    createLogger({ platform, level: 'nothing', file: '', role: 'P', format: 'redis' }),
  );
  await new Promise<void>((resolve, reject) =>
    proxy.start((error) => (error === null ? resolve() : reject(error))),
  );
  return {
    address: proxy.address!,
    get failovers() {
      return proxy.counters.failovers;
    },
    get clients() {
      return proxy.counters.clients;
    },
    close: () => new Promise((resolve) => proxy.stop(resolve)),
  };
}
