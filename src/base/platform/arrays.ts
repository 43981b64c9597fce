/** What `Math.max(...list)` and `push(...list)` do, for lists of any length. A spread into a call overflows the stack. */

/** The maximum of the numbers, but at least `floor`. */
export function maxOf(numbers: Iterable<number>, floor = -Infinity): number {
  let max = floor;
  for (const number of numbers) max = Math.max(max, number);
  return max;
}

/** Infinity if there are no numbers. */
export function minOf(numbers: Iterable<number>): number {
  let min = Infinity;
  for (const number of numbers) min = Math.min(min, number);
  return min;
}

export function pushAll<T>(target: T[], items: Iterable<T>): void {
  for (const item of items) target.push(item);
}

export function sum(numbers: Iterable<number>): number {
  let total = 0;
  for (const number of numbers) total += number;
  return total;
}
