/** Numbers in buffers follow the same rules as numbers in strings. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  doubleIn,
  integerIn,
  integerLength,
  writeDouble,
  writeInteger,
} from '../../../../src/base/resp/in-buffer-numbers.js';
import { formatDouble, parseDouble, parseSafeInteger } from '../../../../src/base/resp/numbers.js';

const text = fc.oneof(
  fc.string({ unit: fc.constantFrom(...'0123456789012345-.e+ x'), maxLength: 20 }),
  fc.maxSafeInteger().map(String),
  fc.tuple(fc.integer(), fc.nat(99_999_999)).map(([whole, fraction]) => `${whole}.${fraction}`),
  fc.constantFrom(
    '-0',
    '+inf',
    '-inf',
    '+-1',
    '9007199254740993',
    '0.00000000000000000000001',
    '0.',
    '.5',
    '.',
    '-',
    'inf',
    '9007199254740991',
    '9007199254740992',
    '-9007199254740992',
  ),
);

test('bytes are read as the same numbers as their text', async () => {
  await fc.assert(
    fc.property(text, (given) => {
      const bytes = Buffer.from(`1${given}1`, 'latin1');
      expect(integerIn(bytes, 1, 1 + given.length)).toBe(parseSafeInteger(given));
      expect(doubleIn(bytes, 1, 1 + given.length)).toBe(parseDouble(given));
    }),
    { numRuns: 2000 },
  );
});

test('integers are written with the digits of their text', async () => {
  const nearPowers = fc.tuple(fc.nat(18), fc.integer({ min: -1, max: 1 })).map(([n, step]) => 10 ** n + step);
  await fc.assert(
    fc.property(
      fc.oneof(fc.maxSafeInteger(), fc.integer(), nearPowers, fc.constantFrom(2 ** 63, -1e30, Infinity)),
      (value) => {
        const bytes = Buffer.alloc(24);
        expect(bytes.latin1Slice(1, writeInteger(bytes, 1, value, integerLength(value)))).toBe(String(value));
      },
    ),
    { numRuns: 1000 },
  );
});

test('doubles are written with the characters of their text', async () => {
  const decimal = fc
    .tuple(fc.maxSafeInteger(), fc.nat(15), fc.nat(9))
    .map(([digits, dropped, decimals]) => Math.trunc(digits / 10 ** dropped) / 10 ** decimals);
  const bytes = Buffer.alloc(40);
  await fc.assert(
    fc.property(fc.oneof(fc.double(), decimal, decimal), (value) => {
      expect(bytes.toString('latin1', 1, writeDouble(bytes, 1, value))).toBe(formatDouble(value));
    }),
    { seed: 28, numRuns: 5000 },
  );
});
