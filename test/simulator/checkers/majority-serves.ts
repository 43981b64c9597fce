/**
 * Members of `vedette serve` acknowledge writes whenever serve/majority-table.ts requires it, even during faults. They get a few timeouts
 * for that, counted from the last change of the ground truth.
 */
import type { Scene } from '../run/scene.js';

export function checkMajorityServes(scene: Scene): void {
  const { served } = scene;
  // With `--shards` serve/shards/slot-probes.ts checks this rule for each slot.
  if (served === null) return;
  let isBroken = false;
  served.onPoll.push(() => {
    // After the faults the clients write rarely, and `liveness` takes over.
    if (scene.isHealed || isBroken) return;
    const sinceMs = Math.max(served.changedMs, scene.latestWrite?.acknowledgedMs ?? 0);
    const majority = scene.nowMs - sinceMs > served.outageLimitMs ? served.findMajority() : null;
    if (majority === null) return;
    isBroken = true;
    const outage = `no client has written for ${served.outageLimitMs / 1000} s`;
    scene.violate(
      'majority-serves',
      `${outage}, although ${majority.join(', ')} could serve${served.describe()}`,
    );
  });
}
