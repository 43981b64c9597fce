/** The proxy of a simulated world, on a machine of its own. */
import type { HostAndPort } from '../../client/address.js';
import { createLogger, type LogLevel } from '../../log/logger.js';
import { Proxy } from '../../proxy/proxy.js';
import { PROXY } from '../plan/server-names.js';
import { MASTER_NAME, SENTINEL_PORT } from './simulated-sentinels.js';
import type { SimulatedWorld } from './simulated-world.js';

const PORT = 6380;
/** Longer than any outage of a run, so that no command fails because of its wait. */
const MAX_WAIT_MS = 600_000;

/** Returns the address for clients. */
export function startSimulatedProxy(
  world: SimulatedWorld,
  sentinelNames: readonly string[],
  level: LogLevel,
): HostAndPort {
  const platform = world.virtualWorld.createProcess(PROXY);
  const sentinels = sentinelNames.map((name) => ({ host: world.hostOf(name), port: SENTINEL_PORT }));
  const log = createLogger({ platform, level, file: '', role: 'M', format: 'redis' });
  const settings = { host: '0.0.0.0', port: PORT, protectedMode: false, maxWaitMs: MAX_WAIT_MS };
  const proxy = new Proxy(platform, { ...settings, sentinels, name: MASTER_NAME }, log);
  proxy.start((error) => {
    if (error !== null) throw error;
  });
  world.until(() => proxy.address !== null);
  return { host: world.address(PROXY), port: PORT };
}
