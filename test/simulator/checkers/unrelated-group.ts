/**
 * A group that has got the address of a server is never touched: its master stays a master with all of its keys, and its replica
 * keeps following it. There is no exception, unless the sentinels run without their guards.
 */
import type { UnrelatedGroup } from '../faults/unrelated-groups.js';
import type { Scene } from '../run/scene.js';

export function checkUnrelatedGroup(scene: Scene): void {
  if (scene.plan.unguarded === 'all') return;
  scene.on('unrelated-group', (group) => {
    scene.emit('counted', 'unrelated groups at reused addresses');
    const check = (): void => {
      const problem = findInterference(group);
      if (problem === null) return;
      scene.off('turn', check);
      scene.violate('unrelated-group', problem);
    };
    scene.on('turn', check);
  });
}

function findInterference({ master, replica, keys }: UnrelatedGroup): string | null {
  if (master.dataService === null || replica.dataService === null) return null;
  const { replication, server } = master.dataService;
  if (replication.asReplica !== null)
    return `${master.name} has become a replica of ${replication.asReplica.link.host}`;
  const followed = replica.dataService.replication.asReplica?.link.host;
  if (followed !== master.address) return `${replica.name} now follows ${followed ?? 'no master'}`;
  return server.keyspace.size < keys.length ? `${master.name} has lost keys` : null;
}
