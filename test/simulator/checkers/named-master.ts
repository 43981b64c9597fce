/**
 * The epoch at a member's Sentinel port never decreases, and increases with each change of master. A restarted member has caught up when it
 * is ready. In the end each port names the leader.
 */
import { addressOf } from '../../../src/member/model/member-list.js';
import type { Announcement } from '../../../src/member/model/status-report.js';
import { isSharded } from '../plan/plan.js';
import type { Scene } from '../run/scene.js';

export function checkNamedMaster(scene: Scene): void {
  const { machines: served } = scene;
  // Members with `--shards` have no Sentinel port.
  if (served === null || isSharded(scene.plan)) return;
  const { world } = served;
  const reports = () =>
    [...world.machines].flatMap(([host, { member }]) =>
      world.isRunning(host) && member !== null ? [member.report] : [],
    );
  const shown = new Map<string, Announcement & { readonly runId: string }>();
  served.onPoll.push(() => {
    for (const { name, id, runId, isReady, sentinel } of reports()) {
      const before = shown.get(`${name} ${id}`);
      if (sentinel === null || (before?.runId !== runId && !isReady)) continue;
      const { master, epoch } = sentinel;
      if (before !== undefined && epoch < before.epoch + Number(master !== before.master))
        scene.violate(
          'named-master',
          `${name} names ${master} in epoch ${epoch}, after ${before.master} in epoch ${before.epoch}`,
        );
      shown.set(`${name} ${id}`, { master, epoch, runId });
    }
  });
  scene.on('settled', () => {
    for (const { name, isReady, sentinel } of reports())
      if (isReady && sentinel !== null && !world.masters.includes(addressOf(sentinel.master, 'server').host))
        scene.violate('named-master', `${name} still names ${sentinel.master}`);
  });
}
