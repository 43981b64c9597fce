import { expect, test } from 'vitest';
import { SlotSet } from '../../../../../src/cluster/view/slots.js';
import { formatSlots } from '../../../../../src/apps/vedette-cli/cluster/node.js';

test('a set counts each slot once, ignores invalid slots and gives ranges', () => {
  const slots = SlotSet.of([3, 1, 2, 2, 9]);
  slots.delete(9);
  slots.delete(9);
  slots.add(16383);
  slots.add(16384);
  expect(slots.size).toBe(4);
  expect([...slots]).toEqual([1, 2, 3, 16383]);
  expect(formatSlots(slots)).toBe('[1-3],[16383]');
  expect(formatSlots(new SlotSet())).toBe('');
});
