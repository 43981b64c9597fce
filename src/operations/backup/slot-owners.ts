/** Determines where the keys of each slot are, from each master's own line in CLUSTER NODES. Pure. */
import { rangesOf, type NodeView } from '../../client/cluster-nodes.js';
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import { SlotSet } from '../../cluster/view/slots.js';

export interface SlotClaim {
  readonly myself: NodeView;
}

export const NO_OWNER = -1;

/** For each slot, the index of the master that claims it. Of two claims, the one with the higher epoch wins. */
export function ownersOf(masters: readonly SlotClaim[]): Int16Array {
  const owners = new Int16Array(SLOT_COUNT).fill(NO_OWNER);
  const byEpoch = [...masters.entries()].sort(([, a], [, b]) => a.myself.configEpoch - b.myself.configEpoch);
  for (const [index, { myself }] of byEpoch) {
    for (const { first, last } of rangesOf(myself)) owners.fill(index, first, last + 1);
  }
  return owners;
}

/** The slots of which a node has all keys: it owns them, and sends none away. */
export function settledSlots({ myself }: SlotClaim): SlotSet {
  return SlotSet.ofRanges(rangesOf(myself)).difference(SlotSet.of(myself.migrating.keys()));
}

/** The slots that have an owner in the view of any master. */
export function assignedSlots(masters: readonly { readonly nodes: readonly NodeView[] }[]): SlotSet {
  return SlotSet.ofRanges(masters.flatMap(({ nodes }) => nodes.flatMap(rangesOf)));
}

/** A slot whose owner is not among the masters; null if they are complete. */
export function unownedSlot(
  masters: readonly (SlotClaim & { readonly nodes: readonly NodeView[] })[],
): number | null {
  const [owners, assigned] = [ownersOf(masters), assignedSlots(masters)];
  if (assigned.size === 0) return 0;
  const ids = new Set(masters.map(({ myself }) => myself.id));
  // A slot that changes its owner between two responses is claimed by neither, but both nodes are among the masters.
  const absent = masters.flatMap(({ nodes }) => nodes.filter(({ id }) => !ids.has(id)).flatMap(rangesOf));
  for (const { first, last } of absent) {
    const at = owners.subarray(first, last + 1).indexOf(NO_OWNER);
    if (at !== -1) return first + at;
  }
  return null;
}

/** The index of the master to which the owner sends the keys of a slot; {@link NO_OWNER} if there is none. */
export function targetOf(masters: readonly SlotClaim[], owner: NodeView, slot: number): number {
  const named = masters.findIndex(({ myself }) => myself.id === owner.migrating.get(slot));
  // After a failover of the target the owner may still name the former master.
  return named !== -1
    ? named
    : masters.findIndex(({ myself }) => myself.id !== owner.id && myself.importing.has(slot));
}

export function slotSetOf(ranges: readonly (readonly [first: number, last: number])[]): SlotSet {
  return SlotSet.ofRanges(ranges.map(([first, last]) => ({ first, last })));
}

export function storedRanges(slots: SlotSet): [first: number, last: number][] {
  return slots.ranges().map(({ first, last }) => [first, last]);
}
