/**
 * The dense encoding: registers of six bits, the lowest bits first. `start` is the position of the first register. Loops over
 * all registers take a group of 16 at a time, which is three words.
 */
import { viewOf } from '../../resp/byte-ranges.js';
import { DENSE_BYTES } from './header.js';

const GROUP_BYTES = 12;
/** The highest bit of each of four registers. */
const HIGH_BITS = 0x82_08_20;

/** How often each pair of values occurs in neighbouring registers. Counting pairs halves the writes to memory. */
const pairCounts = new Int32Array(64 * 64);

export function registerAt(bytes: Buffer, start: number, index: number): number {
  const at = start + ((index * 6) >> 3);
  const shift = (index * 6) & 7;
  return ((shift > 2 ? bytes[at] | (bytes[at + 1] << 8) : bytes[at]) >> shift) & 63;
}

/** Gives a register a value unless it has a greater one. Returns the value that it had. */
export function raiseDense(bytes: Buffer, start: number, index: number, value: number): number {
  const old = registerAt(bytes, start, index);
  if (old >= value) return old;
  const at = start + ((index * 6) >> 3);
  const change = (old ^ value) << ((index * 6) & 7);
  bytes[at] ^= change;
  if (change > 0xff) bytes[at + 1] ^= change >> 8;
  return old;
}

/** Raises each register of the target to that of the source. */
export function mergeDense(target: Buffer, targetStart: number, source: Buffer, sourceStart: number): void {
  const to = viewOf(target);
  const from = viewOf(source);
  for (let i = 0; i < DENSE_BYTES; i += GROUP_BYTES) {
    const at = (targetStart + i) | 0;
    const sourceAt = (sourceStart + i) | 0;
    const a0 = to.getInt32(at, true);
    const a1 = to.getInt32((at + 4) | 0, true);
    const a2 = to.getInt32((at + 8) | 0, true);
    const b0 = from.getInt32(sourceAt, true);
    const b1 = from.getInt32((sourceAt + 4) | 0, true);
    const b2 = from.getInt32((sourceAt + 8) | 0, true);
    // No register of the source is greater unless it has a bit that the target lacks.
    if (((b0 & ~a0) | (b1 & ~a1) | (b2 & ~a2)) === 0) continue;
    const second = greaterOfFour((a0 >>> 24) | (a1 << 8), (b0 >>> 24) | (b1 << 8));
    const third = greaterOfFour((a1 >>> 16) | (a2 << 16), (b1 >>> 16) | (b2 << 16));
    to.setInt32(at, greaterOfFour(a0, b0) | (second << 24), true);
    to.setInt32((at + 4) | 0, (second >>> 8) | (third << 16), true);
    to.setInt32((at + 8) | 0, (third >>> 16) | (greaterOfFour(a2 >>> 8, b2 >>> 8) << 8), true);
  }
}

/** The greater value for each of the four registers in the low 24 bits. */
function greaterOfFour(a: number, b: number): number {
  // With its highest bit set, a register does not borrow from its neighbour.
  const lowBitsReach = ((a | HIGH_BITS) - (b & ~HIGH_BITS)) | 0;
  const different = a ^ b;
  const aReaches = (lowBitsReach ^ ((lowBitsReach ^ a) & different)) & HIGH_BITS;
  return (b ^ (different & ((aReaches << 1) - (aReaches >> 5)))) & 0xff_ff_ff;
}

/** Counts the registers with each value. */
export function countValues(bytes: Buffer, histogram: Int32Array): void {
  const view = viewOf(bytes);
  const counts = pairCounts;
  let seen = 0;
  for (let at = 0; at < DENSE_BYTES; at += GROUP_BYTES) {
    const first = view.getInt32(at, true);
    const middle = view.getInt32(at + 4, true);
    const last = view.getInt32(at + 8, true);
    const second = (first >>> 24) | (middle << 8);
    const third = (middle >>> 16) | (last << 16);
    seen |= first | second | third | (last >>> 8);
    counts[first & 0xfff]++;
    counts[(first >> 12) & 0xfff]++;
    counts[second & 0xfff]++;
    counts[(second >> 12) & 0xfff]++;
    counts[third & 0xfff]++;
    counts[(third >> 12) & 0xfff]++;
    counts[(last >> 8) & 0xfff]++;
    counts[last >>> 20]++;
  }
  histogram.fill(0);
  const greatest = (seen | (seen >> 6) | (seen >> 12) | (seen >> 18)) & 63;
  for (let high = 0; high <= greatest; high++) {
    for (let low = 0; low <= greatest; low++) {
      const count = counts[(high << 6) | low];
      if (count === 0) continue;
      counts[(high << 6) | low] = 0;
      histogram[high] += count;
      histogram[low] += count;
    }
  }
}
