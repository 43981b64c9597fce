import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { SlotOwners } from '../../../../../src/proxy/cluster/map/slot-owners.js';
import { SEED } from '../../../../support/fixed-seeds.js';

const SLOTS = 400;

it('the table of blocks gives the same owners as a list of all slots', async () => {
  const slot = fc.nat(SLOTS - 1);
  const claims = fc.array(fc.tuple(slot, slot, fc.constantFrom('a', 'b', 'c')));
  const property = fc.property(claims, (all) => {
    const owners = new SlotOwners<string>();
    const plain = new Array<string | null>(SLOTS).fill(null);
    for (const [from, to, owner] of all) {
      const [first, last] = [Math.min(from, to), Math.max(from, to)];
      const taken: (string | null)[] = [];
      owners.assign(first, last, owner, (former) => taken.push(former));
      expect(taken).toEqual(plain.slice(first, last + 1).filter((former) => former !== owner));
      plain.fill(owner, first, last + 1);
      expect(plain.map((_, each) => owners.of(each))).toEqual(plain);
    }
  });
  await fc.assert(property, { seed: SEED });
});
