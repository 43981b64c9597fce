/**
 * A sentinel ends a switchover soon after the master has died or has given up FAILOVER, because its voters start no failover meanwhile.
 * The rule holds while no fault has hit a sentinel or its links.
 */
import type { FaultDetail } from '../faults/fault.js';
import type { Scene } from '../run/scene.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';

/** The time beyond down-after for the next PING and for the agreement of the sentinels. */
const SLACK_MS = 3000;

export function checkStuckSwitchover(scene: Scene): void {
  const { plan, world } = scene;
  if (plan.kind !== 'sentinel' || !plan.faults.every(sparesSentinels)) return;
  const limitMs = plan.topology.downAfterMs + SLACK_MS;
  /** By the name of the sentinel. */
  const stuckSinceMs = new Map<string, number>();
  scene.on('turn', () => {
    for (const { name, sentinelService } of world.members) {
      const master = sentinelService?.sentinel.masters.get(MASTER_NAME);
      if (master?.leadership?.isMasterPaused !== true || runsFailover(scene, master.address.host)) {
        stuckSinceMs.delete(name);
      } else if (scene.nowMs - stuckSinceMs.getOrInsert(name, scene.nowMs) > limitMs) {
        scene.violate('stuck-switchover', `${name} waits for a FAILOVER that ended ${limitMs} ms ago`);
      }
    }
  });
}

function runsFailover({ world }: Scene, host: string): boolean {
  return world.member(world.nameOf(host)).dataService?.replication.failover.isActive === true;
}

function sparesSentinels(fault: FaultDetail): boolean {
  const isServer = (name: string): boolean => name.startsWith('server-');
  switch (fault.kind) {
    case 'manual-failover':
      return true;
    case 'kill':
    case 'command':
      return isServer(fault.target);
    case 'partition':
      return fault.right !== null && [...fault.left, ...fault.right].every(isServer);
    default:
      return false;
  }
}
