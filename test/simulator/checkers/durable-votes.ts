/**
 * A vote is durable before it is sent: when a node reports or receives a vote, the voter's file as a power failure
 * would leave it contains the epoch.
 */
import { textOfReplacedFile } from '../../../src/base/platform/in-place-file-replacement.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Scene } from '../run/scene.js';
import { DIRECTORY } from '../serve/served-world.js';
import { losesVotes, voterOf } from './voters.js';

export function checkDurableVotes(scene: Scene): void {
  // If several sentinels share an id, a vote cannot be assigned to one of them.
  if (scene.plan.kind === 'sentinel' && scene.plan.topology.copies !== undefined) return;
  if (losesVotes(scene.plan)) return;
  /** By the id that votes contain. */
  const members = new Map<string, SimulatedMember>();
  scene.on('failover-event', (member, event) => {
    members.set(event.node, member);
    if (event.kind !== 'vote-cast' && event.kind !== 'vote-received') return;
    const voter = event.kind === 'vote-cast' ? member : members.get(voterOf(scene, member, event));
    if (voter === undefined) return;
    const durable = durableVoteEpoch(voter, event.master.name);
    if (durable >= event.votedEpoch) return;
    const text = `${voter.name} has voted in epoch ${event.votedEpoch}; the durable epoch is ${durable}`;
    scene.violate('durable-votes', text);
  });
}

/** The epoch of the last vote that would survive a power failure. */
function durableVoteEpoch(voter: SimulatedMember, masterName: string): bigint {
  const isClusterNode = voter.kind === 'server';
  const directory = voter.definition.part === undefined ? `/${voter.name}` : DIRECTORY;
  const file = voter.durableText(isClusterNode ? `${directory}/nodes.conf` : voter.configPath);
  const text = textOfReplacedFile(Buffer.from(file ?? '', 'latin1')).latin1Slice();
  const pattern = isClusterNode ? /lastVoteEpoch (\d+)/ : new RegExp(`leader-epoch ${masterName} (\\d+)`);
  return BigInt(pattern.exec(text)?.[1] ?? 0);
}
