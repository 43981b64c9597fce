/** Proves by reading them that two sides have the same data, so that neither has a write that the other lacks. */
import type { MigrationContext } from '../context.js';
import { asMigrationError } from '../errors.js';
import { expectRoomToRead } from '../source/eviction-guard.js';
import { KeyReader, mergedLibraries } from '../source/key-reading.js';
import { differenceOf } from './value-comparison.js';

/**
 * Whether both sides have the same data. It stops at the first difference, and is also false if the source refuses to be read.
 * @param isComplete false: the target has only part of the keys. Otherwise a key that it lacks may be one that a client has deleted.
 */
export async function haveSameData(context: MigrationContext, isComplete = true): Promise<boolean> {
  try {
    await expectRoomToRead(context.source);
    return await KeyReader.with(context.source, (source) =>
      KeyReader.with(context.target, (target) => compare(context, source, target, isComplete)),
    );
  } catch (thrown) {
    if (asMigrationError(thrown).code === 'UNAVAILABLE') throw thrown;
    return false;
  }
}

async function compare(
  { platform }: MigrationContext,
  source: KeyReader,
  target: KeyReader,
  isComplete: boolean,
): Promise<boolean> {
  for await (const { database, keys } of target.pages()) {
    const [wanted, found] = await Promise.all([source.dump(database, keys), target.dump(database, keys)]);
    const nowMs = platform.clock.nowMs();
    if (keys.some((_, index) => differenceOf(nowMs, wanted[index], found[index]) !== null)) return false;
  }
  if (!isComplete) return true;
  for await (const { database, keys } of source.pages('names'))
    if ((await target.has(database, keys)).includes(false)) return false;
  const [ofSource, ofTarget] = [await source.libraries(), await target.libraries()].map(mergedLibraries);
  return (
    ofSource.size === ofTarget.size && [...ofTarget].every(([name, code]) => ofSource.get(name) === code)
  );
}
