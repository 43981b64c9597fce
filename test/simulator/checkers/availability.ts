/**
 * A group that is able to serve does so, without an operator who accepts a loss.
 *
 * A group is able to serve when all faults have ended, except for a trial that it guarantees to survive. If more servers of a durable group
 * have stopped together than it tolerates, all of its members must be back with their files. Clients must then be able to write within the
 * time limit, in each hash slot that they use.
 */
import type { AnyPlan } from '../plan/plan.js';
import { groupOf } from '../plan/server-names.js';
import { acknowledgementsAt, serversIn } from '../run/groups.js';
import type { Scene } from '../run/scene.js';
import { areAllMembersBack } from '../run/self-recovery.js';
import type { Write } from '../workload/write-ledger.js';

const POLL_INTERVAL_MS = 1000;
/** Twice the time of a sentinel's TILT mode. */
const LIMIT_MS = 60_000;
/** A single write can stay without a reply in a group that serves. */
const FAILED_WRITES = 5;

export function checkAvailability(scene: Scene): void {
  // Under `vedette serve` majority-serves.ts checks a stricter rule.
  if (scene.machines !== null) return;
  const limitMs = limitOf(scene.plan);
  /** By hash tag: the time of the last acknowledged write. */
  const servedMs = new Map<string, number>();
  let ableSinceMs = Infinity;
  let checkedAtMs = 0;
  scene.on('acknowledged', (write) => servedMs.set(tagOf(write), scene.nowMs));
  scene.on('turn', () => {
    const { nowMs } = scene;
    if (nowMs - checkedAtMs < POLL_INTERVAL_MS) return;
    checkedAtMs = nowMs;
    ableSinceMs = couldServe(scene) ? Math.min(ableSinceMs, nowMs) : Infinity;
    const fromMs = nowMs - limitMs;
    if (ableSinceMs > fromMs) return;
    const text = `no client has written for ${limitMs / 1000} s, although the members and their data are there`;
    if ((scene.latestWrite?.acknowledgedMs ?? 0) < fromMs) return scene.violate('availability', text);
    for (const [tag, lastMs] of servedMs) {
      if (lastMs >= fromMs) continue;
      const failed = scene.writes.all.filter((write) => write.sentMs > fromMs && tagOf(write) === tag);
      if (failed.length >= FAILED_WRITES) return scene.violate('availability', `${tag}: ${text}`);
    }
  });
}

/** After a failed attempt the sentinels of a plain group wait for twice the failover timeout. */
function limitOf({ kind, topology }: AnyPlan): number {
  return LIMIT_MS + (kind === 'sentinel' ? 6 * topology.failoverTimeoutMs : 0);
}

function couldServe(scene: Scene): boolean {
  const { losses, mode, world } = scene;
  if (!scene.isHealed || scene.areClientsStopped || !mode.wasAlwaysGuaranteed) return false;
  if (losses?.isToleranceExceeded !== true) return true;
  const groups = new Set(
    world.members.filter((each) => acknowledgementsAt(each) > 0).map(({ name }) => groupOf(name)),
  );
  return [...groups].every((group) => areAllMembersBack(scene, serversIn(scene, group)));
}

function tagOf({ key }: Write): string {
  return /\{.*/.exec(key)?.[0] ?? '';
}
