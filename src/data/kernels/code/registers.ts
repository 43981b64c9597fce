/** The registers of HyperLogLogs in the dense encoding: six bits each, the lowest bits first. Twelve bytes have 16 of them. */
import { load32, store32, type Int } from './machine.js';

/** The highest bit of each of four registers. */
const HIGH_BITS = 0x82_08_20;

/** Raises each register of the target to that of the source. It may change the four bytes after the target. */
export function mergeRegisters(target: Int, source: Int, length: Int): void {
  for (let i = 0; i < length; i += 12) {
    const a0 = load32(target + i);
    const a1 = load32(target + i + 4);
    const a2 = load32(target + i + 8);
    const b0 = load32(source + i);
    const b1 = load32(source + i + 4);
    const b2 = load32(source + i + 8);
    const second = greaterOfFour((a0 >>> 24) | (a1 << 8), (b0 >>> 24) | (b1 << 8));
    const third = greaterOfFour((a1 >>> 16) | (a2 << 16), (b1 >>> 16) | (b2 << 16));
    store32(target + i, greaterOfFour(a0, b0) | (second << 24));
    store32(target + i + 4, (second >>> 8) | (third << 16));
    store32(target + i + 8, (third >>> 16) | (greaterOfFour(a2 >>> 8, b2 >>> 8) << 8));
  }
}

/** The greater value for each of the four registers in the low 24 bits. */
function greaterOfFour(a: Int, b: Int): Int {
  // With its highest bit set, a register does not borrow from its neighbor.
  const lowBitsReach = ((a | HIGH_BITS) - (b & ~HIGH_BITS)) | 0;
  const different = a ^ b;
  const aReaches = (lowBitsReach ^ ((lowBitsReach ^ a) & different)) & HIGH_BITS;
  return (b ^ (different & ((aReaches << 1) - (aReaches >> 5)))) & 0xff_ff_ff;
}
