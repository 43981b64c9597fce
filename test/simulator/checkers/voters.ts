/**
 * Finds the sentinel that really sent a vote. A candidate names the peer at the address that it queried, but addresses can be reassigned.
 */
import type { NodeId } from '../../../src/failover/node-ids.js';
import type { AnyPlan } from '../plan/plan.js';
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';

export function voterOf(
  { world }: Scene,
  candidate: SimulatedMember,
  { master, voter }: { readonly master: { readonly name: string }; readonly voter: NodeId },
): NodeId {
  const peer = candidate.sentinelService?.sentinel.masters.get(master.name)?.peers.get(voter);
  const sentinels = world.members.flatMap(({ sentinelService }) => sentinelService?.sentinel ?? []);
  return sentinels.find(({ processId }) => processId === peer?.process?.id)?.myId ?? voter;
}

/** Under `vedette serve` a voter's file goes with its disk, and the list of members may change. */
export function losesVotes(plan: AnyPlan): boolean {
  const { kind, faults, trials = [] } = plan;
  const losesDisk = faults.some(
    (fault) =>
      fault.kind === 'operator' ||
      fault.kind === 'replacement' ||
      (fault.kind === 'relocation' && !fault.keepsDisk),
  );
  const harmsFile = faults.some((fault) => fault.kind === 'damage' && fault.file === 'state');
  return kind === 'serve' && (losesDisk || harmsFile || forgetsVotes(plan) || trials.length > 0);
}

/** As in Redis, a sentinel or a node cannot see that its file has its id but an earlier vote. No write depends on these votes. */
export function forgetsVotes({ faults }: AnyPlan): boolean {
  return faults.some((fault) => fault.kind === 'damage' && ['configuration', 'nodes'].includes(fault.file));
}
