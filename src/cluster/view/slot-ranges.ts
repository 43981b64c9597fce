/** Sets of slots as text. Pure. */
import { rangesOf, rangeText } from '../../client/cluster-nodes.js';
import { isSlot, SlotSet } from './slots.js';

/** `0-9 20-20`, as CLUSTER GETSLOTMIGRATIONS shows them: every range has both ends. */
export function formatRanges(slots: SlotSet): string {
  return slots
    .ranges()
    .map(({ first, last }) => `${first}-${last}`)
    .join(' ');
}

export function parseRanges(text: string): SlotSet | null {
  const slots = text.split(' ');
  if (!slots.every((range) => /^(0|[1-9]\d*)-(0|[1-9]\d*)$/.test(range))) return null;
  const ranges = rangesOf({ slots });
  return ranges.every(({ first, last }) => first <= last && isSlot(last)) ? SlotSet.ofRanges(ranges) : null;
}

/** `0-9,20`, as in reports and messages. */
export function formatSlots(slots: SlotSet): string {
  return slots.ranges().map(rangeText).join();
}

/** The reverse of {@link formatSlots}. Ignores entries that are not slots. */
export function parseSlots(text: string): SlotSet {
  return SlotSet.ofRanges(rangesOf({ slots: text.match(/\d+(-\d+)?/g) ?? [] }));
}
