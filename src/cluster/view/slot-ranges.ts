/** Ranges of slots as text: `0-9 20-20`, as CLUSTER GETSLOTMIGRATIONS shows them. */
import { parseInteger } from '../../engine/commands/arguments.js';
import { isSlot, SlotSet, type Slot } from './slots.js';

/** Every range has both ends, also one of a single slot. */
export function formatRanges(slots: SlotSet): string {
  return slots
    .ranges()
    .map(({ first, last }) => `${first}-${last}`)
    .join(' ');
}

/** Null if the text is not a list of ranges. */
export function parseRanges(text: string): SlotSet | null {
  const slots = new SlotSet();
  for (const range of text.split(' ')) {
    const [, first = '', last = ''] = /^([0-9]{1,5})-([0-9]{1,5})$/.exec(range) ?? [];
    const [from, to] = [parseInteger(first), parseInteger(last)];
    if (!isSlot(from) || !isSlot(to) || from > to) return null;
    for (let slot: number = from; slot <= to; slot++) slots.add(slot as Slot);
  }
  return slots;
}
