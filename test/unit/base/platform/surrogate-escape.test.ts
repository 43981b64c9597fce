import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeEscaping, encodeUnescaping } from '../../../../src/base/platform/surrogate-escape.js';

/** The bytes at which the rules of UTF-8 change. */
const EDGES = [
  0x41, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xb2, 0xbf, 0xc0, 0xc2, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xff,
];

test('all bytes come back unchanged', async () => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...EDGES), { maxLength: 12 }), (numbers) => {
      const bytes = Buffer.from(numbers).latin1Slice();
      expect(encodeUnescaping(decodeEscaping(bytes))).toBe(bytes);
    }),
    { numRuns: 2000 },
  );
});

test('text is plain UTF-8, also where the second half of a character looks like an escaped byte', () => {
  const text = 'Grüße \ufffd \u{10080} 日本';
  const bytes = Buffer.from(text).latin1Slice();
  expect(decodeEscaping(bytes)).toBe(text);
  expect(encodeUnescaping(text)).toBe(bytes);
});
