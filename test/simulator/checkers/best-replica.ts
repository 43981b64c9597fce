/**
 * The leader never promotes a replica that is plainly worse than another one. A replica is better if it has more of the
 * stream, or if it has the group's data and the chosen one has those of another master. It must also be as eligible:
 * alive, with an INFO reply as fresh, with the same priority, not stale or foreign by the sentinel's verdict, and with a link
 * to the master that was not down for too long.
 *
 * In a switchover the master waits until the chosen replica has all data. The preferred zone then comes before the offset, and only a
 * replica with a link to the master is eligible.
 */
import { ALREADY_MASTER_REASON } from '../../../src/failover/sentinel/sentinel-leadership-types.js';
import type { ReplicaFacts } from '../../../src/failover/replica-ranking.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';
import type { Scene } from '../run/scene.js';

/** The replicas are asked at the same time, so their replies arrive within this time. The leader waits no longer. */
const FRESH_MS = 1000;

export function checkBestReplica(scene: Scene): void {
  // Members of a durable group decide themselves. Writes that were not acknowledged do not count there.
  if (scene.plan.durability !== undefined) return;
  const origins = followOrigins(scene);
  const successions = followSuccessions(scene);
  scene.on('failover-event', (member, event) => {
    if (event.kind !== 'replica-chosen' || event.master.name !== MASTER_NAME) return;
    const sentinel = member.sentinelService?.sentinel;
    const master = sentinel?.masters.get(MASTER_NAME);
    if (sentinel === undefined || master === undefined) return;
    // After a switchover the leader has no choice: the successor is already the master, and has all writes of the monitored master. A
    // greater offset elsewhere belongs to a history that the group had abandoned before.
    const [former, successor] = [event.master.host, event.peer.host].map((host) => scene.world.nameOf(host));
    if (event.reasons === ALREADY_MASTER_REASON && successions.has(`${former} ${successor}`)) return;
    const nowMs = sentinel.nowMs();
    const candidates = [...master.replicas.values()].map((replica) => ({
      ...replica.facts(nowMs, master.settings.failoverTimeoutMs),
      origin: origins.get(replica.address.host),
      isLinked: replica.masterLinkUp && replica.follows(master.address),
    }));
    const { maxMasterLinkDownMs } = master.eligibilityLimits(nowMs);
    const chosen = candidates.find(({ name }) => name === event.peer.name);
    if (chosen === undefined) return;
    const groupOrigin = origins.get(master.address.host);
    const isSwitchover = master.leadership?.isMasterPaused === true;
    const isBetter = (other: (typeof candidates)[number]): boolean => {
      if (other.origin !== chosen.origin) return other.origin === groupOrigin;
      if (isSwitchover && (!other.isLinked || (chosen.isInPreferredZone && !other.isInPreferredZone)))
        return false;
      return other.dataGeneration === chosen.dataGeneration && other.offset > chosen.offset;
    };
    const better = candidates.find(
      (other) => isBetter(other) && isAsGood(other, chosen, maxMasterLinkDownMs),
    );
    if (better === undefined) return;
    const text = `${member.name} promotes ${chosen.name} at ${chosen.offset}; ${better.name} is at ${better.offset}`;
    scene.violate('best-replica', text);
  });
}

/** Compares everything except the data. */
function isAsGood(other: ReplicaFacts, chosen: ReplicaFacts, maxMasterLinkDownMs: number): boolean {
  return (
    other.priority === chosen.priority &&
    !other.suspected &&
    other.connected &&
    other.silentMs <= FRESH_MS &&
    other.infoAgeMs !== null &&
    other.infoAgeMs <= Math.min(FRESH_MS, chosen.infoAgeMs ?? 0) &&
    other.promotionRefused === null &&
    (other.historyProblem ?? null) === null &&
    other.masterLinkDownMs >= 0 &&
    other.masterLinkDownMs <= maxMasterLinkDownMs
  );
}

/**
 * The pairs `former successor` in which a master became the replica of another master. They are read from the servers, not from a sentinel.
 */
function followSuccessions(scene: Scene): ReadonlySet<string> {
  const successions = new Set<string>();
  /** By server: the host that it followed at its last turn; null: it was a master. */
  const followed = new Map<string, string | null>();
  const formerMasters = new Set<string>();
  scene.on('turn', ({ name }, { replication: { asReplica } }) => {
    const host = asReplica?.link.host ?? null;
    if (followed.get(name) === host) return;
    followed.set(name, host);
    if (host === null) formerMasters.add(name);
    for (const former of formerMasters) {
      const successor = scene.world.nameOf(followed.get(former) ?? '');
      if (followed.get(successor) === null) successions.add(`${former} ${successor}`);
    }
  });
  return successions;
}

/** By name and by address of a server, also a former address: the initial master whose data the server has. */
function followOrigins(scene: Scene): ReadonlyMap<string, string> {
  const origins = new Map<string, string>();
  scene.on('turn', ({ name, address }, { replication: { asReplica } }) => {
    if (asReplica === null && !origins.has(name)) origins.set(name, name);
    if (asReplica?.link.isUp === true)
      origins.set(name, origins.get(asReplica.link.host) ?? scene.world.nameOf(asReplica.link.host));
    const origin = origins.get(name);
    if (origin !== undefined) origins.set(address, origin);
  });
  return origins;
}
