import { describe, expect, it } from 'vitest';
import { keySlot } from '../../../src/resp/key-slot.js';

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
