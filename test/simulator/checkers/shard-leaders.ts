/**
 * The rules of elections for a shard that needs no votes of other masters.
 *
 * - A server leads only in a term that a majority of its shard's voters has promised. The count uses the voters' own state.
 * - The epoch of a winner is greater than that of each winner of an earlier term, because clients and proxies follow the epochs.
 * - A replica outside durable mode leaves these elections, because it has no vote in them and would never replace its master.
 */
import type { Epoch } from '../../../src/failover/epoch.js';
import { membershipsOf } from '../../../src/failover/durable/membership-record.js';
import {
  compareTerms,
  formatTerm,
  NO_TERM,
  type MemberId,
  type Term,
} from '../../../src/failover/durable/term.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import { hasShardElections } from '../plan/plan.js';
import { electsInShard, keepsShardGuarantees } from '../run/leadership.js';
import type { Scene } from '../run/scene.js';

/** A node applies a changed setting in its next turn. */
const MODE_CHANGE_MS = 200;

export function checkShardLeaders(scene: Scene): void {
  if (!hasShardElections(scene.plan)) return;
  const promises = new Map<MemberId, Term>();
  /** By durable group. */
  const winners = new Map<MemberId, { readonly term: Term; readonly epoch: Epoch }>();
  const checkedTerms = new Set<string>();
  scene.on('turn', (member, { cluster, replication: { group } }) => {
    if (cluster === null || !group.isEnabled || !group.hasStarted) return;
    // The checker avoids `status()`, because it runs in every turn.
    const { record, id: memberId, promised } = group['machine'].member;
    if (compareTerms(promised, promises.get(memberId) ?? NO_TERM) > 0) promises.set(memberId, promised);
    if (record === null || !group.isLeading || checkedTerms.has(formatTerm(record.term))) return;
    checkedTerms.add(formatTerm(record.term));
    if (!electsInShard(scene, member) || !keepsShardGuarantees(scene)) return;
    const hasQuorum = membershipsOf(record).some(({ members, acknowledgements }) => {
      const voters = members.filter(({ id }) => compareTerms(promises.get(id) ?? NO_TERM, record.term) >= 0);
      // A minority suffices if the other servers cannot acknowledge a write without it, as in a shard of two.
      return 2 * voters.length > members.length || members.length - voters.length <= acknowledgements;
    });
    if (!hasQuorum)
      scene.violate('shard-leaders', `${member.name} leads in term ${record.term.number} without a majority`);
  });
  const strandedSinceMs = new Map<DataService, number>();
  scene.on('turn', ({ name }, service) => {
    const { cluster, replication } = service;
    if (
      cluster?.view.usesShardElections !== true ||
      replication.group.isEnabled ||
      cluster.view.myself.isMaster
    )
      return void strandedSinceMs.delete(service);
    if (scene.nowMs - strandedSinceMs.getOrInsert(service, scene.nowMs) > MODE_CHANGE_MS)
      scene.violate('shard-leaders', `${name} is not durable, and takes part in no election`);
  });
  scene.on('failover-event', (member, event) => {
    const record = member.dataService?.replication.group.record ?? null;
    if (event.kind !== 'elected' || record === null || !electsInShard(scene, member)) return;
    const former = winners.get(record.group);
    if (former !== undefined && compareTerms(former.term, record.term) >= 0) return;
    winners.set(record.group, { term: record.term, epoch: event.electedEpoch });
    if (former !== undefined && event.electedEpoch <= former.epoch && keepsShardGuarantees(scene))
      scene.violate(
        'shard-leaders',
        `${member.name} wins with epoch ${event.electedEpoch}, after one with ${former.epoch}`,
      );
  });
}
