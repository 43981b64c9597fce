/**
 * The step `rollback`: close the target, copy its data into the fenced source, verify them, and remove the fence. The phase
 * `releasing` is the commit. From then on the source may have new writes, so a repetition copies again only with consent.
 */
import { quoteBytes } from '../../base/resp/ascii.js';
import { OWN_USER_PREFIX } from '../../base/resp/observers.js';
import { ID_LENGTH, type MigrationRecord } from '../../instance/migration/record.js';
import { counted } from '../monitoring/format.js';
import { rehearse, type FlushCommand } from './checking/rehearsal.js';
import { retrying, type MigrationContext } from './context.js';
import { copyBack } from './copying/copy-back.js';
import { MIN_SHARE_OF_KEYS } from './copying/copy-guard.js';
import { asMigrationError, MigrationError, refuse, unavailable } from './errors.js';
import {
  expectFenceable,
  expectNoForeignFence,
  removeFence,
  setFence,
  undoCutover,
  UNDOING,
  type FenceOptions,
} from './fencing.js';
import { expectTwoSides, SourceIdentity } from './identity.js';
import { writeCounters } from './scan-copy.js';
import type { Shards } from './side.js';
import { Census, countKeys } from './source/census.js';
import { fenceWords, hasOwnFence, isFenced } from './source/fence.js';
import { FunctionTransfer } from './source/functions.js';
import type { Inventory } from './source/inventory.js';
import { SourceSnapshots } from './source/snapshots.js';
import { TargetState } from './target/state.js';
import { verify } from './verify.js';
import { expectEqual } from './verifying/differences.js';
import { MIN_OVERLAP, overlap } from './verifying/overlap.js';

const REPLACE = "To replace the source's data all the same, add --replace-source.";

export interface RollbackOptions extends FenceOptions {
  /** The operator consents to replacing the source's data without evidence that the target has their successors. */
  readonly replacesSource?: boolean;
}

/** What a rehearsal has found, and the target's write counters at that time. */
interface Rehearsal {
  readonly flush: FlushCommand;
  readonly counters: string | null;
}

/** Resolves if the operator agrees to what the sentences describe, and rejects otherwise. */
export type Confirm = (consequence: string) => Promise<void>;

/** `undone`: the cutover was not committed, so no data had to be copied. */
export type RollbackOutcome = 'rolled-back' | 'undone' | 'unchanged';

export class Rollback {
  private readonly operation: string;
  private hasChangedSource = false;

  constructor(
    private readonly context: MigrationContext,
    private readonly options: RollbackOptions,
    private readonly confirm: Confirm,
  ) {
    this.operation = context.platform.random.hex(ID_LENGTH);
  }

  /** @throws MigrationError */
  async run(): Promise<RollbackOutcome> {
    const { context, options } = this;
    const state = await retrying(context, () => TargetState.read(context.target));
    const inventory = await retrying(context, () => context.source.inventory());
    const { phase, operation } = state.first;
    await retrying(context, () => this.expectOwnSource(state, inventory));
    if (phase === 'rolled-back') return 'unchanged';
    if (phase === 'importing') {
      // A server that was down during an undo has kept its fence.
      const hasFence = inventory.servers.some((server) => hasOwnFence(server, state.first));
      if (operation === undefined && !hasFence) return 'unchanged';
      return (await undoCutover(context, operation ?? UNDOING)) ? 'undone' : await this.run();
    }
    const copiesAgain =
      phase === 'releasing' &&
      options.replacesSource === true &&
      isClosed(inventory) &&
      (await retrying(context, () => this.lossSinceCopy(state))) !== null;
    if (phase !== 'releasing' || copiesAgain) {
      expectNoForeignFence(inventory, state.first);
      if (!options.areWritersStopped) expectFenceable(context, inventory, options);
      for (const text of inventory.remarks) context.onEvent({ event: 'warning', text });
      const rehearsal = await retrying(context, async () => ({
        counters: await writeCounters(context.target),
        flush: await rehearse(context, inventory, this.usesFence(inventory)),
      }));
      await this.ask(state, hasStayedFenced(state, inventory));
      await this.replaceData(state.first, rehearsal);
    }
    await retrying(context, () => this.release());
    return 'rolled-back';
  }

  /** Refuses without evidence that the target has succeeded this source, and has data to replace its own. */
  async expectOwnSource(state: TargetState, inventory: Inventory): Promise<void> {
    const { source, target } = this.context;
    const { phase } = state.first;
    const shards = await source.shards();
    const hasFence = isFenced(inventory.servers[0]);
    const hasConsent = this.options.replacesSource === true;
    expectTwoSides(shards, state.shards);
    if (phase === undefined) {
      // `vedette group take-over` of release 0.5.0 left a fence, but no record.
      expectNoForeignFence(inventory, {});
      const isPossible = hasFence && state.keyCount > 0;
      if (isPossible && (hasConsent || descendsFrom(state.shards, shards))) return;
      refuse(
        `No migration from ${source.name} to ${target.name} is known. Give --from and --to as for the cutover.` +
          (isPossible
            ? ' After a `vedette group take-over` that has left no record, add --replace-source.'
            : ''),
      );
    }
    await new SourceIdentity(source, state).expect(shards, inventory);
    if (hasConsent || (phase !== 'complete' && phase !== 'exporting')) return;
    const keys = await source.keyCount(shards);
    if (state.keyCount < keys * MIN_OVERLAP)
      refuse(
        `The target may have lost data: it has ${counted(state.keyCount, 'key')}, and a rollback would delete the ${keys} of the source. ${REPLACE}`,
      );
    if (!hasStayedFenced(state, inventory) && (await overlap(source, target)) < MIN_OVERLAP)
      refuse(
        `${source.name} has been without a fence since the cutover, and the target lacks most of its keys. ${REPLACE}`,
      );
  }

  private usesFence({ servers }: Inventory): boolean {
    return !this.options.areWritersStopped || servers.some(isFenced);
  }

  private async ask({ keyCount, shards }: TargetState, hasFence: boolean): Promise<void> {
    const { source, target } = this.context;
    const keys = await retrying(this.context, async () => source.keyCount(await source.shards()));
    const [[known], [users]] = await retrying(this.context, async () => [
      await source.servers.pipeline((await source.shards()).masters[0].address, [['ACL', 'USERS']]),
      await target.servers.pipeline(shards.masters[0].address, [['ACL', 'USERS']]),
    ]);
    const added =
      Array.isArray(known) && Array.isArray(users)
        ? users.map(String).filter((name) => !known.includes(name))
        : [];
    for (const name of added.filter((each) => !each.startsWith(OWN_USER_PREFIX)))
      this.context.onEvent({
        event: 'warning',
        text: `The source lacks the user ${quoteBytes(name)}, and a rollback copies no users.`,
      });
    if (!hasFence)
      this.context.onEvent({
        event: 'warning',
        text: 'The source has been without a fence, so any writes that it has accepted since the cutover are lost.',
      });
    await this.confirm(
      `This replaces the ${counted(keys, 'key')} of ${source.name} with the ${keyCount} of ${target.name}. Neither accepts writes meanwhile.`,
    );
  }

  /** @param before the record before the operator was asked */
  private async replaceData(before: MigrationRecord, rehearsal: Rehearsal): Promise<void> {
    try {
      await retrying(this.context, () => this.copyAndCommit(before, rehearsal));
    } catch (thrown) {
      const { code, message } = asMigrationError(thrown);
      throw new MigrationError(code, `${message}\n${await this.reopenTarget()}`);
    }
  }

  private async copyAndCommit(before: MigrationRecord, { counters, flush }: Rehearsal): Promise<void> {
    const { context, options, operation } = this;
    const { source, target } = context;
    const state = await TargetState.read(target);
    const { phase, refilled } = state.first;
    const isRefill = before.phase === 'releasing' && state.first.operation === before.operation;
    if ((phase === 'releasing' && !(isRefill && refilled === before.refilled)) || phase === 'rolled-back')
      return;
    if (
      ![before.operation, operation].includes(state.first.operation) ||
      state.first.id !== before.id ||
      phase === 'importing'
    )
      throw new MigrationError('CONFLICT', 'Another cutover or rollback has intervened.');
    if (state.shards.openSlot !== null)
      refuse(`In the target ${state.shards.openSlot}. Let the move finish.`);
    const { inventory } = await Census.take(context);
    const usesFence = this.usesFence(inventory);
    expectNoForeignFence(inventory, state.first);
    if (usesFence) {
      expectFenceable(context, inventory, options);
      await setFence(context, state, inventory);
    }
    const shards = await source.shards();
    const origin = new SourceIdentity(source, state).fieldsFor(shards, true);
    await state.inOrder((shard) => state.update(shard, { phase: 'exporting', operation, ...origin }));
    await state.awaitReplicas();
    // The target's clients may have written something that the source cannot take.
    const isRehearsed = counters !== null && counters === (await writeCounters(target));
    if (!isRehearsed) await rehearse(context, inventory, usesFence);
    this.hasChangedSource = true;
    await copyBack(context, state, usesFence ? fenceWords(inventory.servers[0], state.first) : null, flush);
    const verification = await verify(context);
    const differences = verification.differences.filter(({ kind }) => kind !== 'library');
    const libraryCount = verification.differences.length - differences.length;
    expectEqual(
      {
        ...verification,
        differences,
        differenceCount: verification.differenceCount - libraryCount,
      },
      'Make sure that the source has no other writers and evicts no keys, and run the rollback again.',
    );
    await (await SourceSnapshots.of(context, inventory)).renew();
    if (runsOf(await source.shards()) !== runsOf(shards)) unavailable('a master of the source has changed');
    await state.update(0, { phase: 'releasing', refilled: runsOf(shards) });
  }

  /** Resolves to a sentence about the state that it leaves. */
  private async reopenTarget(): Promise<string> {
    const repeat = 'Run the rollback again, or cancel it with `vedette migrate cutover`.';
    try {
      const state = await TargetState.read(this.context.target);
      if (state.first.phase !== 'exporting' || state.first.operation !== this.operation) return repeat;
      const { servers } = await this.context.source.inventory();
      if (!this.options.areWritersStopped && !servers.every(isFenced)) return repeat;
      await state.open();
      const ofSource = this.hasChangedSource ? 'Those of the source may be incomplete.' : '';
      return `The target accepts writes again, and has all data. ${ofSource}`.trimEnd();
    } catch (error) {
      return `The target may still refuse writes (${asMigrationError(error).message}). ${repeat}`;
    }
  }

  /** Describes what a restart or a failover of the source has lost since the data were copied back; null if nothing. */
  async lossSinceCopy(state: TargetState): Promise<string | null> {
    const { source, target } = this.context;
    const shards = await source.shards();
    if (state.first.refilled === runsOf(shards)) return null;
    const [kept, copied] = await Promise.all([
      countKeys(source, shards.masters),
      countKeys(target, state.shards.masters),
    ]);
    const isComplete =
      kept.persistentKeys >= copied.persistentKeys * MIN_SHARE_OF_KEYS &&
      (await overlap(target, source)) >= MIN_SHARE_OF_KEYS;
    return isComplete
      ? null
      : `The source has restarted or failed over since the rollback copied the data, and lacks many of the target's ${counted(copied.keys, 'key')}.`;
  }

  private async release(): Promise<void> {
    const { context } = this;
    const state = await TargetState.read(context.target);
    if (state.first.phase !== 'releasing') return;
    const loss = await this.lossSinceCopy(state);
    if (loss !== null && isClosed(await context.source.inventory()))
      refuse(`${loss} To copy them again, add --replace-source.`);
    const functions = await FunctionTransfer.plan(context);
    await removeFence(context, state);
    // A script cannot load functions, so they have to wait until the fence is gone.
    const problem = await functions.apply();
    if (functions.isNeeded)
      await (await SourceSnapshots.of(context, await context.source.inventory())).renew();
    await state.inOrder((shard) => state.update(shard, { phase: 'rolled-back' }));
    if (loss !== null)
      throw new MigrationError(
        'DIFFERENT',
        `${loss} It accepts writes, and may have later ones. To serve the target's data instead, stop the source and use \`vedette migrate cutover --source-lost\`.`,
      );
    if (problem !== null)
      throw new MigrationError(
        'UNAPPLIED',
        `The source has the target's keys and accepts writes, but ${problem}. FUNCTION LIST WITHCODE at the target shows the libraries to load.`,
      );
  }
}

function isClosed(inventory: Inventory): boolean {
  return new Census(inventory).masters.every(isFenced);
}

function hasStayedFenced({ first }: TargetState, inventory: Inventory): boolean {
  return first.unfenced === undefined && isClosed(inventory);
}

function runsOf({ masters }: Shards): string {
  return masters.map(({ info }) => info.get('run_id')).join();
}

/** Whether a group began as a replica of the source, and has had no failover since. */
function descendsFrom(target: Shards, source: Shards): boolean {
  return target.masters.every(({ parent }) => source.masters.some(({ replid }) => replid === parent?.replid));
}
