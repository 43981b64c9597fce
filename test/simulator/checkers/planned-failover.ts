/**
 * With `data-loss-guards`, SENTINEL FAILOVER in a healthy group loses no acknowledged write: a saved file is not enough. A group is
 * healthy if the plan has no other faults than mount points and changes of settings.
 */
import type { FaultKind } from '../faults/fault.js';
import { finalMasters } from '../run/final-masters.js';
import type { Scene } from '../run/scene.js';

const HARMLESS_FAULTS: readonly FaultKind[] = ['manual-failover', 'mount', 'setting'];

export function checkPlannedFailover(scene: Scene): void {
  const { kind, unguarded, faults, trials = [], durability } = scene.plan;
  if (kind !== 'sentinel' || unguarded === 'all' || durability !== undefined) return;
  if (![...faults, ...trials].every((fault) => HARMLESS_FAULTS.includes(fault.kind))) return;
  scene.on('settled', () => {
    const databases = finalMasters(scene).map(({ service }) => service.server.keyspace.databases[0]);
    const lost = scene.writes.acknowledged.filter(({ key }) => !databases.some((each) => each.exists(key)));
    if (lost.length > 0)
      scene.violate('planned-failover', `the master lacks ${lost.length} writes, first ${lost[0].key}`);
  });
}
