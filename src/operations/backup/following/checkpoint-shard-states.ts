/** Turns the states of the masters into those of a checkpoint. Pure. */
import { formatAddress } from '../../../client/address.js';
import { parseHistories } from '../../../replication/dataset/histories.js';
import { SlotSet } from '../../../cluster/view/slots.js';
import type { ShardState, SlotRanges } from '../format/types.js';
import { isNode, type NodeState, type ServerState } from '../taking/server-state.js';
import {
  assignedSlots,
  NO_OWNER,
  ownersOf,
  settledSlots,
  slotSetOf,
  storedRanges,
  targetOf,
} from '../slot-owners.js';

/**
 * @param secondReading the masters' states from a second poll, which began after the first had ended; null if there was none
 * @param silent the slots whose masters do not respond
 * @returns null if slots are moving, and `secondReading` is missing or does not show their targets
 */
export function shardStates(
  masters: readonly ServerState[],
  secondReading: readonly ServerState[] | null,
  silent: SlotRanges = [],
): ShardState[] | null {
  const nodes = masters.filter(isNode);
  if (nodes.length === 0)
    return masters.map((master) => ({ ...positionOf(master), slots: null, arriving: null }));
  const [owners, assigned, settled] = [ownersOf(nodes), assignedSlots(nodes), nodes.map(settledSlots)];
  assigned.deleteAll(slotSetOf(silent));
  const later = nodes.map(({ replid }) =>
    secondReading?.filter(isNode).find((node) => node.replid === replid),
  );
  const targets = new Map<number, number>();
  let laterOwners: Int16Array | null = null;
  for (let slot = 0; slot < owners.length; slot++) {
    const owner = owners[slot];
    if (owner === NO_OWNER ? !assigned.has(slot) : settled[owner].has(slot)) continue;
    if (!later.every((node): node is NodeState => node !== undefined)) return null;
    laterOwners ??= ownersOf(later);
    const laterOwner = laterOwners[slot];
    if (owner === NO_OWNER && laterOwner === NO_OWNER) return null;
    const target = owner === NO_OWNER ? laterOwner : targetOf(later, nodes[owner].myself, slot);
    if (target === NO_OWNER) continue;
    // The keys may have moved on from the target already.
    if (later[target].myself.migrating.has(slot) || ![owner, target, NO_OWNER].includes(laterOwner))
      return null;
    targets.set(slot, target);
  }
  const receivers = new Set(targets.values());
  return nodes.flatMap((node, index) => {
    const slots = storedRanges(SlotSet.where((slot) => owners[slot] === index));
    const offset = receivers.has(index) ? later[index]?.offset : undefined;
    const arriving =
      offset === undefined
        ? null
        : { offset, slots: storedRanges(SlotSet.where((slot) => targets.get(slot) === index)) };
    return slots.length === 0 && arriving === null ? [] : [{ ...positionOf(node), slots, arriving }];
  });
}

function positionOf({ replid, offset, address, info }: ServerState) {
  const writesEnd = parseHistories(info.get('dataset_writes_end') ?? '').at(0);
  const acknowledged = writesEnd?.replid === replid ? writesEnd.end - 1 : undefined;
  return { replid, offset, master: formatAddress(address), acknowledged };
}
