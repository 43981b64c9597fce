import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { SEED } from '../../../support/fixed-seeds.js';

describe('the slot of a key', () => {
  it.each([
    ['foo', 12182],
    ['a', 15495],
    ['d', 11298],
    ['', 0],
  ])('is correct for %j: %i', (key, slot) => {
    expect(keySlot(key)).toBe(slot);
  });

  it('depends only on the hash tag if there is one', () => {
    expect(keySlot('{user1}:name')).toBe(keySlot('user1'));
    expect(keySlot('prefix{a}{b}')).toBe(keySlot('a'));
    expect(keySlot('foo{{bar}}zap')).toBe(keySlot('{bar'));
  });

  it('depends on the whole key when the hash tag is empty or not closed', () => {
    expect(keySlot('{}x')).not.toBe(keySlot('x'));
    expect(keySlot('{}x')).toBe(keySlot('{}x'));
    expect(keySlot('{x')).not.toBe(keySlot('x'));
  });
});

/** The specification, bit by bit. */
function slotOf(key: string): number {
  let crc = 0;
  for (const byte of Buffer.from(/^[^{]*\{([^}]+)\}/.exec(key)?.[1] ?? key, 'latin1')) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return crc % 16384;
}

it('a slot is the CRC16 of the key or its hash tag', async () => {
  expect(keySlot('123456789')).toBe(0x31c3);
  const unit = fc.oneof(
    fc.constantFrom('{', '}'),
    fc.nat(255).map((byte) => String.fromCharCode(byte)),
  );
  const property = fc.property(
    fc.string({ unit, maxLength: 30, size: 'max' }),
    (key) => keySlot(key) === slotOf(key),
  );
  await fc.assert(property, { seed: SEED, numRuns: 2000 });
});
