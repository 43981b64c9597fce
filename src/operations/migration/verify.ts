/**
 * The step `verify`. Under writes the two sides are never read at the same instant, so a mismatch is only a suspicion. It becomes a
 * difference if it lasts while the target catches up and the source's value stays the same.
 */
import { delay } from '../../base/platform/delay.js';
import { expectNoInterruption, retrying, type MigrationContext } from './context.js';
import { unavailable } from './errors.js';
import { expectTwoSides, SourceIdentity } from './source-identity.js';
import { IndependentKeyCount } from './source/independent-key-count.js';
import { expectRoomToRead } from './source/eviction-guard.js';
import { describeProblems } from './source/server-inventory.js';
import { KeyReader, mergedLibraries } from './source/key-reading.js';
import type { DumpedKey } from './source/value-reader.js';
import { catchUp } from './target/replication-catch-up.js';
import { TargetMigrationState } from './target/target-migration-state.js';
import { differenceOf, type DifferenceKind } from './verifying/value-comparison.js';
import { KeyCountCheck } from './verifying/key-count-check.js';

const RECHECKS = 6;
const RECHECK_PAUSE_MS = 5;
const RECHECKED_KEYS = 200;
const MAX_NAMED_DIFFERENCES = 1000;

/** A key as bytes, with its database. */
export interface KeyName {
  readonly database: number;
  readonly key: string;
}

export interface Difference extends KeyName {
  /** With `library` the key is the name of a function library. */
  readonly kind: DifferenceKind | 'stray' | 'library';
}

export interface Verification {
  keys: number;
  differenceCount: number;
  /** The first few differences. */
  readonly differences: Difference[];
  /** Keys that changed at the source during every comparison. */
  readonly changing: KeyName[];
}

/** Compares all keys and the functions. */
export function verify(context: MigrationContext): Promise<Verification> {
  return retrying(context, async () => {
    const { source, target, onEvent } = context;
    const [state, shards] = await Promise.all([TargetMigrationState.read(target), source.shards()]);
    // A rollback has just filled the source, and the target keeps all data.
    if (state.first.phase !== 'exporting') await expectRoomToRead(source);
    const census = await IndependentKeyCount.take(context);
    expectTwoSides(shards, state.shards);
    if (state.first.phase === undefined) onEvent({ event: 'warning', text: 'The target has no migration.' });
    else await new SourceIdentity(source, state).expect(shards, census.inventory);
    if (state.hasRetainedKeys)
      unavailable('A new full copy is not complete. Run `vedette migrate follow` or `copy`.');
    if (state.shards.openSlot !== null) unavailable(state.shards.openSlot);
    if (shards.isCluster && census.inventory.unreachable.length > 0)
      onEvent({
        event: 'warning',
        text: `The keys of ${describeProblems(census.inventory.unreachable)} are not compared.`,
      });
    return await withVerifier(context, (verifier) => verifier.compareSides(census), census);
  });
}

export function verifyKeys(context: MigrationContext, names: readonly KeyName[]): Promise<Verification> {
  return retrying(context, () => withVerifier(context, (verifier) => verifier.compareKeys(names)));
}

function withVerifier(
  context: MigrationContext,
  compare: (verifier: Verifier) => Promise<void>,
  census?: IndependentKeyCount,
): Promise<Verification> {
  return KeyReader.with(
    context.source,
    (source) =>
      KeyReader.with(context.target, (target) => new Verifier(context, source, target).run(compare)),
    census?.masters,
  );
}

class Verifier {
  private readonly result: Verification = { keys: 0, differenceCount: 0, differences: [], changing: [] };
  private readonly suspects = new Set<string>();
  /** The database of the suspects. */
  private database = 0;
  private isFollowed = false;
  private hasCaughtUp = false;
  private mayExpireLater = false;

  constructor(
    private readonly context: MigrationContext,
    private readonly source: KeyReader,
    private readonly target: KeyReader,
  ) {}

  async run(compare: (verifier: Verifier) => Promise<void>): Promise<Verification> {
    const { first } = await TargetMigrationState.read(this.context.target);
    this.isFollowed = first.phase === 'importing' && first.scanned === undefined;
    this.mayExpireLater =
      this.source.streamsRelativeExpiry && first.scanned === undefined && first.phase !== 'exporting';
    await this.awaitTarget();
    await compare(this);
    for (const text of await this.source.evictionWarnings()) this.context.onEvent({ event: 'warning', text });
    if ((await TargetMigrationState.read(this.context.target)).first.copy !== first.copy)
      unavailable('a new full copy has begun');
    return this.result;
  }

  async compareKeys(names: readonly KeyName[]): Promise<void> {
    for (const { database, key } of names) await this.suspect(database, [key]);
    await this.recheck();
  }

  async compareSides(census: IndependentKeyCount): Promise<void> {
    const { context, result } = this;
    await this.compareAll();
    await this.recheck();
    // A scan misses a key that moves from a master that comes later to one that came earlier.
    if (!(await IndependentKeyCount.take(context)).isSameAs(census))
      unavailable('the source has changed during the verification');
    if (result.differenceCount > 0) return;
    await new KeyCountCheck(context, census, this.isFollowed).expectNoShortfall(() => this.awaitTarget());
  }

  private async compareAll(): Promise<void> {
    const { source, target, result } = this;
    for await (const { shard, database, keys: held } of source.pages()) {
      expectNoInterruption(this.context);
      const keys = held.filter((key) => source.shards.indexOf(key) === shard);
      for (const key of held)
        if (source.shards.indexOf(key) !== shard) this.report({ database, key, kind: 'stray' });
      const [wanted, found] = await Promise.all([source.dump(database, keys), target.dump(database, keys)]);
      await this.suspect(
        database,
        keys.filter((_, index) => this.compare(wanted[index], found[index]) !== null),
      );
      result.keys += held.length;
      this.context.onEvent({ event: 'verifying', keys: result.keys });
    }
    let targetKeys = 0;
    for await (const { database, keys } of target.pages('names')) {
      expectNoInterruption(this.context);
      const exists = await source.has(database, keys);
      await this.suspect(
        database,
        keys.filter((_, index) => !exists[index]),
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
    // Once the list of named differences is full, the verdict is certain, so one round is enough for the count.
    const rounds = this.result.differenceCount < MAX_NAMED_DIFFERENCES ? RECHECKS : 1;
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
    return differenceOf(this.context.platform.clock.nowMs(), wanted, found, this.mayExpireLater);
  }

  private report(difference: Difference): void {
    if (this.result.differenceCount++ < MAX_NAMED_DIFFERENCES) this.result.differences.push(difference);
  }
}
