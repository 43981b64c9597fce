/** Reconciles the numbers of keys of both sides. This notices keys that neither the copy nor a scan has seen. */
import { delay } from '../../../base/platform/delay.js';
import type { MigrationContext } from '../context.js';
import { MigrationError } from '../errors.js';
import { countKeys, type IndependentKeyCount } from '../source/independent-key-count.js';

const ROUNDS = 4;
/** A source deletes a hash soon after its last field has expired, whereas a copy may have left it out. */
const ROUND_PAUSE_MS = 100;

export class KeyCountCheck {
  /** @param isFollowed the target gets the source's deletions of expired keys, so those count too */
  constructor(
    private readonly context: MigrationContext,
    private readonly census: IndependentKeyCount,
    private readonly isFollowed: boolean,
  ) {}

  /**
   * Throws if the source has more keys than the target. A source without writers can only lose keys, so it is counted last.
   * @param catchUp for a source that may have writers, which can be compared only if it has not changed meanwhile
   */
  async expectNoShortfall(catchUp?: () => Promise<void>): Promise<void> {
    const { context, census } = this;
    for (let round = 1; ; round++) {
      const before = catchUp === undefined ? null : await census.count(context.source);
      await catchUp?.();
      const target = await countKeys(context.target, (await context.target.shards()).masters);
      const source = await census.count(context.source);
      const [wanted, found] =
        this.isFollowed || source.persistentKeys === null || target.persistentKeys === null
          ? [source.keys, target.keys]
          : [source.persistentKeys, target.persistentKeys];
      if (wanted <= found || (before !== null && before.offsets !== source.offsets)) return;
      if (round === ROUNDS) throw new MigrationError('DIFFERENT', census.describeShortfall(wanted, found));
      await delay(context.platform.timers, ROUND_PAUSE_MS);
    }
  }
}
