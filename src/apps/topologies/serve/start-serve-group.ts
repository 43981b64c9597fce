/** Starts a group of `vedette serve` on this machine, for `vedette up serve`, `vedette compare` and the library. */
import type { Platform } from '../../../base/platform/platform.js';
import { checkedList, CLIENT_PORT } from '../../../member/model/member-list.js';
import type { Member } from '../member.js';
import { isPortFree } from '../ports/port-availability.js';
import { ReservedPorts } from '../ports/reserved-ports.js';
import { HOST } from '../topology.js';
import { defaultLimitMs, waitUntil } from '../wait.js';
import { ServeGroupRoles } from './serve-group-roles.js';
import {
  MEMBER_COUNT,
  namesFrom,
  serveGroupPorts,
  ServeGroupTopology,
  type ServeGroupSettings,
} from './serve-group-topology.js';

/** Members start their servers one after the other, so they get a multiple of the usual time. */
const START_FACTOR = 4;

/** The distances of a member's ports that lie in other blocks of {@link ReservedPorts}, and the distance of its highest port. */
const NEAR_PORT_DISTANCES = [1000, 2000, 3000];
const FAR_PORT_DISTANCE = 20_000;
const SHARD_PORT_STEP = 20;

export interface ServeGroup {
  readonly topology: ServeGroupTopology;
  readonly roles: ServeGroupRoles;
  /** The master of `firstKey` at the start. */
  readonly firstMaster: Member;
}

/**
 * @param settings with the port 0 for free ports
 * @param firstKey its master comes first among the masters of several shards
 * @throws LabError, ServeError
 */
export async function startServeMembers(
  platform: Platform,
  settings: ServeGroupSettings,
  firstKey = '',
): Promise<ServeGroup> {
  const { port, shardCount, startTimeoutMs = START_FACTOR * defaultLimitMs(platform) } = settings;
  checkedList(namesFrom(port || CLIENT_PORT), [], false, shardCount);
  const reserved = new ReservedPorts(platform);
  const topology = new ServeGroupTopology(platform, {
    ...settings,
    startTimeoutMs,
    port: port || (await reservePorts(platform, reserved, shardCount)),
  });
  topology.keepReserved(reserved);
  try {
    await topology.start();
    const roles = await ServeGroupRoles.of(topology, firstKey);
    let master: Member | undefined;
    await waitUntil(platform, defaultLimitMs(platform), async () =>
      ([master] = await roles.masters()).length === 0 ? 'no master' : null,
    );
    await roles.recordMasters();
    return { topology, roles, firstMaster: master! };
  } catch (error) {
    await topology.close();
    throw error;
  }
}

/** @returns the first member's port */
async function reservePorts(
  platform: Platform,
  reserved: ReservedPorts,
  shardCount?: number,
): Promise<number> {
  const shardBlocks = Array.from(
    { length: (shardCount ?? 1) - 1 },
    (_, index) => SHARD_PORT_STEP * (index + 1),
  );
  const distances = [...new Set([...NEAR_PORT_DISTANCES, ...shardBlocks])];
  for (;;) {
    // The first port of the reserved range is the proxy's.
    const port = 1 + (await reserved.reserveRange(1 + MEMBER_COUNT, FAR_PORT_DISTANCE, distances));
    const ports = serveGroupPorts(port, shardCount);
    if ((await Promise.all(ports.map((each) => isPortFree(platform, HOST, each)))).every(Boolean))
      return port;
  }
}
