/** Statistics over several trials. */

export function median(numbers: readonly number[]): number | null {
  if (numbers.length === 0) return null;
  const sorted = [...numbers].sort((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

export function worst(numbers: readonly number[]): number | null {
  return numbers.length === 0 ? null : numbers.reduce((max, each) => Math.max(max, each));
}

/** Rounds to a tenth of a millisecond, because the clocks of different processes are not more precise. */
export function rounded(ms: number): number {
  return Math.round(ms * 10) / 10;
}
