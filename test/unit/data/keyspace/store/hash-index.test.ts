import { expect, test } from 'vitest';
import { HashIndex } from '../../../../../src/data/keyspace/store/hash-index.js';

test.each([1, 3, 10, 64, Infinity])(
  'a scan in steps of %d finds each reference once, also in a run that wraps around',
  (count) => {
    for (const size of [12, 700, 20_000]) {
      const index = new HashIndex();
      const references = Array.from({ length: size }, (_, i) => i + 1);
      // The hashes just below 0 have the last slot as their home.
      for (const n of references) index.insert(n <= 8 ? n - 6 : Math.imul(n * n, 0x9e3779b1), n);
      const steps: number[][] = [];
      let cursor = 0;
      do {
        const found: number[] = [];
        cursor = index.scan(cursor, count, found);
        steps.push(found);
      } while (cursor !== 0);
      expect(
        steps
          .flat()
          .sort((a, b) => a - b)
          .join(),
      ).toBe(references.join());
      expect(steps.slice(0, -1).every(({ length }) => length >= count)).toBe(true);
    }
  },
);
