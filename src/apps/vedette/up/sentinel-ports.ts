/** Decides the ports of a new topology of `vedette up sentinel` from `--port` and `--sentinel-port`. */
import type { Platform } from '../../../base/platform/platform.js';
import { isInRange, ephemeralPorts } from '../../topologies/ports/ephemeral-ports.js';
import { LAST_PORT } from '../../topologies/ports/port-availability.js';
import { portsOfSentinelTopology, SENTINEL_PORT_DISTANCE } from '../../topologies/sentinel-topology.js';
import { wrap } from '../text-layout.js';
import {
  firstUsable,
  ephemeralPortsWarning,
  portsNear,
  usedOf,
  type PortChoice,
} from './free-port-suggestions.js';

export const DEFAULT_MASTER_PORT = 6379;
const DEFAULT_SENTINEL_PORT = DEFAULT_MASTER_PORT + SENTINEL_PORT_DISTANCE;

export interface SentinelPortFlags {
  readonly port: number;
  readonly sentinelPort?: number;
  readonly replicas: number;
  readonly sentinels: number;
}

interface Choice extends PortChoice {
  readonly servers: readonly number[];
  readonly sentinels: readonly number[];
}

/**
 * Alternative values for the port options: first for the sentinels alone, if the ports that follow from `--port` are unsuitable, then for
 * all members.
 */
export function otherChoices(platform: Platform, flags: SentinelPortFlags): Choice[] {
  const { port, sentinelPort } = flags;
  const masterPorts = portsNear(port, DEFAULT_MASTER_PORT);
  const sentinelPorts = portsNear(sentinelPort ?? DEFAULT_SENTINEL_PORT, DEFAULT_SENTINEL_PORT);
  const apart = [port, ...masterPorts].flatMap((master) =>
    sentinelPorts.map((sentinel) => choiceOf({ ...flags, port: master, sentinelPort: sentinel })),
  );
  if (sentinelPort !== undefined) return apart;
  const together = masterPorts.map((master) => choiceOf({ ...flags, port: master }));
  return areSentinelsExposed(platform, flags) ? [...apart, ...together] : [...together, ...apart];
}

/**
 * The port of the first sentinel. Without `--sentinel-port` it is 20000 above the master's, because clients rely on that.
 * Other ports are chosen if those do not exist, or if the system has given one of them to an outgoing connection.
 */
export async function firstSentinelPort(
  platform: Platform,
  flags: SentinelPortFlags,
  warn: (text: string) => void,
): Promise<number> {
  const wanted = choiceOf(flags);
  const others = otherChoices(platform, flags);
  if (flags.sentinelPort === undefined && areSentinelsExposed(platform, flags)) {
    const { sentinels } = wanted;
    const isUnusable = sentinels.at(-1)! > LAST_PORT || (await usedOf(platform, sentinels)).length > 0;
    const forSentinels = others
      .filter(({ servers }) => servers[0] === flags.port)
      .filter((other) => !other.sentinels.some((port) => wanted.servers.includes(port)))
      .map((other) => ({ ...other, ports: other.sentinels }));
    const moved = isUnusable ? await firstUsable(platform, forSentinels) : null;
    if (moved !== null) {
      warn(wrap(`The sentinels cannot listen from port ${sentinels[0]} on. Starting with ${moved.options}`));
      return moved.sentinels[0]!;
    }
  }
  const warning = await ephemeralPortsWarning(platform, wanted.ports, others);
  if (warning !== null) warn(warning);
  return wanted.sentinels[0]!;
}

function areSentinelsExposed({ disk }: Platform, flags: SentinelPortFlags): boolean {
  const range = ephemeralPorts(disk);
  return choiceOf(flags).sentinels.some((port) => port > LAST_PORT || isInRange(range, port));
}

function choiceOf({ port, sentinelPort, replicas, sentinels: count }: SentinelPortFlags): Choice {
  const { servers, sentinels } = portsOfSentinelTopology(port, replicas + 1, count, sentinelPort);
  const options = `--port ${port}${sentinelPort === undefined ? '' : ` --sentinel-port ${sentinelPort}`}`;
  return { options, servers, sentinels, ports: [...servers, ...sentinels] };
}
