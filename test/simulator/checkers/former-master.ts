/**
 * Sentinels of a non-durable group do not skip the monitored server when it has come back as a replica of a server that is down, and is
 * ahead of all other servers. This state follows a switchover that the sentinels have missed.
 *
 * Only a sentinel's first election in this state is checked, because its command to the server may get lost.
 */
import type { MonitoredMaster } from '../../../src/sentinel/instances/master.js';
import type { Scene } from '../run/scene.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';

/** The server has answered the leader within this time. */
const FRESH_MS = 200;

export function checkFormerMaster(scene: Scene): void {
  if (scene.plan.durability !== undefined) return;
  const judgedRoles = new WeakMap<MonitoredMaster, number>();
  const mustReinstate = new WeakSet<MonitoredMaster>();
  scene.on('failover-event', (member, event) => {
    if (event.kind !== 'elected' && event.kind !== 'replica-chosen') return;
    const sentinel = member.sentinelService?.sentinel;
    const master = event.master.name === MASTER_NAME ? sentinel?.masters.get(MASTER_NAME) : undefined;
    if (sentinel === undefined || master === undefined) return;
    if (event.kind === 'replica-chosen') {
      const text = `${member.name} promotes ${event.peer.name}, although the former master has more writes`;
      if (mustReinstate.has(master)) scene.violate('former-master', text);
      return;
    }
    const isFirst = judgedRoles.get(master) !== master.reportedRoleSinceMs;
    const isHeard = master.link.isUp && sentinel.nowMs() - master.link.suspicion.lastReplyMs < FRESH_MS;
    judgedRoles.set(master, master.reportedRoleSinceMs);
    mustReinstate.delete(master);
    if (isFirst && isHeard && !event.forced && isStrandedAndAhead(scene, master)) mustReinstate.add(master);
  });
}

function isStrandedAndAhead(scene: Scene, master: MonitoredMaster): boolean {
  const serviceAt = (host: string) =>
    scene.dataServers.find(({ member }) => member.name === scene.world.nameOf(host))?.service;
  const own = serviceAt(master.address.host);
  const followed = own?.replication.asReplica?.link.host;
  if (own === undefined || followed === undefined || serviceAt(followed) !== undefined) return false;
  if (master.reportedRole !== 'replica' || own.server.config.values['replica-priority'] === 0) return false;
  const replicas = [...master.replicas.values()];
  const isFollowed = (host: string): boolean => scene.world.nameOf(host) === scene.world.nameOf(followed);
  if (!replicas.some(({ suspected, address }) => suspected && isFollowed(address.host))) return false;
  const { identity, offset } = own.replication.history;
  return replicas.every((replica) => {
    if (replica.suspected) return true;
    const history = serviceAt(replica.address.host)?.replication.history;
    if (history === undefined || replica.offset >= master.offset) return false;
    const place = { replid: history.identity.replid, offset: history.offset };
    return scene.histories.includes({ replid: identity.replid, offset }, place);
  });
}
