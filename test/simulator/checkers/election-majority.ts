/**
 * No node leads without votes. A sentinel needs a majority of all sentinels and at least the quorum. A cluster replica
 * needs a majority of the masters that have slots, unless its shard elects by itself (shard-leaders.ts).
 *
 * The count uses the events of voters and of candidates that received votes, never the winner's own count.
 */
import type { Scene } from '../run/scene.js';
import { voterOf } from './voters.js';
import { electsInShard } from '../run/leadership.js';

export function checkElectionMajority(scene: Scene): void {
  const voters = new Map<string, Set<string>>();
  /** By candidate, as of its last attempt. */
  const needsVotes = new Map<string, boolean>();
  const { plan } = scene;
  // The number of voters changes with the list of members.
  if (plan.kind === 'serve') return;
  const electionOf = (masterName: string, candidate: string, epoch: bigint): Set<string> => {
    const election = `${plan.kind === 'sentinel' ? masterName : ''}/${candidate}/${epoch}`;
    const known = voters.get(election) ?? new Set<string>();
    voters.set(election, known);
    return known;
  };
  scene.on('failover-event', (member, event) => {
    if (event.kind === 'attempt-started') needsVotes.set(member.name, !electsInShard(scene, member));
    if (event.kind === 'vote-cast')
      electionOf(event.master.name, event.candidate, event.votedEpoch).add(event.node);
    if (event.kind === 'vote-received')
      electionOf(event.master.name, event.candidate, event.votedEpoch).add(voterOf(scene, member, event));
    if (event.kind !== 'elected' || plan.kind === 'replication' || !scene.isBuilt) return;
    if (event.forced && plan.kind === 'sentinel') return;
    if (needsVotes.get(member.name) === false) return;
    const votes = electionOf(event.master.name, event.node, event.electedEpoch).size;
    const electorate = plan.kind === 'sentinel' ? plan.topology.sentinels : plan.topology.masters;
    const majority = Math.floor(electorate / 2) + 1;
    const needed = plan.kind === 'sentinel' ? Math.max(majority, plan.topology.quorum) : majority;
    if (votes >= needed) return;
    const text = `${member.name} leads in epoch ${event.electedEpoch} with ${votes} of ${needed} needed votes`;
    scene.violate('election-majority', text);
  });
}
