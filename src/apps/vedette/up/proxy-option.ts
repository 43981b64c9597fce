/** The options `--proxy` and `--proxy-port` of `vedette up`. */
import type { Platform } from '../../../base/platform/platform.js';
import { isPortFree } from '../../topologies/ports/port-availability.js';
import type { SentinelTopologySettings } from '../../topologies/sentinel-topology.js';
import { HOST } from '../../topologies/topology.js';
import type { UpFlags } from './up-plan.js';

/** @throws RangeError if the given port is in use. It is not PORT_IN_USE, because other ports for the members would not help. */
export async function proxyFrom(
  platform: Platform,
  { proxy, proxyPort, demo }: UpFlags,
  /** 0 for free ports. */
  firstServerPort: number,
): Promise<Pick<SentinelTopologySettings, 'proxyPort'>> {
  if (proxy !== true && demo !== true && proxyPort === undefined) return {};
  const port = proxyPort ?? Math.max(0, firstServerPort - 1);
  if (await isPortFree(platform, HOST, port)) return { proxyPort: port };
  if (proxyPort === undefined) return { proxyPort: 0 };
  throw new RangeError(`Port ${port} is in use: choose another one with --proxy-port`);
}
