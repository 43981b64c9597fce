import { expect, it } from 'vitest';
import { hashKey } from '../../../../../src/data/keyspace/store/key-hash.js';
import { ByteDictionary, NO_ENTRY } from '../../../../../src/data/value-types/dictionary/byte-dictionary.js';

it('distinguishes keys that differ only in zero bytes, length or the highest bit', () => {
  const keys = ['', '\0', '\0\0', '\0\0\0', '\0\0\0\0', 'abc', 'abc\0', 'ab\xff', 'ab\x7f'];
  expect(new Set(keys.map((key) => hashKey(key, Int32Array.of(5, 6)))).size).toBe(keys.length);
});

it('may be the same for two keys, which a dictionary still distinguishes', () => {
  const seed = Int32Array.of(99, 7);
  const byHash = new Map<number, string>();
  let pair: [string, string] | null = null;
  for (let i = 0; pair === null; i++) {
    const key = `k${i}`;
    const hash = hashKey(key, seed);
    const other = byHash.get(hash);
    if (other !== undefined) pair = [other, key];
    byHash.set(hash, key);
  }
  const dictionary = new ByteDictionary(seed);
  const [first, second] = pair.map((key) => Buffer.from(key));
  for (const key of [first, second]) {
    dictionary.findOrAdd(key, 0, key.length, 0);
    expect(dictionary.isNew).toBe(true);
  }
  expect(dictionary.remove(first, 0, first.length)).toBe(true);
  expect(dictionary.find(first, 0, first.length)).toBe(NO_ENTRY);
  expect(dictionary.entries.key(dictionary.find(second, 0, second.length))).toBe(pair[1]);
});

it('depends on both words of the seed', () => {
  const seeds = [Int32Array.of(1, 1), Int32Array.of(1, 2), Int32Array.of(2, 1)];
  expect(new Set(seeds.map((seed) => hashKey('key', seed))).size).toBe(3);
});
