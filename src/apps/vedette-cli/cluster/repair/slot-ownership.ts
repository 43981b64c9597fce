/** Makes a node the owner of a slot, regardless of the other nodes' views. */
import { ReplyError } from '../../../../client/reply.js';
import { NodeReplyError } from '../errors.js';
import type { ClusterNode } from '../node.js';

/**
 * Assigns the slot to the node with an epoch above all other claims. The commands form one transaction, because the
 * bus could otherwise assign another owner between DELSLOTS and ADDSLOTS.
 */
export async function claimSlot(node: ClusterNode, slot: number, closesSlot = false): Promise<void> {
  const number = String(slot);
  const commands = [
    ['CLUSTER', 'DELSLOTS', number],
    ['CLUSTER', 'ADDSLOTS', number],
    ...(closesSlot ? [['CLUSTER', 'SETSLOT', number, 'STABLE']] : []),
    ['CLUSTER', 'BUMPEPOCH'],
  ];
  const replies = [['MULTI'], ...commands, ['EXEC']].map((command) => node.request(command));
  const results = (await Promise.all(replies)).at(-1);
  if (results instanceof ReplyError) throw new NodeReplyError(node.address, results.message);
  // Errors of DELSLOTS and BUMPEPOCH are ignored: the slot may have no owner, and the epoch may already be the greatest.
  const added = Array.isArray(results) ? results[1] : null;
  if (added instanceof ReplyError) throw new NodeReplyError(node.address, added.message);
  node.slots.add(slot);
}

/** Removes a slot from a node's table. A slot without an owner is not an error. */
export async function releaseSlot(node: ClusterNode, slot: number): Promise<void> {
  try {
    await node.call('CLUSTER', 'DELSLOTS', String(slot));
  } catch (error) {
    if (!(error instanceof NodeReplyError) || !error.reply.includes('is already unassigned')) throw error;
  }
  node.slots.delete(slot);
}
