/**
 * The first key, last key and step in the reply of COMMAND, from before key specifications existed. They are
 * derived by Redis's rule: consecutive plain ranges are joined into one, and all other keys make the command
 * "movable".
 */
import type { KeySpec } from './command.js';

export interface LegacyKeyRange {
  /** Index among the arguments; 0: no keys at fixed positions. */
  readonly first: number;
  /** Index among the arguments; a negative one counts from the end. */
  readonly last: number;
  readonly step: number;
  /** True if the range does not cover all keys. */
  readonly isMovable: boolean;
}

const NO_RANGE = { first: 0, last: 0, step: 0 } as const;

export function legacyKeyRange(specs: readonly KeySpec[]): LegacyKeyRange {
  const [only] = specs;
  if (only === undefined) return { ...NO_RANGE, isMovable: false };
  const onlyRange = rangeOf(only);
  if (specs.length === 1 && onlyRange !== null) {
    return { ...onlyRange, isMovable: only.flags.includes('incomplete') };
  }
  let first = 0;
  let last = 0;
  let isMovable = false;
  for (const spec of specs) {
    const range = rangeOf(spec);
    if (range === null || range.step !== 1 || (last !== 0 && range.first !== last + 1)) {
      isMovable = true;
      continue;
    }
    if (spec.flags.includes('incomplete')) isMovable = true;
    if (first === 0 || range.first < first) first = range.first;
    // A range that extends to the last arguments covers any other.
    if (last >= 0) last = range.last < 0 ? range.last : Math.max(last, range.last);
  }
  return first === 0 ? { ...NO_RANGE, isMovable: true } : { first, last, step: 1, isMovable };
}

function rangeOf(spec: KeySpec): { first: number; last: number; step: number } | null {
  const { begin, find } = spec;
  if (begin === 'unknown' || find === 'unknown' || !('index' in begin) || !('lastKey' in find)) return null;
  const { lastKey, step } = find;
  return { first: begin.index, last: lastKey < 0 ? lastKey : begin.index + lastKey, step };
}
