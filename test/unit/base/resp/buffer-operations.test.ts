/** Copies and comparisons by words must agree with those of Buffer at every length and alignment. */
import { expect, test } from 'vitest';
import { compareRanges, copyBytes, equalBytes } from '../../../../src/base/resp/buffer-operations.js';

const source = Buffer.from(Array.from({ length: 300 }, (_, index) => (index * 37) & 0xff)).subarray(3);

test('a copy changes exactly its range', () => {
  for (let length = 0; length < 280; length++) {
    const [target, expected] = [Buffer.alloc(300), Buffer.alloc(300)];
    copyBytes(source, length % 7, target, length % 5, length);
    source.copy(expected, length % 5, length % 7, (length % 7) + length);
    expect(target.toString('hex')).toBe(expected.toString('hex'));
  }
});

test('the first byte that differs decides a comparison', () => {
  for (let length = 0; length < 14; length++) {
    for (let position = 0; position < 16; position++) {
      const other = Buffer.from(source);
      other[position] ^= 0x80;
      other[position + 1] ^= 0x80;
      expect(equalBytes(source, 1, other, 1, length)).toBe(
        source.compare(other, 1, 1 + length, 1, 1 + length) === 0,
      );
      expect(Math.sign(compareRanges(source, 1, 1 + length, other, 1, 1 + length))).toBe(
        source.compare(other, 1, 1 + length, 1, 1 + length),
      );
    }
  }
});
