/** A master, a replica and a sentinel in virtual time, with a proxy in front of them. */
import { createLogger } from '../../src/base/log/logger.js';
import { Proxy } from '../../src/proxy/proxy.js';
import type { ProxySettings } from '../../src/proxy/settings.js';
import { MASTER_NAME, SENTINEL_PORT, SimulatedSentinels } from '../simulator/world/simulated-sentinels.js';
import { VirtualClient } from './proxied-cluster.js';

export const MASTER = 'server-1';
export const REPLICA = 'server-2';

export class ProxiedGroup {
  readonly world = new SimulatedSentinels({ latency: 0.5 });
  readonly network = this.world.virtualWorld.network;
  readonly proxy: Proxy;
  readonly logLines: string[] = [];
  private clientCount = 0;

  constructor(overrides: Partial<ProxySettings> = {}, lines: readonly string[] = []) {
    const { world } = this;
    world.startServer(MASTER, null, lines);
    world.startServer(REPLICA, MASTER, lines);
    world.startSentinel('sentinel-1', { quorum: 1, downAfterMs: 300 });
    world.untilReady(1, 0);
    const platform = world.virtualWorld.createProcess('proxy');
    world.virtualWorld.onLogLine = (process, line) => process === platform && this.logLines.push(line);
    const log = createLogger({ platform, level: 'notice', file: '', role: 'P', format: 'redis' });
    const sentinels = [{ host: world.address('sentinel-1'), port: SENTINEL_PORT }];
    const settings = { sentinels, name: MASTER_NAME, host: '0.0.0.0', port: 6380, protectedMode: false };
    this.proxy = new Proxy(platform, { ...settings, ...overrides }, log);
    this.proxy.start(() => undefined);
    world.until(() => this.proxy.master !== null);
  }

  /** @param name the proxy, or a server */
  connect(name = 'proxy'): VirtualClient {
    const address = { host: this.world.address(name), port: name === 'proxy' ? 6380 : 6379 };
    return new VirtualClient(this.world, `client-${++this.clientCount}`, address);
  }

  /** Ends the proxy's connections to the master. Replies that are on their way are lost. */
  breakLinks(): void {
    this.network.cut('proxy', MASTER);
    this.network.heal();
  }
}
