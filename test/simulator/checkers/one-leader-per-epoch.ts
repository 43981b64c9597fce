/**
 * An epoch has at most one leader: one for each master that sentinels monitor, one in a whole cluster, or one in each shard
 * that elects by itself.
 *
 * A failover that an operator forces on a sentinel takes its epoch without votes, as in Redis Sentinel. The rule does
 * not hold there.
 */
import type { Scene } from '../run/scene.js';
import { losesVotes } from './voters.js';
import { groupOf } from '../plan/server-names.js';
import { electsInShard } from '../run/leadership.js';

export function checkOneLeaderPerEpoch(scene: Scene): void {
  if (losesVotes(scene.plan)) return;
  const leaders = new Map<string, string>();
  const isCluster = scene.plan.kind === 'cluster';
  scene.on('epochs-restarted', () => leaders.clear());
  // A member with corrupt files may get an empty directory, and its new sentinel may then vote in a past epoch.
  if (scene.plan.kind === 'serve')
    scene.on('files-lost', (_name, which) => which === 'all' && leaders.clear());
  scene.on('failover-event', (member, event) => {
    if (event.kind !== 'elected' || !scene.isBuilt || (event.forced && !isCluster)) return;
    const electorate = electsInShard(scene, member) ? groupOf(member.name) : 'cluster';
    const subject = isCluster ? electorate : event.master.name;
    const election = `${subject}/${event.electedEpoch}`;
    const former = leaders.get(election);
    leaders.set(election, event.node);
    if (former === undefined || former === event.node) return;
    const text = `${member.name} leads in epoch ${event.electedEpoch}, which ${former} had won`;
    scene.violate('one-leader-per-epoch', text);
  });
}
