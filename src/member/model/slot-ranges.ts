/** Sets of slots in reports and messages, such as `0-99,200,8192-16383`. Pure. */
import * as v from 'valibot';
import { isSlot, rangeText, SlotSet, type Slot } from '../../cluster/view/slots.js';

export const slotRangesShape = v.pipe(v.string(), v.regex(/^[\d,-]*$/));

export function formatSlots(slots: SlotSet): string {
  return slots.ranges().map(rangeText).join();
}

/** Ignores what is no slot. */
export function parseSlots(text: string): SlotSet {
  const slots = new SlotSet();
  for (const [, first, last = first] of text.matchAll(/(\d+)(?:-(\d+))?/g))
    for (let slot = Number(first); slot <= Number(last) && isSlot(slot); slot++) slots.add(slot as Slot);
  return slots;
}
