/**
 * The dense encoding: registers of six bits, the lowest bits first. `start` is the position of the first register. Loops over
 * all registers take a group of 16 at a time, which is three words.
 */
import { viewOf } from '../../../base/resp/buffer-operations.js';
import { DENSE_BYTES } from './header.js';

const GROUP_BYTES = 12;

/** How often each pair of values occurs in neighboring registers. Counting pairs halves the writes to memory. */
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
  const max = (seen | (seen >> 6) | (seen >> 12) | (seen >> 18)) & 63;
  for (let high = 0; high <= max; high++) {
    for (let low = 0; low <= max; low++) {
      const count = counts[(high << 6) | low];
      if (count === 0) continue;
      counts[(high << 6) | low] = 0;
      histogram[high] += count;
      histogram[low] += count;
    }
  }
}
