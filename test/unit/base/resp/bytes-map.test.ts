import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BytesMap, BytesSet, hasWeakHash, safeKeyOf } from '../../../../src/base/resp/bytes-map.js';

const LONG = 'x'.repeat(16_383);
const KEYS = ['', 'a', '123456', '1234567', '4294967294', '12345678901', LONG, `${LONG}a`, `${LONG}b`];

describe('BytesMap', () => {
  it('behaves like a Map, order included, for keys of every kind', async () => {
    const step = fc.tuple(
      fc.constantFrom('set', 'set', 'delete', 'clear'),
      fc.constantFrom(...KEYS),
      fc.nat(),
    );
    const property = fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const map = new BytesMap<number>();
      const model = new Map<string, number>();
      for (const [operation, key, value] of steps) {
        if (operation === 'delete') expect(map.delete(key)).toBe(model.delete(key));
        else
          for (const each of [map, model]) void (operation === 'set' ? each.set(key, value) : each.clear());
      }
      expect([...map]).toEqual([...model]);
      expect([[...map.keys()], [...map.values()], map.size]).toEqual([
        [...model.keys()],
        [...model.values()],
        model.size,
      ]);
      for (const key of KEYS) expect([map.has(key), map.get(key)]).toEqual([model.has(key), model.get(key)]);
    });
    await fc.assert(property, { seed: 1, numRuns: 100 });
  });

  it('gives V8 no key whose hash a peer can predict', () => {
    const weak = KEYS.filter(hasWeakHash);
    expect(weak).toEqual(['1234567', '4294967294', `${LONG}a`, `${LONG}b`]);
    const aliases = weak.map(safeKeyOf);
    expect(aliases.filter(hasWeakHash)).toEqual([]);
    expect(new Set(aliases).size).toBe(weak.length);
  });

  it('goes on in a new segment when one is full', () => {
    const map = new BytesMap([['a', 1]]);
    // Millions of real entries would take seconds.
    Object.defineProperty(map['segments'][0], 'size', { value: 2 ** 22 });
    map.set('b', 2).set('a', 3);
    expect(map['segments']).toHaveLength(2);
    expect([...map.values()]).toEqual([3, 2]);
    expect([map.delete('a'), map.has('a'), map.get('b')]).toEqual([true, false, 2]);
  });
});

describe('BytesSet', () => {
  it('has each member once, and lets members be deleted while it is walked', () => {
    const set = new BytesSet([...KEYS, ...KEYS]);
    expect([...set]).toEqual(KEYS);
    for (const member of set) expect(set.delete(member)).toBe(true);
    expect(set.size).toBe(0);
  });
});
