/**
 * The step `rollback`: close the target, copy its data into the fenced source, verify them, and remove the fence. The phase
 * `releasing` is the commit. From then on the source may have new writes, so a repetition copies again only with consent.
 */
import { quoteBytes } from '../../base/resp/ascii.js';
import { subjectOf } from '../../instance/administration/config-changes.js';
import { ID_LENGTH, type MigrationRecord } from '../../instance/migration/migration-record.js';
import { counted } from '../../base/text/format.js';
import { rehearse } from './checking/rollback-dry-run.js';
import { expectNoInterruption, retrying, type Confirm, type MigrationContext } from './context.js';
import { copyBack, type FlushCommand } from './copying/rollback-copy.js';
import { formatDataset, readDataset } from './dataset-identities.js';
import { asMigrationError, MigrationError, refuse, unavailable } from './errors.js';
import { expectForwardableRollback } from './forward.js';
import {
  expectFenceable,
  expectNoForeignFence,
  expectOneMaster,
  isClosed,
  removeFence,
  setFence,
  undoCutover,
  UNDOING,
  type FenceOptions,
} from './source-fencing.js';
import { expectTwoSides, SourceIdentity } from './source-identity.js';
import { DataLossChecks } from './data-loss-checks.js';
import type { Shards } from './migration-side.js';
import { IndependentKeyCount } from './source/independent-key-count.js';
import { fenceCommands, hasMigrationFence, isFenced } from './source/write-fence.js';
import { FunctionLibraryTransfer } from './source/function-library-transfer.js';
import type { Inventory } from './source/server-inventory.js';
import { SnapshotRefresh } from './source/snapshot-refresh.js';
import { dismissWaitingClients } from './source/source-clients.js';
import { AclUserRollback } from './source/acl-user-rollback.js';
import { writeCounters } from './source/write-counters.js';
import { copiedSubjects } from './target/acl-and-config-copy.js';
import { isSeparated } from './target/clone-detection.js';
import { TargetMigrationState } from './target/target-migration-state.js';
import { verify } from './verify.js';
import { expectEqual } from './verifying/difference-messages.js';

const REPLACE = "To replace the source's data, and lose what only it has, add --replace-source.";

export interface RollbackOptions extends FenceOptions {
  /** The operator consents to replacing the source's data without evidence that the target contains their writes. */
  readonly replacesSource?: boolean;
}

/** What a dry run of the rollback has found, and the target's write counters at that time. */
interface Rehearsal {
  readonly flush: FlushCommand;
  readonly counters: string | null;
}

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

  async run(): Promise<RollbackOutcome> {
    const { context, options } = this;
    const state = await retrying(context, () => TargetMigrationState.read(context.target));
    const inventory = await retrying(context, () => context.source.inventory());
    const { phase, operation } = state.first;
    await retrying(context, () => this.expectRecordedSource(state, inventory));
    if (phase === 'rolled-back') return 'unchanged';
    if (phase === 'importing') {
      // A server that was down during an undo has kept its fence.
      const hasFence = inventory.servers.some((server) => hasMigrationFence(server, state.first));
      if (operation === undefined && !hasFence) return 'unchanged';
      await retrying(context, () => expectForwardableRollback(context, inventory, []));
      context.interruption?.defer();
      return (await undoCutover(context, operation ?? UNDOING)) ? 'undone' : await this.run();
    }
    const copiesAgain =
      phase === 'releasing' &&
      options.replacesSource === true &&
      isClosed(inventory) &&
      (await retrying(context, () => this.lossSinceCopy(state))) !== null;
    if (phase !== 'releasing' || copiesAgain) {
      expectNoForeignFence(inventory, state.first);
      expectOneMaster(inventory);
      const loss = copiesAgain ? null : await retrying(context, () => this.lossOfSource(state, inventory));
      if (loss !== null && options.replacesSource !== true) refuse(`${loss} ${REPLACE}`);
      if (loss !== null) context.onEvent({ event: 'warning', text: loss });
      if (!options.areWritersStopped) expectFenceable(context, inventory, options);
      for (const text of inventory.remarks) context.onEvent({ event: 'warning', text });
      const rehearsal = await retrying(context, async () => ({
        counters: await writeCounters(context.target),
        flush: await rehearse(context, inventory, this.usesFence(inventory)),
      }));
      await this.promptOperator(state, inventory);
      await this.replaceData(state.first, rehearsal);
    }
    context.interruption?.defer();
    await retrying(context, () => this.release());
    return 'rolled-back';
  }

  /** Refuses unless the target has a migration from this source. */
  async expectRecordedSource(state: TargetMigrationState, inventory: Inventory): Promise<void> {
    const { source, target } = this.context;
    const shards = await source.shards();
    expectTwoSides(shards, state.shards);
    if (state.first.phase !== undefined)
      return await new SourceIdentity(source, state).expect(shards, inventory);
    // `vedette group take-over` of release 0.5.0 left a fence, but no record.
    expectNoForeignFence(inventory, {});
    const isPossible = isFenced(inventory.servers[0]) && state.keyCount > 0 && !isSeparated(state.shards);
    if (isPossible && this.options.replacesSource === true) return;
    refuse(
      `No migration from ${source.name} to ${target.name} is known. Give --from and --to as for the cutover.` +
        (isPossible ? ` Nothing shows that the target has the source's writes. ${REPLACE}` : ''),
    );
  }

  private async lossOfSource(state: TargetMigrationState, inventory: Inventory): Promise<string | null> {
    return await new DataLossChecks(this.context, state).ofSource(
      await this.context.source.shards(),
      inventory,
    );
  }

  private usesFence({ servers }: Inventory): boolean {
    return !this.options.areWritersStopped || servers.some(isFenced);
  }

  private async promptOperator(state: TargetMigrationState, inventory: Inventory): Promise<void> {
    const { context } = this;
    const { source, target } = context;
    const keys = await retrying(context, async () => source.keyCount(await source.shards()));
    const users = await retrying(context, () => AclUserRollback.plan(context, state, inventory));
    await retrying(context, () => expectForwardableRollback(context, inventory, users.returned));
    for (const name of users.missing)
      context.onEvent({
        event: 'warning',
        text: `The source does not get the target's user ${quoteBytes(name)}.`,
      });
    await this.confirm(
      `This replaces the ${counted(keys, 'key')} of ${source.name} with the ${state.keyCount} of ${target.name}. Neither accepts writes meanwhile.`,
    );
  }

  /** @param before the record before the operator was asked */
  private async replaceData(before: MigrationRecord, rehearsal: Rehearsal): Promise<void> {
    this.context.interruption?.defer();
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
    const state = await TargetMigrationState.read(target);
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
    const { inventory } = await IndependentKeyCount.take(context);
    const usesFence = this.usesFence(inventory);
    expectNoForeignFence(inventory, state.first);
    if (usesFence) {
      expectFenceable(context, inventory, options);
      // A server may have lost its fence while the operator was asked.
      const hasOpened = !isClosed(inventory);
      await setFence(context, state, inventory, hasOpened ? { unfenced: '1' } : {});
    }
    if (options.replacesSource !== true) {
      const loss = await this.lossOfSource(state, inventory);
      if (loss !== null) refuse(`${loss} ${REPLACE}`);
    }
    const shards = await source.shards();
    const origin = new SourceIdentity(source, state).fieldsFor(shards, true);
    await state.forEachShardInOrder((shard) =>
      state.update(shard, { phase: 'exporting', operation, unfenced: '', ...origin }),
    );
    await state.awaitReplicas();
    // The target's clients may have written something that the source cannot take.
    const isRehearsed = counters !== null && counters === (await writeCounters(target));
    if (!isRehearsed) await rehearse(context, inventory, usesFence);
    expectNoInterruption(context);
    await this.returnUsers(state);
    const blocking = inventory.servers.filter(({ info }) => info.get('blocked_clients') !== '0');
    await dismissWaitingClients(context, blocking);
    this.hasChangedSource = true;
    await copyBack(
      context,
      state,
      usesFence ? fenceCommands(inventory.servers[0], state.first) : null,
      flush,
    );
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
    // Read the identity before the snapshots are renewed, so that a restart from them contains it.
    const filled = formatDataset(await readDataset(source, shards));
    await (await SnapshotRefresh.of(context, inventory)).renew();
    if (runsOf(await source.shards()) !== runsOf(shards)) unavailable('a master of the source has changed');
    expectNoInterruption(context);
    await state.update(0, { phase: 'releasing', refilled: filled });
  }

  private async returnUsers(state: TargetMigrationState): Promise<void> {
    const { context } = this;
    const users = await AclUserRollback.plan(context, state, await context.source.inventory());
    await users.apply();
    const subjects = new Set([
      ...copiedSubjects(state.first),
      ...users.returned.map((name) => subjectOf('user', name)),
    ]);
    if (users.returned.length > 0) await state.update(0, { subjects: JSON.stringify([...subjects]) });
  }

  /** Resolves to a sentence that describes the resulting state. */
  private async reopenTarget(): Promise<string> {
    const repeat = 'Run the rollback again, or cancel it with `vedette migrate cutover`.';
    try {
      const state = await TargetMigrationState.read(this.context.target);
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
  async lossSinceCopy(state: TargetMigrationState): Promise<string | null> {
    return await new DataLossChecks(this.context, state).ofTarget(await this.context.source.shards());
  }

  private async release(): Promise<void> {
    const { context } = this;
    const state = await TargetMigrationState.read(context.target);
    if (state.first.phase !== 'releasing') return;
    const inventory = await context.source.inventory();
    const loss = await this.lossSinceCopy(state);
    if (loss !== null && isClosed(inventory)) refuse(`${loss} To copy them again, add --replace-source.`);
    const functions = await FunctionLibraryTransfer.plan(context);
    // A closed target still accepts changes of its users.
    await this.returnUsers(state);
    await removeFence(context, state);
    // A script cannot load functions, so they have to wait until the fence is gone.
    const error = await functions.apply();
    if (functions.isNeeded)
      await (await SnapshotRefresh.of(context, await context.source.inventory())).renew();
    await state.forEachShardInOrder((shard) => state.update(shard, { phase: 'rolled-back' }));
    if (loss !== null)
      throw new MigrationError(
        'DIFFERENT',
        `${loss} It accepts writes, and may have later ones. To serve the target's data instead, stop the source and use \`vedette migrate cutover --source-lost\`.`,
      );
    if (error !== null)
      throw new MigrationError(
        'UNAPPLIED',
        `The source has the target's keys and accepts writes, but ${error}. FUNCTION LIST WITHCODE at the target shows the libraries to load.`,
      );
  }
}

function runsOf({ masters }: Shards): string {
  return masters.map(({ info }) => info.get('run_id')).join();
}
