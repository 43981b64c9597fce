/** The value of `--slots`, such as `0-99,200,8192-16383`. */
import { InvalidArgumentError } from 'commander';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { SlotSet } from '../../../cluster/view/slots.js';

/** @param earlier the slots of an earlier `--slots` on the same command line */
export function parseSlots(text: string, earlier?: SlotSet): SlotSet {
  const slots = earlier ?? new SlotSet();
  for (const range of text.split(',')) {
    const [, from, to = from] = /^\s*(\d+)(?:-(\d+))?\s*$/.exec(range) ?? [];
    const [first, last] = [Number(from), Number(to)];
    if (!(first <= last && last < SLOT_COUNT))
      throw new InvalidArgumentError(
        `Expected slots from 0 to ${SLOT_COUNT - 1} or ascending ranges, such as 0-99,8192-16383, and not '${range}'.`,
      );
    slots.addAll(SlotSet.ofRanges([{ first, last }]));
  }
  return slots;
}
