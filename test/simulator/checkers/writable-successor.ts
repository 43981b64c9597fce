/**
 * With `cluster-replace-unwritable-master` a living master is replaced only by a replica whose own disk works. Otherwise
 * the members would replace each other for ever when all disks are full.
 */
import type { Scene } from '../run/scene.js';

export function checkWritableSuccessor(scene: Scene): void {
  const { plan } = scene;
  const isOrdered = plan.faults.some(({ kind }) => kind === 'manual-failover');
  if (plan.hasGuards !== true || plan.kind !== 'cluster' || isOrdered) return;
  scene.on('failover-event', ({ name, dataService }, event) => {
    if (event.kind !== 'attempt-started' || dataService === null) return;
    const { cluster, persistence, replication } = dataService;
    const isMasterAlive = cluster?.view.myself.master?.health === 'alive';
    // A replica that holds the only data takes over with any disk.
    if (!isMasterAlive || replication.guard.isRefusing || !persistence.refusesWrites) return;
    scene.violate('writable-successor', `${name} stands against a living master and cannot write itself`);
  });
}
