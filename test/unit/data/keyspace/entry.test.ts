/** A database behaves like a Map, whatever records move, grow, expire or disappear. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Database } from '../../../../src/data/keyspace/database.js';
import { DEFAULT_ENCODING_LIMITS } from '../../../../src/data/keyspace/encoding-limits.js';
import { Keyspace } from '../../../../src/data/keyspace/keyspace.js';
import { TypeCode, type DetachedValue } from '../../../../src/data/keyspace/value.js';
import { SeededRandom } from '../../../../src/base/platform/virtual/seeded-random.js';
import { textOf } from '../../../../src/data/value-types/string/string.js';
import { removeKey, storeText } from '../../../support/entries.js';

function newDatabase(seed: number): Database {
  return new Keyspace(1, { ...DEFAULT_ENCODING_LIMITS, hashSeed: Int32Array.of(seed, 1) }).databases[0];
}

interface Expected {
  readonly value: string;
  readonly expiresAtMs: number | null;
}

const bytes = (maxLength: number) =>
  fc.string({ unit: fc.nat(255).map((code) => String.fromCharCode(code)), maxLength });
const keys = fc.oneof(
  { weight: 4, arbitrary: fc.nat(20).map((n) => `key:${n}`) },
  bytes(5),
  fc.constantFrom(8300, 40_000, 70_000).map((length) => 'k'.repeat(length)),
);
const values = fc.oneof(
  bytes(60),
  fc.tuple(fc.nat(99), fc.nat(12_000)).map(([n, length]) => `${n}.`.repeat(length).slice(0, length)),
  fc.integer({ min: 8190, max: 8194 }).map((length) => 'v'.repeat(length)),
);

test('a database holds what was stored last, and frozen values what they had, after any changes', async () => {
  const operation = fc.record({
    kind: fc.constantFrom('set', 'splice', 'splice', 'expiry', 'remove', 'rename', 'copy', 'freeze', 'thaw'),
    key: keys,
    other: keys,
    value: values,
    at: fc.nat(),
    removed: fc.nat(),
    expiresAtMs: fc.option(fc.integer({ min: 1, max: 2 ** 45 }), { freq: 2 }),
  });
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 300, size: 'max' }), (operations) => {
      const database = newDatabase(7);
      const model = new Map<string, Expected>();
      const frozen: [DetachedValue, string][] = [];
      const thaw = (): void => {
        for (const [value, text] of frozen.splice(0)) {
          expect(textOf(value) === text).toBe(true);
          value.free();
        }
      };
      for (const { kind, key, other, value, at, removed, expiresAtMs } of operations) {
        const entry = database.named(key).forWrite();
        const known = model.get(key);
        expect(entry.exists).toBe(known !== undefined);
        if (known === undefined || kind === 'set') {
          storeText(database, key, value, expiresAtMs);
          model.set(key, { value, expiresAtMs });
        } else if (kind === 'splice') {
          const from = at % (known.value.length + 1);
          const to = from + (removed % (known.value.length - from + 1));
          entry.makeWritable(TypeCode.String);
          const position = entry.splice(from, to - from, value.length, 0);
          entry.bytes.latin1Write(value, position, value.length);
          model.set(key, { ...known, value: known.value.slice(0, from) + value + known.value.slice(to) });
        } else if (kind === 'expiry') {
          entry.setExpiry(expiresAtMs);
          model.set(key, { ...known, expiresAtMs });
        } else if (kind === 'freeze') frozen.push([entry.freeze(), known.value]);
        else if (kind === 'thaw') thaw();
        else {
          if (kind !== 'remove' && other !== key) {
            database
              .named(other)
              .forWrite()
              .replace(kind === 'copy' ? entry.copy() : entry, expiresAtMs);
            model.set(other, { ...known, expiresAtMs });
          }
          if (kind === 'copy') continue;
          entry.remove();
          model.delete(key);
        }
      }
      thaw();
      const contents = new Map<string, Expected>();
      database.forEach((entry) =>
        contents.set(entry.key, { value: textOf(entry), expiresAtMs: entry.expiresAtMs }),
      );
      expect(contents).toEqual(model);
      expect(database.expiringSize).toBe(
        [...model.values()].filter((one) => one.expiresAtMs !== null).length,
      );
      for (const key of model.keys()) removeKey(database, key);
      expect(database.table.contentBytes).toBe(0);
    }),
    { numRuns: 60 },
  );
});

test('a long key takes little more than its bytes', () => {
  const database = newDatabase(1);
  storeText(database, 'k'.repeat(8300), 'v');
  expect(database.table.contentBytes).toBeLessThan(10_000);
});

describe('a scan', () => {
  test('visits every key that stays, while others are added and removed', () => {
    const random = new SeededRandom('scan');
    for (let round = 0; round < 20; round += 3) {
      const database = newDatabase(random.integer(1 << 30));
      const stays = random.integer(3000);
      const goes = random.integer(30_000);
      for (let i = 0; i < stays; i++) storeText(database, `stays ${i}`, '');
      for (let i = 0; i < goes; i++) storeText(database, `goes ${i}`, '');
      const seen = new Set<string>();
      let [removed, added, cursor] = [0, 0, 0];
      do {
        cursor = database.scan(cursor, 100, ({ key }) => seen.add(key));
        for (let i = 0; i < 300 && removed < goes; i++) removeKey(database, `goes ${removed++}`);
        for (let i = 0; i < round * 20 && added < 20_000; i++) storeText(database, `new ${added++}`, '');
      } while (cursor !== 0);
      expect([...seen].filter((key) => key.startsWith('stays')).length).toBe(stays);
    }
  });

  test('may remove the key that it visits', () => {
    const database = newDatabase(1);
    for (let i = 0; i < 5000; i++) storeText(database, `key:${i}`, '');
    database.forEach((entry) => entry.remove());
    expect(database.size).toBe(0);
  });
});

test.each([
  { keys: 10, left: 10 },
  { keys: 60_000, left: 100 },
  { keys: 60_000, left: 20_000 },
])('random keys have equal chances when a scan has left $left of $keys', ({ keys, left }) => {
  const random = new SeededRandom('chance');
  const database = newDatabase(3);
  expect(database.random(random)).toBeUndefined();
  for (let i = 0; i < keys; i++) storeText(database, `key:${i}`, '');
  const tenths = new Map<string, number>();
  database.forEach((entry) => {
    if (database.size > left) entry.remove();
    else tenths.set(entry.key, Math.floor((10 * tenths.size) / left));
  });
  const counts = new Array<number>(10).fill(0);
  for (let i = 0; i < 10_000; i++) counts[tenths.get(database.random(random)!.key)!]++;
  expect(Math.min(...counts)).toBeGreaterThan(880);
  expect(Math.max(...counts)).toBeLessThan(1120);
});
