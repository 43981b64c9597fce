/** The index of keys by slot always has the keys of the database, the newest first. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Keyspace } from '../../../../src/data/keyspace/keyspace.js';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { DEFAULT_ENCODING_LIMITS } from '../../../../src/data/keyspace/encoding-limits.js';
import { removeKey, storeText } from '../../../support/entries.js';

function slottedKeyspace(): Keyspace {
  return new Keyspace(1, DEFAULT_ENCODING_LIMITS, true);
}

/** Compares the index with a model: the keys in order of insertion. */
function expectSameAs(keyspace: Keyspace, model: ReadonlySet<string>): void {
  const index = keyspace.slotIndex!;
  const bySlot = new Map<number, string[]>();
  for (const key of model) {
    const slot = keySlot(key);
    bySlot.set(slot, [key, ...(bySlot.get(slot) ?? [])]);
  }
  expect(index.occupiedSlots()).toEqual([...bySlot.keys()].sort((a, b) => a - b));
  for (const [slot, keys] of bySlot) {
    expect(index.keysIn(slot)).toEqual(keys);
    expect(index.countIn(slot)).toBe(keys.length);
    expect(index.keysIn(slot, 2)).toEqual(keys.slice(0, 2));
  }
}

test('the index behaves as a list per slot for any additions, replacements, deletions, flushes and expiries', async () => {
  const operation = fc.record({
    kind: fc.constantFrom('set', 'set', 'set', 'delete', 'delete', 'expire', 'flush', 'install'),
    // Some slots get many keys, and many slots get few.
    key: fc.oneof(
      fc.nat(40).map((n) => `{a}${n}`),
      fc.nat(300).map(String),
      fc.string({ maxLength: 4 }),
    ),
  });
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 400, size: 'max' }), (operations) => {
      const keyspace = slottedKeyspace();
      const [database] = keyspace.databases;
      const model = new Set<string>();
      for (const { kind, key } of operations) {
        switch (kind) {
          case 'set':
            storeText(database, key, 'value');
            model.add(key);
            break;
          case 'delete':
            expect(removeKey(database, key)).toBe(model.delete(key));
            break;
          case 'expire': {
            const entry = database.get(key);
            if (entry === undefined) break;
            entry.setExpiry(keyspace.nowMs + 1);
            keyspace.nowMs += 2;
            expect(database.exists(key)).toBe(false);
            model.delete(key);
            break;
          }
          case 'flush':
            // A flush is rare, because otherwise the database never fills.
            if (model.size < 100) break;
            database.flush();
            model.clear();
            break;
          case 'install': {
            const copy = keyspace.emptyCopy();
            for (const kept of model) storeText(copy.databases[0], kept, 'loaded');
            database.replaceTable(copy.databases[0].table);
            break;
          }
        }
      }
      expectSameAs(keyspace, model);
    }),
    { numRuns: 100 },
  );
});

test('the index stays correct while the number of keys grows and shrinks over many chunks', () => {
  const keyspace = slottedKeyspace();
  const [database] = keyspace.databases;
  const model = new Set<string>();
  const count = 30_000;
  const emptyBytes = database.table.overheadBytes;
  for (let i = 0; i < count; i++) {
    storeText(database, `key:${i}`, '');
    model.add(`key:${i}`);
  }
  for (let i = 0; i < count; i++) {
    if (i % 10 === 3) continue;
    removeKey(database, `key:${i}`);
    model.delete(`key:${i}`);
  }
  expectSameAs(keyspace, model);
  for (const key of model) removeKey(database, key);
  expectSameAs(keyspace, new Set());
  expect(database.table.overheadBytes - emptyBytes).toBeLessThan(100_000);
});

test('a keyspace without cluster mode has no index and no memory for it', () => {
  const keyspace = new Keyspace(16, DEFAULT_ENCODING_LIMITS);
  expect(keyspace.slotIndex).toBeNull();
  expect(keyspace.databases.every(({ table }) => table.slots === null)).toBe(true);
});
