/** Chooses the slots that each source gives to the target of a resharding, as redis-cli does. Pure. */
import { pushAll } from '../../../../base/platform/arrays.js';
import type { SlotSet } from '../../../../cluster/view/slots.js';

export interface SlotOwner {
  readonly slots: SlotSet;
}

export interface PlannedSlot<Node> {
  readonly source: Node;
  readonly slot: number;
}

/**
 * Each source gives its lowest slots, in proportion to its slot count. The largest source compensates for rounding.
 * @returns at most `slotCount` slots; fewer if the sources have fewer or because of rounding
 */
export function planReshard<Node extends SlotOwner>(
  sources: readonly Node[],
  slotCount: number,
): PlannedSlot<Node>[] {
  const total = sources.reduce((sum, { slots }) => sum + slots.size, 0);
  const largestFirst = [...sources].sort((a, b) => b.slots.size - a.slots.size);
  const planned: PlannedSlot<Node>[] = [];
  for (const [index, source] of largestFirst.entries()) {
    // Single precision as in redis-cli, because it affects the result if a share is almost an integer.
    const share = Math.fround(Math.fround(slotCount / total) * source.slots.size);
    const limit = Math.min(index === 0 ? Math.ceil(share) : Math.floor(share), slotCount - planned.length);
    pushAll(
      planned,
      Array.from(source.slots)
        .slice(0, Math.max(0, limit))
        .map((slot) => ({ source, slot })),
    );
  }
  return planned;
}
