/** Durations in the virtual world: fixed, or random between two bounds. */
import type { SeededRandom } from './seeded-random.js';

export type Duration = number | { readonly minMs: number; readonly maxMs: number };

export function drawMs(duration: Duration, random: SeededRandom): number {
  if (typeof duration === 'number') return duration;
  return duration.minMs + random.fraction() * (duration.maxMs - duration.minMs);
}
