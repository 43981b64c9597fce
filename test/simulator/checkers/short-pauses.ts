/**
 * Where a group of `vedette serve` must serve, a client at each member of the majority can write again soon after the last change of the
 * ground truth, and after the members have loaded their data. `majority-serves` limits the time until then. A member that is cut off from a
 * possible master is excused. With `--shards` the clients use one slot, and are excused while it moves.
 *
 * Members that monitor machines have a shorter limit while the only fault so far is that the master's machine is unresponsive.
 * A hanging disk counts from the time at which a server may stop taking it for a slow one.
 */
import type { Duration } from '../../../src/base/platform/virtual/index.js';
import { STALL_MS } from '../../../src/engine/server/fsync-stall.js';
import { MIN_SILENCE_MS } from '../../../src/member/timeouts.js';
import { MASTER, type Fault } from '../faults/fault.js';
import { isSharded } from '../plan/plan.js';
import type { Scene } from '../run/scene.js';
import type { WatchedMachine } from '../serve/watched-machine.js';

const MARGIN_MS = 1000;
const SILENCE_MARGIN_MS = 150;
/** As in Redis, a master of a cluster takes no writes for this time after its start. */
const RESTARTED_MASTER_MS = 2000;
/** Estimates of the messages and syncs that an election and the first write need in a row. */
const MESSAGES = 40;
const SYNCS = 16;

export function checkShortPauses(scene: Scene): void {
  const { machines: served, plan } = scene;
  if (served === null || plan.kind !== 'serve') return;
  const workMs = MESSAGES * meanMs(plan.latency) + SYNCS * meanMs(plan.syncLatency);
  const { downAfterMs, shape, watchesMachines } = plan.topology;
  const timeoutMs = Math.max(downAfterMs, shape === 'cluster' || isSharded(plan) ? RESTARTED_MASTER_MS : 0);
  let faultCount = 0;
  let silencedMs = -Infinity;
  let stalledMs = 0;
  scene.on('fault', (fault) => {
    if (fault.kind === 'disk-hang') stalledMs = scene.nowMs + STALL_MS;
    const isOfMaster = [MASTER, served.machines[0].name].some((name) => name === silencedBy(fault));
    silencedMs = ++faultCount === 1 && watchesMachines === true && isOfMaster ? scene.nowMs : -Infinity;
  });
  // Only a group of two needs a member that has lost its disk.
  const isLoading = ({ isUp, isWitness, state, hasServer, syncingSinceMs }: WatchedMachine): boolean =>
    isUp &&
    !isWitness &&
    (isSharded(plan) ? syncingSinceMs === null : !hasServer) &&
    (state !== 'empty' || shape === 'two');
  let loadedMs = 0;
  served.onPoll.push(() => {
    if (scene.isHealed || scene.violations.length > 0) return;
    if (served.machines.some(isLoading)) loadedMs = scene.nowMs;
    const waitMs =
      served.changedMs <= silencedMs ? MIN_SILENCE_MS + SILENCE_MARGIN_MS : timeoutMs + MARGIN_MS;
    const limitMs = Math.round(waitMs + workMs);
    const late = served.localClients.filter(
      ({ servedMs }) => scene.nowMs - Math.max(served.changedMs, loadedMs, stalledMs, servedMs) > limitMs,
    );
    const owed = late.length === 0 ? [] : served.findCore();
    const hosts = late.map(({ host }) => host).filter((host) => owed.includes(host));
    if (hosts.length > 0)
      scene.violate('short-pauses', `no write at ${hosts.join(', ')} for ${limitMs} ms${served.describe()}`);
  });
}

function silencedBy(fault: Fault): string | null {
  if (fault.kind === 'pause' || fault.kind === 'power-loss') return fault.target;
  return fault.kind === 'partition' && fault.right === null && fault.left.length === 1 ? fault.left[0] : null;
}

function meanMs(duration: Duration): number {
  return typeof duration === 'number' ? duration : (duration.minMs + duration.maxMs) / 2;
}
