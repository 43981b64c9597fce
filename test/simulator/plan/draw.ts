/** Helpers that draw from a seeded generator. */
import type { Randomness } from '../../../src/base/platform/platform.js';
import type { SeededRandom } from '../../../src/base/platform/virtual/index.js';

/** Both bounds included. */
export function between(random: Randomness, min: number, max: number): number {
  return min + random.integer(max - min + 1);
}

/** As {@link between}, but each order of magnitude is equally likely. */
export function betweenOnLogScale(random: Randomness, min: number, max: number): number {
  return Math.round(min * (max / min) ** random.fraction());
}

export function oneOf<T>(random: Randomness, choices: readonly T[]): T {
  return choices[random.integer(choices.length)];
}

/** Draws at least one choice, and never all of them if there are several. */
export function someOf<T>(random: SeededRandom, choices: readonly T[]): T[] {
  const some = choices.filter(() => random.chance(0.5));
  if (some.length === 0) return [oneOf(random, choices)];
  return some.length === choices.length && choices.length > 1 ? some.slice(1) : some;
}

/** Draws the duration of a fault: short, about as long as failure detection takes, or long. */
export function faultDurationMs(random: SeededRandom): number {
  const [min, max] = oneOf(random, [
    [20, 300],
    [300, 3000],
    [3000, 20_000],
  ] as const);
  return between(random, min, max);
}

/** All choices, in a random order. */
export function shuffled<T>(random: Randomness, choices: readonly T[]): T[] {
  const left = [...choices];
  return choices.map(() => left.splice(random.integer(left.length), 1)[0]);
}
