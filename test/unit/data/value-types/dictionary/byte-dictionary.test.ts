import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DEFAULT_ENCODING_LIMITS } from '../../../../../src/data/keyspace/encoding-limits.js';
import { DetachedValue, TypeCode } from '../../../../../src/data/keyspace/value.js';
import { ByteDictionary, NO_ENTRY } from '../../../../../src/data/value-types/dictionary/byte-dictionary.js';

/** A dictionary with strings. */
class Texts {
  readonly bytes = new ByteDictionary(DEFAULT_ENCODING_LIMITS.hashSeed);

  freeze(): DetachedValue {
    const value = new DetachedValue(TypeCode.Hash, DEFAULT_ENCODING_LIMITS);
    value.setLarge(this.bytes);
    return value.freeze();
  }

  set(key: string, value: string): boolean {
    const address = this.bytes.findOrAdd(Buffer.from(key, 'latin1'), 0, key.length, value.length);
    const { entries } = this.bytes;
    entries.bytesOf(address).latin1Write(value, entries.valueStart(address), value.length);
    return this.bytes.isNew;
  }

  get(key: string): string | undefined {
    const address = this.bytes.find(Buffer.from(key, 'latin1'), 0, key.length);
    return address === NO_ENTRY ? undefined : this.bytes.entries.value(address);
  }

  remove(key: string): boolean {
    return this.bytes.remove(Buffer.from(key, 'latin1'), 0, key.length);
  }

  contents(): Map<string, string> {
    return contentsOf(this.bytes);
  }
}

function contentsOf(dictionary: ByteDictionary): Map<string, string> {
  const { size, entries } = dictionary;
  const addressesInOrder = Array.from({ length: size }, (_, position) => dictionary.at(position));
  return new Map(addressesInOrder.map((address) => [entries.key(address), entries.value(address)]));
}

function filled(count: number): Texts {
  const texts = new Texts();
  for (let i = 0; i < count; i++) texts.set(`key:${i}`, String(i));
  return texts;
}

describe('ByteDictionary', () => {
  it('behaves as a Map, and its views never change', async () => {
    const operation = fc.record({
      kind: fc.constantFrom('set', 'set', 'set', 'remove', 'get', 'freeze'),
      key: fc
        .oneof(fc.string({ maxLength: 9 }), fc.nat(300).map(String))
        .filter((key) => !/[^\0-\xff]/.test(key)),
      length: fc.oneof(fc.nat(40), fc.constantFrom(3000, 9000, 70_000)),
    });
    await fc.assert(
      fc.property(fc.array(operation, { maxLength: 1500, size: 'max' }), (operations) => {
        const texts = new Texts();
        const model = new Map<string, string>();
        const views: [DetachedValue, Map<string, string>][] = [];
        operations.forEach(({ kind, key, length }, number) => {
          const value = String(number).padEnd(length, 'x').slice(0, length);
          if (kind === 'set') {
            expect(texts.set(key, value)).toBe(!model.has(key));
            model.set(key, value);
          } else if (kind === 'remove') {
            expect(texts.remove(key)).toBe(model.delete(key));
          } else if (kind === 'get') {
            expect(texts.get(key)).toBe(model.get(key));
          } else if (views.length < 10) {
            views.push([texts.freeze(), new Map(model)]);
          }
        });
        expect(texts.contents()).toEqual(model);
        for (const [view, then] of views) {
          expect(contentsOf(view.large as ByteDictionary)).toEqual(then);
          view.free();
        }
        for (const key of model.keys()) expect(texts.remove(key)).toBe(true);
        expect(texts.bytes.size).toBe(0);
      }),
      { numRuns: 30 },
    );
  });

  it('gives back the memory of removed and replaced entries', () => {
    const texts = filled(100_000);
    const fullBytes = texts.bytes.sizeBytes;
    for (let round = 0; round < 5; round++) {
      for (let i = 0; i < 100_000; i++) texts.set(`key:${i}`, 'x'.repeat(5 + ((i + round) % 3) * 4));
    }
    expect(texts.bytes.sizeBytes).toBeLessThan(2.5 * fullBytes);
    for (let i = 0; i < 99_990; i++) texts.remove(`key:${i}`);
    expect(texts.contents().size).toBe(10);
    expect(texts.bytes.sizeBytes).toBeLessThan(fullBytes / 10);
  });

  it('returns every entry that exists during a whole scan, for any changes between the calls', async () => {
    await fc.assert(
      fc.property(
        fc.iterator(fc.nat(1000), { minLength: Infinity }),
        fc.integer({ min: 1, max: 50 }),
        (numbers, step) => {
          const next = (): number => numbers.next().value ?? 0;
          const texts = filled(300);
          const staying = new Set(texts.contents().keys());
          const seen = new Set<string>();
          let added = 300;
          let cursor = 0;
          do {
            // As HSCAN does.
            const end = cursor === 0 ? texts.bytes.size : Math.min(cursor, texts.bytes.size);
            cursor = Math.max(0, end - step);
            for (let at = cursor; at < end; at++) seen.add(texts.bytes.entries.key(texts.bytes.at(at)));
            for (let changes = next() % 60; changes > 0; changes--) {
              if (next() % 3 === 0) {
                texts.set(`key:${added++}`, '');
              } else if (texts.bytes.size > 0) {
                const victim = texts.bytes.entries.key(texts.bytes.at(next() % texts.bytes.size));
                texts.remove(victim);
                staying.delete(victim);
              }
            }
          } while (cursor !== 0);
          for (const key of staying) expect(seen).toContain(key);
        },
      ),
      { numRuns: 50 },
    );
  });
});
