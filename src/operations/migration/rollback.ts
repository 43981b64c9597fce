/**
 * The step `rollback`: close the target, copy its data into the fenced source, verify them, and remove the fence. The phase
 * `releasing` is the commit. From then on the source may have new writes, so a repetition never copies again.
 */
import { quoteBytes } from '../../base/resp/ascii.js';
import { OWN_USER_PREFIX } from '../../base/resp/observers.js';
import { encodeFunctionsPayload } from '../../engine/persistence/rdb/dump-payload.js';
import { counted } from '../monitoring/format.js';
import { ID_LENGTH, retrying, type MigrationContext } from './context.js';
import { checkCopyBack, copyBack } from './copying/copy-back.js';
import { asMigrationError, MigrationError, refuse } from './errors.js';
import {
  expectFenceable,
  expectRecordedSource,
  removeFence,
  setFence,
  undoCutover,
  type FenceOptions,
} from './fencing.js';
import { isFenced } from './source/fence.js';
import { KeyReader, mergedLibraries } from './source/key-reading.js';
import { formatTopology } from './source/topology.js';
import { TargetState } from './target/state.js';
import { verify } from './verify.js';
import { expectEqual } from './verifying/differences.js';

/** Resolves if the operator agrees to what the sentences describe, and rejects otherwise. */
export type Confirm = (consequence: string) => Promise<void>;

/** `undone`: the cutover was not committed, so no data had to be copied. */
export type RollbackOutcome = 'rolled-back' | 'undone' | 'unchanged';

export class Rollback {
  private readonly operation: string;

  constructor(
    private readonly context: MigrationContext,
    private readonly options: FenceOptions,
    private readonly confirm: Confirm,
  ) {
    this.operation = context.platform.random.hex(ID_LENGTH);
  }

  /** @throws MigrationError */
  async run(): Promise<RollbackOutcome> {
    const { context } = this;
    const state = await retrying(context, () => TargetState.read(context.target));
    const inventory = await retrying(context, () => context.source.inventory());
    const { phase, operation } = state.first;
    const [master] = inventory.servers;
    if (state.shards.masters.some(({ replid }) => replid === master.info.get('master_replid')))
      refuse('The source and the target are the same.');
    // `vedette group take-over` leaves a fence, but no record.
    if (phase !== undefined) expectRecordedSource(context, state.first, inventory);
    else if (!isFenced(master) || state.keyCount === 0)
      refuse(
        `No migration from ${context.source.name} to ${context.target.name} is known. Give --from and --to as for the cutover.`,
      );
    if (phase === 'rolled-back') return 'unchanged';
    if (phase === 'importing') {
      if (operation === undefined) return 'unchanged';
      return (await undoCutover(context, operation)) ? 'undone' : await this.run();
    }
    if (phase !== 'releasing') {
      if (!this.options.areWritersStopped) expectFenceable(inventory, this.options);
      await retrying(context, async () => checkCopyBack(context, await TargetState.read(context.target)));
      await this.ask(state, isFenced(master));
      await this.replaceData(operation);
    }
    await retrying(context, () => this.release());
    return 'rolled-back';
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
        text: 'The source has no fence, so any writes that it has accepted since the cutover are lost.',
      });
    await this.confirm(
      `This replaces the ${counted(keys, 'key')} of ${source.name} with the ${keyCount} of ${target.name}. Neither accepts writes meanwhile.`,
    );
  }

  /** @param previous the operation that was recorded before the operator was asked */
  private async replaceData(previous: string | undefined): Promise<void> {
    try {
      await retrying(this.context, () => this.copyAndCommit(previous));
    } catch (thrown) {
      const { code, message } = asMigrationError(thrown);
      throw new MigrationError(code, `${message}\n${await this.reopenTarget()}`);
    }
  }

  private async copyAndCommit(previous: string | undefined): Promise<void> {
    const { context, options, operation } = this;
    const { source } = context;
    const state = await TargetState.read(context.target);
    if (state.first.phase === 'releasing' || state.first.phase === 'rolled-back') return;
    if (![previous, operation].includes(state.first.operation))
      throw new MigrationError('CONFLICT', 'Another cutover or rollback has intervened.');
    if (state.shards.movesSlots) refuse('Slots of the target are moving.');
    const inventory = await source.inventory();
    const usesFence = !options.areWritersStopped || inventory.servers.some(isFenced);
    if (usesFence) {
      expectFenceable(inventory, options);
      await setFence(context, state, inventory);
    }
    const origin = { source: source.name, topology: formatTopology(source.access) };
    await state.inOrder((shard) => state.update(shard, { phase: 'exporting', operation, ...origin }));
    await copyBack(context, state, usesFence);
    const verification = await verify(context);
    const differences = verification.differences.filter(({ kind }) => kind !== 'library');
    const libraryCount = verification.differences.length - differences.length;
    expectEqual({
      ...verification,
      differences,
      differenceCount: verification.differenceCount - libraryCount,
    });
    await state.update(0, { phase: 'releasing' });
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
      return 'The target accepts writes again, and has all data. Those of the source may be incomplete.';
    } catch (error) {
      return `The target may still refuse writes (${asMigrationError(error).message}). ${repeat}`;
    }
  }

  private async release(): Promise<void> {
    const { source, target } = this.context;
    const state = await TargetState.read(target);
    if (state.first.phase !== 'releasing') return;
    const [present, wanted] = await Promise.all(
      [source, target].map((side) => KeyReader.with(side, (reader) => reader.libraries())),
    );
    const codeOf = (libraries: ReadonlyMap<string, string>): string[] => [...libraries.values()].sort();
    const code = codeOf(mergedLibraries(wanted));
    await removeFence(this.context, state.first);
    // A script cannot load functions, so they have to wait until the fence is gone.
    if (wanted !== null && present?.some((libraries) => codeOf(libraries).join() !== code.join()) === true) {
      const payload = encodeFunctionsPayload(code).latin1Slice();
      for (const { address } of (await source.shards()).masters)
        await source.servers.call(address, ['FUNCTION', 'RESTORE', payload, 'FLUSH']);
    }
    await state.inOrder((shard) => state.update(shard, { phase: 'rolled-back' }));
  }
}
