/** The table of a database behaves like a Map, whatever records move, grow, expire or disappear. */
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { SeededRandom } from '../../../../src/platform/virtual/seeded-random.js';
import { DEFAULT_ENCODING_LIMITS } from '../../../../src/keyspace/values/encoding-limits.js';
import { KeyTable } from '../../../../src/keyspace/store/key-table.js';
import { LARGEST_SHARED_BYTES, SlabMemory } from '../../../../src/keyspace/store/slab-memory.js';

function newTable(hashSeed: number): KeyTable {
  return new KeyTable({ ...DEFAULT_ENCODING_LIMITS, hashSeed }, false);
}

interface Expected {
  readonly value: string | number;
  readonly expiresAtMs: number | null;
}

const keys = fc.oneof(
  fc.nat(60).map((n) => `key:${n}`),
  fc.string({ unit: fc.nat(255).map((code) => String.fromCharCode(code)), maxLength: 5 }),
  fc.nat(3).map((n) => String(n).repeat(70_000)),
);
const values = fc.oneof(
  fc.integer(),
  fc.string({ unit: fc.nat(255).map((code) => String.fromCharCode(code)), maxLength: 60 }),
  fc.nat(12_000).map((length) => 'v'.repeat(length)),
);
const expiries = fc.option(fc.integer({ min: -5, max: 2 ** 45 }), { freq: 2 });

function contentsOf(table: KeyTable): Map<string, Expected> {
  const contents = new Map<string, Expected>();
  table.forEach(({ key, value, expiresAtMs }) =>
    contents.set(key, { value: value as string | number, expiresAtMs }),
  );
  return contents;
}

test('the table holds what was stored last, after any changes', () => {
  const operation = fc.record({
    kind: fc.constantFrom('set', 'set', 'set', 'value', 'expiry', 'remove'),
    key: keys,
    value: values,
    expiresAtMs: expiries,
  });
  fc.assert(
    fc.property(fc.array(operation, { maxLength: 300, size: 'max' }), (operations) => {
      const table = newTable(7);
      const model = new Map<string, Expected>();
      for (const { kind, key, value, expiresAtMs } of operations) {
        const entry = table.get(key);
        const known = model.get(key);
        expect(entry === undefined).toBe(known === undefined);
        if (entry === undefined || known === undefined) {
          table.add(key, value, 0, 0, expiresAtMs);
          model.set(key, { value, expiresAtMs });
        } else if (kind === 'set') {
          table.replace(entry.locate(), value, expiresAtMs);
          model.set(key, { value, expiresAtMs });
        } else if (kind === 'value') {
          entry.value = value;
          model.set(key, { ...known, value });
        } else if (kind === 'expiry') {
          entry.expiresAtMs = expiresAtMs;
          model.set(key, { ...known, expiresAtMs });
        } else {
          table.remove(entry.locate());
          model.delete(key);
        }
      }
      expect(table.size).toBe(model.size);
      expect(table.expiringSize).toBe([...model.values()].filter((one) => one.expiresAtMs !== null).length);
      expect(contentsOf(table)).toEqual(model);
      for (const key of model.keys()) table.remove(table.find(key));
      expect(table.contentBytes).toBe(0);
    }),
    { numRuns: 60 },
  );
});

test('an entry follows its record when that moves', () => {
  const table = newTable(7);
  table.add('key', 'short', 5, 9, null);
  const first = table.get('key')!;
  const second = table.get('key')!;
  first.value = 'a much longer value than the record had room for at first, so that it moves';
  second.expiresAtMs = 1000;
  expect(first.expiresAtMs).toBe(1000);
  expect(second.value).toBe(first.value);
  expect([first.access, first.snapshotNumber]).toEqual([5, 9]);
  table.remove(second.locate());
  expect(() => first.value).toThrow('the key has been removed');
});

describe('a scan', () => {
  test('visits every key that stays, while others are added and removed', () => {
    const random = new SeededRandom('scan');
    for (let round = 0; round < 20; round++) {
      const table = newTable(random.integer(1 << 30));
      const stays = random.integer(3000);
      const goes = random.integer(30_000);
      for (let i = 0; i < stays; i++) table.add(`stays ${i}`, i, 0, 0, null);
      for (let i = 0; i < goes; i++) table.add(`goes ${i}`, i, 0, 0, null);
      const seen = new Set<string>();
      let removed = 0;
      let added = 0;
      let cursor = 0;
      do {
        cursor = table.scan(cursor, 100, ({ key }) => seen.add(key));
        for (let i = 0; i < 300 && removed < goes; i++) table.remove(table.find(`goes ${removed++}`));
        for (let i = 0; i < round * 20 && added < 20_000; i++) table.add(`new ${added++}`, i, 0, 0, null);
      } while (cursor !== 0);
      expect([...seen].filter((key) => key.startsWith('stays')).length).toBe(stays);
    }
  });

  test('may remove the key that it visits, and others', () => {
    const table = newTable(1);
    for (let i = 0; i < 5000; i++) table.add(`key:${i}`, i, 0, 0, null);
    table.forEach(({ key, value }) => {
      for (const other of [key, `key:${Number(value) + 1}`]) {
        const address = table.find(other);
        if (address !== 0) table.remove(address);
      }
    });
    expect(table.size).toBe(0);
  });
});

test('a random key is one of all keys, with about the same chance', () => {
  const random = new SeededRandom('chance');
  const table = newTable(3);
  expect(table.randomEntry(random)).toBeUndefined();
  for (let i = 0; i < 10; i++) table.add(`key:${i}`, i, 0, 0, null);
  const counts = new Map<string, number>();
  for (let i = 0; i < 10_000; i++) {
    const { key } = table.randomEntry(random)!;
    counts.set(key, (counts.get(key) ?? 0) + 1);
  }
  expect(counts.size).toBe(10);
  expect(Math.min(...counts.values())).toBeGreaterThan(800);
  // Even if nearly everything was removed, a key is found.
  for (let i = 10; i < 50_000; i++) table.add(`key:${i}`, i, 0, 0, null);
  for (let i = 0; i < 49_999; i++) table.remove(table.find(`key:${i}`));
  expect(table.randomEntry(random)?.key).toBe('key:49999');
});

describe('the memory of records', () => {
  test('never overlaps, and is given back when blocks of one size end and another size begins', () => {
    const random = new SeededRandom('blocks');
    const memory = new SlabMemory();
    const blocks = new Map<number, { readonly sizeBytes: number; readonly mark: number }>();
    let faults = 0;
    for (let round = 0; round < 6; round++) {
      const largest = [64, 1200, LARGEST_SHARED_BYTES, 200_000, 300, 2_000_000][round];
      let bytes = 0;
      while (bytes < 5_000_000) {
        const sizeBytes = 8 + random.integer(largest);
        const address = memory.allocate(sizeBytes);
        if (blocks.has(address) || memory.sizeOf(address) < sizeBytes) faults++;
        const mark = random.integer(256);
        const start = (address & 0x1ffff) << 3;
        memory.bytes[address >>> 17].fill(mark, start, start + sizeBytes);
        blocks.set(address, { sizeBytes, mark });
        bytes += sizeBytes;
      }
      for (const [address, { sizeBytes, mark }] of blocks) {
        const start = (address & 0x1ffff) << 3;
        const chunk = memory.bytes[address >>> 17];
        if (chunk[start] !== mark || chunk[start + sizeBytes - 1] !== mark) faults++;
        memory.free(address);
      }
      blocks.clear();
      expect(faults).toBe(0);
      expect(memory.usedBytes).toBe(0);
      expect(memory.reservedBytes).toBeLessThan(4 * 1024 * 1024);
    }
  });
});

test('every size gets a block that is large enough, and large blocks fill their page', () => {
  const memory = new SlabMemory();
  const inPage = (sizeBytes: number): number => Math.floor(65_536 / sizeBytes);
  for (let sizeBytes = 8; sizeBytes <= LARGEST_SHARED_BYTES; sizeBytes += 8) {
    const blockBytes = memory.sizeOf(memory.allocate(sizeBytes));
    expect(blockBytes).toBeGreaterThanOrEqual(sizeBytes);
    if (sizeBytes > 2048) expect(inPage(blockBytes)).toBe(inPage(sizeBytes));
  }
});
