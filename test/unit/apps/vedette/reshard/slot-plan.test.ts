import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  isNearlyEven,
  nextBatches,
  planMoves,
  shortagesAfter,
  slotCountOf,
} from '../../../../../src/apps/vedette/reshard/slot-plan.js';
import { SLOT_COUNT } from '../../../../../src/base/resp/key-slot.js';
import { SEED } from '../../../../support/fixed-seeds.js';

/** Shards whose slots end at these borders. Those from `remaining` on are draining. */
function shardsWith(borders: readonly number[], remaining: number, limitBytes = Infinity, bytesPerSlot = 1) {
  return [...borders, SLOT_COUNT].map((end, index) => {
    const first = index === 0 ? 0 : borders[index - 1];
    const slotBytes = new Map(Array.from({ length: end - first }, (_, at) => [first + at, bytesPerSlot]));
    return {
      name: `s${index}`,
      isDraining: index >= remaining,
      slotBytes,
      baseBytes: 60,
      backlogBytes: 40,
      limitBytes,
    };
  });
}

function limitsOf(shards: readonly { name: string }[], limitBytes: number) {
  return new Map(shards.map(({ name }) => [name, { limitBytes }]));
}

test('planning anew after each batch ends with equal shares, and moves no more than the first plan', async () => {
  const borders = fc.array(fc.nat(SLOT_COUNT), { maxLength: 7 }).map((all) => all.sort((a, b) => a - b));
  const converges = fc.property(borders, fc.nat(), (ends, choice) => {
    const remaining = 1 + (choice % (ends.length + 1));
    const shards = shardsWith(ends, remaining);
    let left = slotCountOf(planMoves(shards));
    while (left > 0) {
      const batches = nextBatches(planMoves(shards));
      const { source, target, slots } = batches[choice % batches.length];
      for (const slot of slots) if (source.slotBytes.delete(slot)) target.slotBytes.set(slot, 1);
      left -= slots.length;
    }
    expect([left, planMoves(shards).length]).toEqual([0, 0]);
    for (const { isDraining, slotBytes } of shards)
      expect(Math.abs(slotBytes.size - (isDraining ? 0 : SLOT_COUNT / remaining))).toBeLessThan(1);
  });
  await fc.assert(converges, { seed: SEED, numRuns: 30 });
});

test('a batch of large slots is short, but never empty', () => {
  expect(slotCountOf(nextBatches(planMoves(shardsWith([8192], 1, Infinity, 2 ** 30))))).toBe(1);
});

test('a small difference is tolerated, but no slot of a draining shard', () => {
  expect(isNearlyEven(shardsWith([8100], 2))).toBe(true);
  expect(isNearlyEven(shardsWith([8000], 2))).toBe(false);
  expect(isNearlyEven(shardsWith([8192, 16_383], 2))).toBe(false);
});

test('a backlog that follows the limit shrinks with it', () => {
  const shards = shardsWith([], 1, 2 ** 30).map((shard) => ({ ...shard, backlogBytes: 2 ** 26 }));
  expect(shortagesAfter(shards, [], limitsOf(shards, 2 ** 26))).toEqual([]);
});

test('a shard lacks memory only if it gains slots, or if its limit shrinks', () => {
  const shrinking = shardsWith([8192], 1, 8200);
  expect(shortagesAfter(shrinking, planMoves(shrinking))).toEqual([
    { name: 's0', neededBytes: 16_484, limitBytes: 8200 },
  ]);
  expect(shortagesAfter(shrinking, planMoves(shrinking), limitsOf(shrinking, 17_000))).toEqual([]);
  const full = shardsWith([8192], 2, 8200);
  expect(shortagesAfter(full, [])).toEqual([]);
  expect(shortagesAfter(full, [], limitsOf(full, 8000))).toHaveLength(2);
});
