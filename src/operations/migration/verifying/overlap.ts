/** Tells a restarted server from another one at the same address, by the names of its keys. */
import type { Side } from '../side.js';
import { KeyReader } from '../source/key-reading.js';

/** Two sides with a smaller share of common keys are probably unrelated. */
export const MIN_OVERLAP = 0.5;
const SAMPLE_KEYS = 5000;

/**
 * The share of a sample of one side's keys that the other side has; 1 without keys.
 * @param naming gives the name by which to look for a key of a shard, or null to skip it
 */
export function overlap(
  sampled: Side,
  other: Side,
  naming: (shard: number) => (key: string) => string | null = () => (key) => key,
): Promise<number> {
  return KeyReader.with(sampled, (reader) =>
    KeyReader.with(other, async (otherReader) => {
      let [count, foundCount] = [0, 0];
      for await (const { shard, database, keys } of reader.pages('names')) {
        const names = keys.map(naming(shard)).filter((name) => name !== null);
        foundCount += (await otherReader.has(database, names)).filter(Boolean).length;
        count += names.length;
        if (count >= SAMPLE_KEYS) break;
      }
      return count === 0 ? 1 : foundCount / count;
    }),
  );
}
