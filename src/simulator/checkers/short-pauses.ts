/**
 * Where a group of `vedette serve` must serve, a client at each member of the majority can write again soon after the last change of the
 * facts. A member that is cut off from a possible master is excused.
 */
import type { Duration } from '../../platform/virtual/index.js';
import type { Scene } from '../run/scene.js';

const MARGIN_MS = 1000;
/** As in Redis, a master of a cluster takes no writes for this time after its start. */
const RESTARTED_MASTER_MS = 2000;
/** An election and the first write take this many messages and syncs in a row, with the start of a member. */
const MESSAGES = 40;
const SYNCS = 16;

export function checkShortPauses(scene: Scene): void {
  const { served, plan } = scene;
  if (served === null || plan.kind !== 'serve') return;
  const workMs = MESSAGES * meanMs(plan.latency) + SYNCS * meanMs(plan.syncLatency);
  const { downAfterMs, shape } = plan.topology;
  const timeoutMs = Math.max(downAfterMs, shape === 'cluster' ? RESTARTED_MASTER_MS : 0);
  const limitMs = Math.round(timeoutMs + MARGIN_MS + workMs);
  served.onLook.push(() => {
    if (scene.isHealed || scene.violations.length > 0) return;
    const late = served.localClients.filter(
      ({ servedMs }) => scene.nowMs - Math.max(served.changedMs, servedMs) > limitMs,
    );
    const owed = late.length === 0 ? [] : served.findCore();
    const hosts = late.map(({ host }) => host).filter((host) => owed.includes(host));
    if (hosts.length > 0)
      scene.violate('short-pauses', `no write at ${hosts.join(', ')} for ${limitMs} ms${served.describe()}`);
  });
}

function meanMs(duration: Duration): number {
  return typeof duration === 'number' ? duration : (duration.minMs + duration.maxMs) / 2;
}
