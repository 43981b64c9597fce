/**
 * The step `cutover`: fence the source, wait for its last write, open the target. Opening the first shard is the commit. Before
 * it a failure removes the fence again, and after it a repetition only opens the other shards.
 */
import { formatAddress } from '../../client/address.js';
import { memoryProblem } from './checking/capacity.js';
import { ID_LENGTH, retrying, type MigrationContext } from './context.js';
import { protectCopy } from './copying/last-copy.js';
import { reasonForFullCopy, sharesHistory } from './copying/resumption.js';
import { asMigrationError, MigrationError, refuse, unavailable } from './errors.js';
import {
  expectFenceable,
  expectRecordedSource,
  NO_FENCE,
  setFence,
  undoCutover,
  UNDOING,
  type FenceOptions,
  type FenceReport,
} from './fencing.js';
import { MigrationFollower } from './follow.js';
import { writeCounters } from './scan-copy.js';
import { isFenced } from './source/fence.js';
import type { Inventory } from './source/inventory.js';
import { copyAccess } from './target/access-copy.js';
import { catchUp } from './target/catch-up.js';
import { TargetState } from './target/state.js';
import { verify, type KeyName } from './verify.js';
import { expectEqual } from './verifying/differences.js';

/** The source is only fenced when the target catches up this quickly, because writes pause for about as long. */
const LAG_LIMIT_MS = 500;

export interface CutoverOptions extends FenceOptions {
  readonly verifies: boolean;
  readonly isSourceLost: boolean;
}

export interface CutoverResult extends FenceReport {
  /** The time in which neither side accepted writes; null if that began before this run. */
  readonly pauseMs: number | null;
}

export class Cutover {
  private readonly operation: string;
  private readonly ending = new AbortController();
  /** Runs if no other process follows the source. */
  private following: Promise<unknown> | null = null;
  private followerError: MigrationError | null = null;
  private fencedAtMs: number | null = null;
  private report = NO_FENCE;
  /** Without a fence, a change of the source's write counters reveals a forgotten writer. */
  private counters: string | null = null;

  constructor(
    private readonly context: MigrationContext,
    private readonly options: CutoverOptions,
  ) {
    this.operation = context.platform.random.hex(ID_LENGTH);
  }

  /** @throws MigrationError */
  async run(): Promise<CutoverResult> {
    const { context } = this;
    try {
      const state = await retrying(context, () => TargetState.read(context.target));
      const { phase, operation } = state.first;
      if (phase === undefined)
        refuse('The target has no migration. Start one with `vedette migrate follow`.');
      if (phase === 'rolled-back')
        refuse('The migration was rolled back. To start again, use `vedette migrate abort`.');
      if (phase === 'releasing' || operation === UNDOING)
        refuse('A rollback is incomplete. Run `vedette migrate rollback` again.');
      if (this.options.isSourceLost) await this.openWithoutSource(state);
      else if (phase === 'importing') await this.cutOver(state);
      else await retrying(context, () => this.repeat());
      const sinceMs = operation === undefined ? this.fencedAtMs : null;
      return {
        pauseMs: sinceMs === null ? null : Math.round(context.platform.clock.monotonicMs() - sinceMs),
        ...this.report,
      };
    } finally {
      this.ending.abort();
      await this.following;
    }
  }

  private async cutOver({ first }: TargetState): Promise<void> {
    const { context } = this;
    let mayBeFenced = first.operation !== undefined;
    try {
      const inventory = await retrying(context, () => this.prepare());
      const verification = this.options.verifies ? await verify(context) : null;
      if (verification !== null) expectEqual(verification);
      await retrying(context, () => this.awaitShortLag());
      mayBeFenced = true;
      await retrying(context, () => this.commit(inventory, verification?.changing ?? [], first.operation));
    } catch (thrown) {
      if (!mayBeFenced) throw thrown;
      const { code, message } = asMigrationError(thrown);
      throw new MigrationError(code, `${message}\n${await this.undo()}`);
    }
  }

  private async prepare(): Promise<Inventory> {
    const { context, options } = this;
    const state = await TargetState.read(context.target);
    const { scanned, operation } = state.first;
    const inventory = await context.source.inventory();
    const shards = await context.source.shards();
    if (scanned !== undefined || !sharesHistory(state, shards))
      expectRecordedSource(context, state.first, inventory);
    if (scanned === undefined) expectCompleteCopy(state);
    else if (!options.areWritersStopped)
      refuse('A copy by SCAN receives no later writes. Keep the writers stopped, and add --writers-stopped.');
    if (options.areWritersStopped) this.counters = await writeCounters(context.source);
    else expectFenceable(inventory, options);
    if (operation === undefined && isFenced(inventory.servers[0]))
      refuse('Another migration has fenced the source, so its target may have later writes.');
    await copyAccess(context, state);
    await this.expectCapacity(state);
    return inventory;
  }

  private async awaitShortLag(): Promise<void> {
    const { platform, target } = this.context;
    if ((await TargetState.read(target)).first.scanned !== undefined) return;
    await this.awaitWrites();
    const startMs = platform.clock.monotonicMs();
    await this.awaitWrites();
    const lagMs = Math.round(platform.clock.monotonicMs() - startMs);
    if (lagMs > LAG_LIMIT_MS) unavailable(`The target lags by ${lagMs} ms. Try again under a lighter load.`);
  }

  /** @param interrupted the operation that this one continues */
  private async commit(
    inventory: Inventory,
    changing: readonly KeyName[],
    interrupted: string | undefined,
  ): Promise<void> {
    const { context, options, operation } = this;
    const before = await TargetState.read(context.target);
    if (before.first.phase === 'complete') return await before.open();
    this.expectOwnTurn(before, interrupted);
    if (options.areWritersStopped) await before.update(0, { operation });
    else {
      const present = await this.fenceable(inventory);
      this.fencedAtMs ??= context.platform.clock.monotonicMs();
      this.report = await setFence(context, before, present, { operation });
    }
    const state =
      before.first.scanned === undefined ? await this.awaitWrites() : await this.confirmScan(before);
    if (changing.length > 0) expectEqual(await verify(context, changing));
    await this.expectCapacity(state);
    if (!options.areWritersStopped && !(await this.fenceable(inventory)).servers.every(isFenced))
      unavailable('A server of the source has restarted or joined without the fence.');
    if (options.areWritersStopped && this.counters !== (await writeCounters(context.source)))
      refuse('A client still writes to the source.');
    this.expectOwnTurn(state, operation);
    await state.open();
  }

  /** After the commit, or to cancel an uncommitted rollback. A restart may have removed the fence. */
  private async repeat(): Promise<void> {
    const { context, options, operation } = this;
    const state = await TargetState.read(context.target);
    const { phase } = state.first;
    if (phase !== 'complete' && phase !== 'exporting') throw conflict();
    if (phase === 'exporting')
      context.onEvent({
        event: 'warning',
        text: "Cancelling a rollback. The source's data may be incomplete or empty, so do not read from it.",
      });
    if (!options.areWritersStopped) {
      const inventory = await context.source.inventory();
      expectRecordedSource(context, state.first, inventory);
      expectFenceable(inventory, options);
      for (const { name } of inventory.servers.filter((server) => !isFenced(server)))
        context.onEvent({
          event: 'warning',
          text: `${name} had no fence. The target lacks any writes that it has accepted since the cutover.`,
        });
      this.report = await setFence(context, state, inventory, { operation });
    }
    await state.open();
  }

  private async openWithoutSource(state: TargetState): Promise<void> {
    const { access, servers } = this.context.source;
    for (const seed of access.seeds) {
      const answers = await servers.pipeline(seed, [['PING']]).then(
        () => true,
        (error: unknown) => asMigrationError(error).code !== 'UNAVAILABLE',
      );
      if (answers)
        refuse(
          `${formatAddress(seed)} still answers. --source-lost needs all servers and sentinels of the source stopped.`,
        );
    }
    if (state.first.phase === 'importing') expectCompleteCopy(state);
    await this.expectCapacity(state);
    await state.open();
  }

  private async fenceable(earlier: Inventory): Promise<Inventory> {
    const { servers, unreachable } = await this.context.source.inventory(earlier);
    const inventory = { servers, unreachable: [...earlier.unreachable, ...unreachable] };
    expectFenceable(inventory, this.options);
    return inventory;
  }

  private async awaitWrites(): Promise<TargetState> {
    const { context } = this;
    const { outcome, state } = await catchUp(context);
    if (outcome === 'reached') return state;
    if (this.followerError !== null) throw this.followerError;
    expectCompleteCopy(state);
    if (outcome === 'lagging') refuse('The target does not catch up with the source.');
    await protectCopy(context.source, state);
    const reason = reasonForFullCopy(state, await context.source.shards());
    if (reason !== null)
      refuse(`The target needs a new full copy, because ${reason}. Run \`vedette migrate follow\`.`);
    this.following ??= new MigrationFollower(context, false)
      .run(this.ending.signal)
      .catch((error: unknown) => (this.followerError = asMigrationError(error)));
    return unavailable('The target does not receive the last writes.');
  }

  private async confirmScan(state: TargetState): Promise<TargetState> {
    if (state.first.scanned !== (await writeCounters(this.context.source)))
      expectEqual(await verify(this.context));
    return state;
  }

  private async expectCapacity({ shards }: TargetState): Promise<void> {
    await Promise.all(
      shards.masters.map(async ({ address }) => {
        const problem = memoryProblem(
          formatAddress(address),
          await this.context.target.info(address, 'memory'),
        );
        if (problem !== null) refuse(problem);
      }),
    );
  }

  private expectOwnTurn({ first }: TargetState, alternative: string | undefined): void {
    if (first.phase !== 'importing' || ![this.operation, alternative].includes(first.operation))
      throw conflict();
  }

  /** Resolves to a sentence about the state that it leaves. */
  private async undo(): Promise<string> {
    const repeat = 'Run the cutover again, or undo it with `vedette migrate rollback`.';
    try {
      return (await undoCutover(this.context, this.operation))
        ? 'The cutover is undone: the source accepts writes, and the target does not.'
        : `The source may be fenced. ${repeat}`;
    } catch (error) {
      return `The source may still be fenced (${asMigrationError(error).message}). ${repeat}`;
    }
  }
}

function expectCompleteCopy(state: TargetState): void {
  if (state.failure !== undefined) refuse(`The migration has failed: ${state.failure}`);
  const streams = Array.from({ length: Number(state.first.streams ?? 1) }, (_, stream) =>
    state.positionsOf(stream),
  );
  if (streams.includes(null))
    refuse('The full copy is not complete. Wait until `vedette migrate follow` says "Following".');
}

function conflict(): MigrationError {
  return new MigrationError('CONFLICT', 'Another cutover or rollback has intervened.');
}
