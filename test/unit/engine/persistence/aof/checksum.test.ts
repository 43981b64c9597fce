import { describe, expect, it } from 'vitest';
import {
  EMPTY_CHECKSUM,
  extendChecksum,
  formatChecksum,
} from '../../../../../src/engine/persistence/aof/checksum.js';

describe('the checksum of a log', () => {
  it('is CRC-32, wherever the bytes are divided', () => {
    const bytes = Buffer.from('123456789');
    for (let at = 0; at <= bytes.length; at++) {
      const first = extendChecksum(EMPTY_CHECKSUM, bytes, 0, at);
      expect(formatChecksum(extendChecksum(first, bytes, at))).toBe('cbf43926');
    }
  });

  it('is the same for a long range as for its short parts', () => {
    const bytes = Buffer.from(Array.from({ length: 3000 }, (_, i) => (i * i) % 251));
    let inParts = EMPTY_CHECKSUM;
    for (let at = 0; at < bytes.length; at += 30) inParts = extendChecksum(inParts, bytes, at, at + 30);
    expect(extendChecksum(extendChecksum(EMPTY_CHECKSUM, bytes, 0, 7), bytes, 7)).toBe(inParts);
  });
});
