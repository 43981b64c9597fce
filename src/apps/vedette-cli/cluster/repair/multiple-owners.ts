/**
 * Repairs a slot that several masters claim or have keys of. The claimant with the most keys keeps it and receives the other
 * keys. A master that only has keys does not get the slot, because the claimant would delete those that clients use.
 */
import type { ClusterNode } from '../node.js';
import { countHeldKeysOf } from './slot-key-counts.js';
import { releaseSlot, claimSlot } from './slot-ownership.js';
import type { RepairContext } from './context.js';

export async function repairMultipleOwners(
  context: RepairContext,
  slot: number,
  owners: readonly ClusterNode[],
): Promise<boolean> {
  const { session, cluster } = context;
  session.report.info(`>>> Fixing multiple owners for slot ${slot}...`);
  const counts = new Map<ClusterNode, number>();
  for (const node of cluster.masters) counts.set(node, await countHeldKeysOf(node, slot));
  const claimants = owners.filter(({ slots }) => slots.has(slot));
  const [owner] = [...(claimants.length > 0 ? claimants : owners)].sort(
    (a, b) => counts.get(b)! - counts.get(a)!,
  );
  if (owner === undefined) return false;
  session.report.info(`>>> Setting slot ${slot} owner: ${owner.address}`);
  await claimSlot(owner, slot);
  for (const node of cluster.masters) {
    if (node === owner) continue;
    await releaseSlot(node, slot);
    await node.setSlot(slot, 'NODE', owner);
    if (counts.get(node)! === 0) continue;
    // A node redirects MIGRATE to the owner unless the slot is open.
    await node.setSlot(slot, 'IMPORTING', owner);
    await context.moveKeys({ slot, source: node, target: owner });
    await node.closeSlot(slot);
  }
  return true;
}
