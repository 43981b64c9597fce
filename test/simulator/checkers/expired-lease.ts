/**
 * Rule `ended-lease`: when a master of `vedette serve` or of a self-electing shard leads, no master of an earlier term has a read lease,
 * however soon it was suspected.
 */
import { compareTerms } from '../../../src/failover/durable/term.js';
import type { Scene } from '../run/scene.js';
import { hasShardElections } from '../plan/plan.js';
import { electsInShard, keepsShardGuarantees } from '../run/leadership.js';

export function checkExpiredLease(scene: Scene): void {
  if (scene.plan.kind !== 'serve' && !hasShardElections(scene.plan)) return;
  scene.on('turn', (member, { replication: { group } }) => {
    const record = group['machine'].leader?.committed ?? null;
    if (record === null || group.servesAlone) return;
    if (scene.machines === null && !(electsInShard(scene, member) && keepsShardGuarantees(scene))) return;
    for (const other of scene.world.members) {
      const replication = other.dataService?.replication;
      const former = replication?.group['machine'].leader?.committed;
      if (former?.group !== record.group || compareTerms(former.term, record.term) >= 0) continue;
      if (replication?.quorumWait.hasLease === true)
        scene.violate('ended-lease', `${member.name} leads, and ${other.name} still answers reads`);
    }
  });
}
