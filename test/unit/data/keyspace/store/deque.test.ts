import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Deque } from '../../../../../src/data/keyspace/store/deque.js';

it('a deque behaves as an array', async () => {
  const operation = fc.tuple(fc.constantFrom('pushBack', 'pushFront', 'popBack', 'popFront'), fc.nat(40));
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 40, size: 'max' }), (operations) => {
      const deque = new Deque<number>();
      const model: number[] = [];
      for (const [kind, times] of operations) {
        for (let value = 0; value < times; value++) {
          if (kind === 'popBack') expect(deque.popBack()).toBe(model.pop());
          else if (kind === 'popFront') expect(deque.popFront()).toBe(model.shift());
          else {
            deque[kind](value);
            model.splice(kind === 'pushBack' ? model.length : 0, 0, value);
          }
        }
        expect(deque.toArray()).toEqual(model);
      }
    }),
    { numRuns: 30 },
  );
});
