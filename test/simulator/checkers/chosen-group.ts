/** If enabling durable mode has created two durable groups, the sentinels stay with the group of their master. */
import { hasFormed } from '../../../src/failover/durable/quorum.js';
import type { Scene } from '../run/scene.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';

export function checkChosenGroup(scene: Scene): void {
  const { mode, world } = scene;
  const groupAt = (host: string): string | null => {
    const server = scene.dataServers.find(({ member }) => member.name === world.nameOf(host));
    const { record = null, servesAlone } = server?.service.replication.group ?? {};
    return record !== null && hasFormed(record) && servesAlone !== true ? record.group : null;
  };
  /** Up to this epoch a sentinel that is behind may still leave the other group. */
  let judgedEpoch = 0n;
  scene.on('failover-event', ({ name, sentinelService }, event) => {
    const epoch = sentinelService?.sentinel.masters.get(MASTER_NAME)?.configEpoch ?? 0n;
    if (epoch <= judgedEpoch) return;
    if (!mode.haveAllJoined) judgedEpoch = epoch;
    else if (event.kind === 'switched' && event.master.name === MASTER_NAME) {
      judgedEpoch = epoch;
      const [from, to] = [groupAt(event.master.host), groupAt(event.to.host)];
      if (from !== null && to !== null && from !== to)
        scene.violate(
          'chosen-group',
          `${name} has moved to ${world.nameOf(event.to.host)}, of the other group`,
        );
    }
  });
}
