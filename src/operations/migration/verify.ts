/**
 * The step `verify`. Under writes the two sides are never read at the same instant, so a mismatch is only a suspicion. It becomes a
 * difference if it lasts while the target catches up and the source's value stays the same.
 */
import { delay } from '../../base/platform/delay.js';
import { retrying, type MigrationContext } from './context.js';
import { unavailable } from './errors.js';
import { KeyReader, mergedLibraries, type DumpedKey } from './source/key-reading.js';
import { catchUp } from './target/catch-up.js';
import { TargetState } from './target/state.js';
import { differenceOf, type DifferenceKind } from './verifying/comparison.js';

const RECHECKS = 6;
const RECHECK_PAUSE_MS = 5;
const RECHECKED_KEYS = 200;
const MOST_NAMED_DIFFERENCES = 1000;

/** The key is bytes. */
export interface KeyName {
  readonly database: number;
  readonly key: string;
}

export interface Difference extends KeyName {
  /** With `library` the key is the name of a function library. */
  readonly kind: DifferenceKind | 'library';
}

export interface Verification {
  keys: number;
  differenceCount: number;
  /** The first of them. */
  readonly differences: Difference[];
  /** Keys that changed at the source during every comparison. */
  readonly changing: KeyName[];
}

/** @param only the keys to compare; by default all keys and the functions @throws MigrationError */
export function verify(context: MigrationContext, only?: readonly KeyName[]): Promise<Verification> {
  return retrying(context, () =>
    KeyReader.with(context.source, (source) =>
      KeyReader.with(context.target, (target) => new Verifier(context, source, target).run(only)),
    ),
  );
}

class Verifier {
  private readonly result: Verification = { keys: 0, differenceCount: 0, differences: [], changing: [] };
  private readonly suspects = new Set<string>();
  /** The database of the suspects. */
  private database = 0;
  private isFollowed = false;
  private hasCaughtUp = false;

  constructor(
    private readonly context: MigrationContext,
    private readonly source: KeyReader,
    private readonly target: KeyReader,
  ) {}

  async run(only?: readonly KeyName[]): Promise<Verification> {
    const { first } = await TargetState.read(this.context.target);
    this.isFollowed = first.phase === 'importing' && first.scanned === undefined;
    await this.awaitTarget();
    if (only === undefined) await this.compareAll();
    for (const { database, key } of only ?? []) await this.suspect(database, [key]);
    await this.recheck();
    if ((await TargetState.read(this.context.target)).first.copy !== first.copy)
      unavailable('a new full copy has begun');
    return this.result;
  }

  private async compareAll(): Promise<void> {
    const { source, target, result } = this;
    for await (const { database, keys } of source.pages()) {
      const [wanted, found] = await Promise.all([source.dump(database, keys), target.dump(database, keys)]);
      await this.suspect(
        database,
        keys.filter((_, index) => this.compare(wanted[index], found[index]) !== null),
      );
      result.keys += keys.length;
      this.context.onEvent({ event: 'verifying', keys: result.keys });
    }
    let targetKeys = 0;
    for await (const { database, keys } of target.pages('names')) {
      const replies = await source.ask(database, keys, 'EXISTS');
      await this.suspect(
        database,
        keys.filter((_, index) => replies[index][0] === '0'),
      );
      targetKeys += keys.length;
      this.context.onEvent({ event: 'verifying', keys: result.keys, targetKeys });
    }
    await this.compareLibraries();
  }

  private async compareLibraries(): Promise<void> {
    const ofSource = await this.source.libraries();
    await this.awaitTarget();
    const ofTarget = await this.target.libraries();
    if (ofSource === null || ofTarget === null)
      return this.context.onEvent({
        event: 'warning',
        text: 'The functions were not compared, because FUNCTION LIST is refused.',
      });
    const wanted = mergedLibraries(ofSource);
    for (const key of mergedLibraries([wanted, ...ofTarget]).keys())
      if (ofTarget.some((libraries) => libraries.get(key) !== wanted.get(key)))
        this.report({ database: 0, key, kind: 'library' });
  }

  private async suspect(database: number, keys: readonly string[]): Promise<void> {
    for (const key of keys) {
      if (database !== this.database || this.suspects.size === RECHECKED_KEYS) await this.recheck();
      this.database = database;
      this.suspects.add(key);
    }
  }

  private async recheck(): Promise<void> {
    const { source, target, database } = this;
    const keys = [...this.suspects];
    this.suspects.clear();
    const firstDumps = await source.dump(database, keys);
    // Once the list of names is full, the verdict is certain, and only the count is at stake.
    const rounds = this.result.differenceCount < MOST_NAMED_DIFFERENCES ? RECHECKS : 1;
    let open = keys.map((key, index) => ({ key, before: firstDumps[index], hasChanged: false }));
    for (let round = 1; open.length > 0; round++) {
      if (this.isFollowed) await delay(this.context.platform.timers, (round - 1) * RECHECK_PAUSE_MS);
      await this.awaitTarget();
      const names = open.map(({ key }) => key);
      const [wanted, found] = await Promise.all([source.dump(database, names), target.dump(database, names)]);
      open = open.flatMap(({ key, before, hasChanged: hadChanged }, index) => {
        const kind = this.compare(wanted[index], found[index]);
        if (kind === null || this.compare(before, found[index]) === null) return [];
        const hasChanged = hadChanged || this.compare(before, wanted[index]) !== null;
        if (round < rounds || (hasChanged && round < RECHECKS))
          return { key, before: wanted[index], hasChanged };
        if (hasChanged && this.isFollowed) this.result.changing.push({ database, key });
        else this.report({ database, key, kind });
        return [];
      });
    }
  }

  private async awaitTarget(): Promise<void> {
    if (!this.isFollowed) return;
    const { outcome } = await catchUp(this.context);
    if (outcome === 'lagging') unavailable('the target has not caught up with the source yet');
    this.hasCaughtUp ||= outcome === 'reached';
    if (outcome === 'reached') return;
    if (this.hasCaughtUp) unavailable('the target has stopped receiving writes');
    this.isFollowed = false;
    this.context.onEvent({
      event: 'warning',
      text: 'The target receives no writes. Is `vedette migrate follow` running?',
    });
  }

  private compare(wanted: DumpedKey | null, found: DumpedKey | null): DifferenceKind | null {
    return differenceOf(this.context.platform.clock.nowMs(), wanted, found);
  }

  private report(difference: Difference): void {
    if (this.result.differenceCount++ < MOST_NAMED_DIFFERENCES) this.result.differences.push(difference);
  }
}
