/** The proxy in front of a topology. It runs in this process, so faults of the members do not hit it. */
import type { HostAndPort } from '../../client/address.js';
import { createLogger } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import { Proxy } from '../../proxy/proxy.js';
import type { ProxySettings } from '../../proxy/settings.js';
import { discoveryLogins } from '../../operations/monitoring/live/local-failover-observer.js';
import { HOST, type Topology } from './topology.js';

export interface TopologyProxy {
  readonly address: HostAndPort;
  /** The number of master changes that the proxy has seen. */
  readonly failovers: number;
  readonly clients: number;
  /** Makes the proxy forget its cluster, so that it accepts one whose nodes were restarted without state. */
  forgetCluster(): void;
  /** Closes the proxy's port and connections immediately. */
  close(): Promise<void>;
}

/**
 * @param port 0 for any free port
 * @throws ProxyError CANNOT_LISTEN
 */
export async function startTopologyProxy(
  platform: Platform,
  group: Pick<Topology, 'forClients' | 'logins' | 'tls' | 'network'>,
  servers: Pick<ProxySettings, 'sentinels' | 'name' | 'cluster'>,
  port: number,
): Promise<TopologyProxy> {
  const { clock, timers, random, hash, memory } = platform;
  const { logins, tls, network } = group;
  const proxy = new Proxy(
    { clock, timers, random, hash, memory, network: group.forClients().network },
    {
      ...servers,
      host: HOST,
      port,
      shutdownTimeoutMs: 0,
      ...discoveryLogins(logins),
      ...(tls === null ? {} : { listenTls: () => tls.serverSettings }),
    },
    createLogger({ platform, level: 'nothing', file: '', role: 'P', format: 'redis' }),
  );
  await new Promise<void>((resolve, reject) =>
    proxy.start((error) => (error === null ? resolve() : reject(error))),
  );
  const close = (): Promise<void> => new Promise((resolve) => proxy.stop(resolve));
  const exposed = await network?.expose(proxy.address!).catch(async (error: unknown) => {
    await close();
    throw error;
  });
  return {
    address: exposed ?? proxy.address!,
    get failovers() {
      return proxy.counters.failovers;
    },
    get clients() {
      return proxy.counters.clients;
    },
    forgetCluster: () => proxy.forgetCluster(),
    close,
  };
}
