import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ClusterView } from '../../../../src/cluster/view/cluster-view.js';
import { KnownNode } from '../../../../src/cluster/view/node.js';
import { SlotSet, type Slot } from '../../../../src/cluster/view/slots.js';
import { toNodeId } from '../../../../src/failover/node-ids.js';
import { rangeText } from '../../../../src/client/cluster-nodes.js';

function node(name: string): KnownNode {
  const id = toNodeId(name.padEnd(40, '0'));
  return new KnownNode({ id, shardId: id, host: '127.0.0.1', port: 7000, busPort: 17000 }, 1);
}

/** Slots in a few runs. Their ends are often near both ends of the bitmap, and they often overlap. */
const someSlots = fc
  .array(fc.tuple(fc.oneof(fc.nat(200), fc.integer({ min: 16_200, max: 16_383 })), fc.nat(100)), {
    maxLength: 6,
  })
  .map((runs) => runs.flatMap(([first, length]) => Array.from({ length }, (_, index) => first + index)))
  .map((slots) => ascending(slots.filter((slot) => slot < 16_384)));

function ascending(slots: readonly number[]): Slot[] {
  return [...new Set(slots)].sort((a, b) => a - b) as Slot[];
}

function setOf(slots: readonly Slot[]): SlotSet {
  const set = new SlotSet();
  for (const slot of slots) set.add(slot);
  return set;
}

function expectSlots(set: SlotSet, slots: readonly Slot[]): void {
  expect([...set]).toEqual(slots);
  expect(set.size).toBe(slots.length);
  expect(set.first).toBe(slots[0] ?? null);
  const members = new Set<number>(slots);
  expect(set.ranges().map(({ first }) => first)).toEqual(slots.filter((slot) => !members.has(slot - 1)));
  expect(set.ranges().map(({ last }) => last)).toEqual(slots.filter((slot) => !members.has(slot + 1)));
}

describe('a set of slots', () => {
  it('is combined with another one like a list', async () => {
    const property = fc.property(someSlots, someSlots, (ours, theirs) => {
      const [set, other] = [new SlotSet(setOf(ours).bitmap), setOf(theirs)];
      const shared = ours.filter((slot) => theirs.includes(slot));
      const onlyOurs = ours.filter((slot) => !theirs.includes(slot));
      expectSlots(set.intersection(other), shared);
      expectSlots(set.difference(other), onlyOurs);
      expect(set.isSubsetOf(other)).toBe(onlyOurs.length === 0);
      expectSlots(set, ours);
      set.addAll(other);
      expectSlots(set, ascending([...ours, ...theirs]));
    });
    await fc.assert(property, { seed: 1 });
  });

  it('uses the bit order of the bus', () => {
    const slots = new SlotSet();
    for (const slot of [5461, 5462, 5463] as Slot[]) slots.add(slot);
    expect(slots.bitmap[682]).toBe(0xe0);
    expect(new SlotSet(slots.bitmap).size).toBe(3);
  });

  it('lists its ranges in order', () => {
    const slots = new SlotSet();
    for (const slot of [16383, 0, 1, 2, 7] as Slot[]) slots.add(slot);
    expect(slots.ranges().map(rangeText)).toEqual(['0-2', '7', '16383']);
  });
});

describe('the view of the cluster', () => {
  it('has at most one owner for a slot', () => {
    const view = new ClusterView(node('a'));
    const other = node('b');
    view.add(other);
    const slot = 5 as Slot;
    view.setOwner(slot, view.myself);
    view.unclaimed.add(slot);
    view.setOwner(slot, other);
    expect(view.myself.slots.size).toBe(0);
    expect([...other.slots]).toEqual([5]);
    expect(view.unclaimed.has(slot)).toBe(false);
  });

  it('assigns many slots at once as it does one by one', async () => {
    const changes = fc.array(fc.tuple(someSlots, fc.constantFrom(0, 1, null)), { maxLength: 5 });
    const property = fc.property(changes, (assignments) => {
      const [atOnce, oneByOne] = [true, false].map((isAtOnce) => {
        const nodes = [node('a'), node('b')];
        const view = new ClusterView(nodes[0]);
        view.add(nodes[1]);
        view.unclaimed.addAll(SlotSet.all());
        for (const [slots, index] of assignments) {
          const owner = index === null ? null : nodes[index];
          if (isAtOnce) view.setOwnerOfAll(setOf(slots), owner);
          else for (const slot of slots) view.setOwner(slot, owner);
        }
        return {
          owners: assignments.flatMap(([slots]) => slots.map((slot) => view.ownerOf(slot)?.id)),
          shares: [...view.byOwner(SlotSet.all())].map(([owner, share]) => [owner?.id, share.ranges()]),
          unclaimed: view.unclaimed.ranges(),
        };
      });
      expect(atOnce).toEqual(oneByOne);
    });
    await fc.assert(property, { seed: 1 });
  });

  it('rejects a second node with the same id, and a node as its own master', () => {
    const view = new ClusterView(node('a'));
    const other = node('b');
    view.add(other);
    expect(() => view.add(node('b'))).toThrow('two nodes have the id b');
    expect(() => view.rename(view.myself, other.id)).toThrow('two nodes have the id b');
    expect(() => view.setMaster(other, other)).toThrow('cannot be its own master');
  });

  it('keeps no reference to a removed node', () => {
    const view = new ClusterView(node('a'));
    const other = node('b');
    view.add(other);
    view.setOwner(5 as Slot, other);
    view.importingFrom.set(5 as Slot, other);
    view.myself.role = 'replica';
    view.setMaster(view.myself, other);
    view.remove(other);
    expect(view.find(other.id)).toBeUndefined();
    expect(view.ownerOf(5 as Slot)).toBeNull();
    expect(view.importingFrom.size).toBe(0);
    expect(view.myself.master).toBeNull();
  });
});
