/** Counts the keys that a master has of some slots. Redis 8 hides those of a slot that it neither owns nor imports. */
import { ReplyError } from '../../../../client/reply.js';
import { countKeys } from '../check.js';
import { NodeReplyError } from '../errors.js';
import type { ClusterNode } from '../node.js';

const FIRST_HIDING_MAJOR_VERSION = 8;

export async function countHeldKeys(
  node: ClusterNode,
  slots: readonly number[],
): Promise<Map<number, number>> {
  const counts = await countKeys(node, slots);
  const hidden = slots.filter(
    (slot) => !node.slots.has(slot) && !node.importing.has(slot) && !node.migrating.has(slot),
  );
  // Valkey and Vedette report a version of Redis 7.
  const majorVersion = Number.parseInt((await node.info('redis_version')) ?? '', 10);
  if (hidden.length === 0 || majorVersion < FIRST_HIDING_MAJOR_VERSION) return counts;
  // In a transaction no client sees the slot open.
  const commands = hidden.flatMap((slot) => [
    ['CLUSTER', 'SETSLOT', String(slot), 'IMPORTING', node.id],
    ['CLUSTER', 'COUNTKEYSINSLOT', String(slot)],
    ['CLUSTER', 'SETSLOT', String(slot), 'STABLE'],
  ]);
  const replies = await Promise.all(
    [['MULTI'], ...commands, ['EXEC']].map((command) => node.request(command)),
  );
  const results = replies.at(-1);
  const error = [...replies, ...(Array.isArray(results) ? results : [])].find(
    (each) => each instanceof ReplyError,
  );
  if (error instanceof ReplyError || !Array.isArray(results))
    throw new NodeReplyError(node.address, error instanceof ReplyError ? error.message : 'EXEC has failed');
  for (const [index, slot] of hidden.entries()) counts.set(slot, Number(results[3 * index + 1]));
  return counts;
}

export async function countHeldKeysOf(node: ClusterNode, slot: number): Promise<number> {
  return (await countHeldKeys(node, [slot])).get(slot) ?? 0;
}
