/** The time in which older data may replace those of a master that has started without them, in plain and in durable groups. */

/** The time after a master has loaded its data. No refusal of a master lasts longer either. */
export const WINDOW_MS = 10_000;

/** A master without a write has nothing to lose, so its window stays open. */
export function isWithinWindow(ageMs: number, hasWritten: boolean): boolean {
  return ageMs < WINDOW_MS || !hasWritten;
}
