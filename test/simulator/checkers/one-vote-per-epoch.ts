/**
 * A node votes at most once in an epoch, even if it crashes in between. Votes are counted by the voter's id across all
 * its processes, from the events of voters and of candidates.
 */
import type { Scene } from '../run/scene.js';
import { forgetsVotes, voterOf } from './voters.js';

export function checkOneVotePerEpoch(scene: Scene): void {
  // If several sentinels share an id, each may vote.
  if (scene.plan.kind === 'sentinel' && scene.plan.topology.copies !== undefined) return;
  if (forgetsVotes(scene.plan)) return;
  const votes = new Map<string, string>();
  const isCluster = scene.plan.kind === 'cluster';
  const count = (voter: string, masterName: string, epoch: bigint, candidate: string): void => {
    const vote = `${voter}/${isCluster ? 'cluster' : masterName}/${epoch}`;
    const former = votes.get(vote);
    votes.set(vote, candidate);
    if (former === undefined || former === candidate) return;
    const text = `${voter} voted for ${former} and for ${candidate} in epoch ${epoch}`;
    scene.violate('one-vote-per-epoch', text);
  };
  scene.on('failover-event', (member, event) => {
    if (event.kind === 'vote-cast') count(event.node, event.master.name, event.votedEpoch, event.candidate);
    if (event.kind === 'vote-received') {
      count(voterOf(scene, member, event), event.master.name, event.votedEpoch, event.candidate);
    }
  });
}
