/**
 * With `down-when-refused` a sentinel demotes a returned master without the usual wait for hello messages. It must not do so while a
 * majority of the sentinels has a later configuration, because it could demote the current master.
 *
 * Durable groups and masters that came back empty are corrected immediately for other reasons, and are not checked.
 */
import type { Sentinel } from '../../../src/sentinel/sentinel.js';
import type { Scene } from '../run/scene.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';

/** A confirmation counts for half a second, so the later configuration must be older. The rest is for drifting clocks. */
const CONFIRMATION_AGE_MS = 600;
/** The usual wait, in publish periods. */
const WAIT_PERIODS = 4;

interface Switch {
  readonly epoch: bigint;
  readonly atMs: number;
}

export function checkQuickCorrection(scene: Scene): void {
  const { plan } = scene;
  if (plan.kind !== 'sentinel' || plan.isDownWhenRefused !== true || plan.topology.copies !== undefined)
    return;
  /** By sentinel: the configurations that its present process has switched to. */
  const switches = new Map<string, Switch[]>();
  const countAhead = (epoch: bigint): number =>
    [...switches.values()].filter((list) =>
      list.some((each) => each.epoch > epoch && each.atMs + CONFIRMATION_AGE_MS < scene.nowMs),
    ).length;

  scene.on('failover-event', ({ name }, event) => {
    if (event.kind === 'switched' && event.master.name === MASTER_NAME)
      switches.get(name)?.push({ epoch: event.configEpoch, atMs: scene.nowMs });
  });
  scene.on('composed', ({ name, sentinelService }) => {
    if (sentinelService === null) return;
    const { sentinel } = sentinelService;
    switches.set(name, []);
    // A correction is no step of a failover, so the scene has no event for it.
    const publish = sentinel.events.publish.bind(sentinel.events);
    sentinel.events.publish = (event) => {
      publish(event);
      if (event.kind !== 'corrected' || event.master.name !== MASTER_NAME) return;
      const epoch = epochOfQuickCorrection(sentinel, event.peer.name);
      if (epoch === null || 2 * countAhead(epoch) <= plan.topology.sentinels) return;
      const server = scene.world.nameOf(event.peer.host);
      scene.violate(
        'quick-correction',
        `${name} demotes ${server} at once, by the outdated configuration ${epoch}`,
      );
    };
  });
}

/** The configuration epoch by which a master was corrected without the wait; null for any other correction. */
function epochOfQuickCorrection(sentinel: Sentinel, replicaName: string): bigint | null {
  const master = sentinel.masters.get(MASTER_NAME);
  const replica = master?.replicas.get(replicaName);
  if (master === undefined || replica?.reportedRole !== 'master') return null;
  if (master.isDurable || replica.cameBackEmpty) return null;
  const waitedMs = sentinel.nowMs() - replica.reportedRoleSinceMs;
  return waitedMs < WAIT_PERIODS * sentinel.periods.publishMs ? master.configEpoch : null;
}
