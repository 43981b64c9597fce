/**
 * Where a group of `vedette serve` must serve, a client at each member of the majority can write again soon after the last change of the
 * facts, and after the members have loaded. `majority-serves` limits the time until then. A member that is cut off from a possible
 * master is excused.
 */
import type { Duration } from '../../platform/virtual/index.js';
import type { Scene } from '../run/scene.js';
import type { WatchedMachine } from '../serve/watched-machine.js';

const MARGIN_MS = 1000;
/** As in Redis, a master of a cluster takes no writes for this time after its start. */
const RESTARTED_MASTER_MS = 2000;
/** Estimates of the messages and syncs that an election and the first write need in a row. */
const MESSAGES = 40;
const SYNCS = 16;

export function checkShortPauses(scene: Scene): void {
  const { served, plan } = scene;
  if (served === null || plan.kind !== 'serve') return;
  const workMs = MESSAGES * meanMs(plan.latency) + SYNCS * meanMs(plan.syncLatency);
  const { downAfterMs, shape } = plan.topology;
  const timeoutMs = Math.max(downAfterMs, shape === 'cluster' ? RESTARTED_MASTER_MS : 0);
  const limitMs = Math.round(timeoutMs + MARGIN_MS + workMs);
  // Only a group of two needs a member that has lost its disk.
  const isLoading = ({ isUp, isWitness, state, hasServer }: WatchedMachine): boolean =>
    isUp && !isWitness && !hasServer && (state !== 'empty' || shape === 'two');
  let loadedMs = 0;
  served.onLook.push(() => {
    if (scene.isHealed || scene.violations.length > 0) return;
    if (served.machines.some(isLoading)) loadedMs = scene.nowMs;
    const late = served.localClients.filter(
      ({ servedMs }) => scene.nowMs - Math.max(served.changedMs, loadedMs, servedMs) > limitMs,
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
