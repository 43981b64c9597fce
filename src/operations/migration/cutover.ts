/**
 * The step `cutover`: let the proxies hold their commands, fence the source, wait for its last write, open the target. Opening the first shard is the commit. Before
 * it a failure removes the fence again, and after it a repetition only opens the other shards.
 */
import { formatAddress } from '../../client/address.js';
import {
  cleared,
  ID_LENGTH,
  isForwarding,
  type MigrationRecord,
} from '../../instance/migration/migration-record.js';
import { memoryError } from './checking/target-memory-capacity.js';
import { INCOMPLETE_SOURCE } from './checking/preflight-rules.js';
import { readFenceGaps } from './checking/denied-command-probes.js';
import { refusedLogins } from './checking/forwarding-blockers.js';
import { expectNoInterruption, retrying, type MigrationContext } from './context.js';
import { FullResyncGuard } from './copying/full-resync-guard.js';
import { reasonForFullSync } from './copying/partial-resync-decision.js';
import { asMigrationError, MigrationError, refuse, unavailable } from './errors.js';
import {
  expectFenceable,
  expectNoForeignFence,
  expectOneMaster,
  expectLastingFence,
  isClosed,
  NO_FENCE,
  refuseForeignFence,
  refuseReadableSource,
  refuseUnsavedFence,
  setFence,
  undoCutover,
  UNDOING,
  type FenceOptions,
  type FenceReport,
} from './source-fencing.js';
import { MigrationFollower } from './migration-follower.js';
import { SourceIdentity } from './source-identity.js';
import { prepareWithoutSource } from './cutover-without-source.js';
import { IndependentKeyCount, expectNoKeysWithoutSlots } from './source/independent-key-count.js';
import { hasMigrationFence, isFenced } from './source/write-fence.js';
import type { Inventory } from './source/server-inventory.js';
import type { SourceServer } from './source/source-server.js';
import { AclUserRollback } from './source/acl-user-rollback.js';
import { directClientsOf, dismissWaitingClients, type DirectClients } from './source/source-clients.js';
import { awaitClientsAt, censusAfterSwitch, type ProxyCensus } from './target/proxy-reports.js';
import { writeCounters } from './source/write-counters.js';
import { copyAccess, planAccess } from './target/acl-and-config-copy.js';
import { catchUp } from './target/replication-catch-up.js';
import { describeClone } from './target/clone-detection.js';
import { fallbackRecords } from './target/previous-import-retention.js';
import { isCompleteCopy, TargetMigrationState } from './target/target-migration-state.js';
import { verify, verifyKeys, type KeyName } from './verify.js';
import { KeyCountCheck } from './verifying/key-count-check.js';
import { expectEqual } from './verifying/difference-messages.js';

/** The source is only fenced when the target catches up this quickly, because writes pause for about as long. */
const LAG_LIMIT_MS = 500;

const START_AGAIN = 'If the source is right, delete the copy with `vedette migrate abort`, and start again.';
const COPY_AGAIN = 'Stop the writers, and run `vedette migrate copy` again.';
const INCOMPLETE_SCAN = 'The copy by SCAN is not complete. Run `vedette migrate copy` again.';

export interface CutoverOptions extends FenceOptions {
  readonly verifies: boolean;
  readonly isSourceLost: boolean;
  /** The operator accepts a fence that a restart removes, or that reads and scripts can pass. */
  readonly allowsWeakFence?: boolean;
  /** The operator accepts that the target's user default lacks the restrictions of the source's. */
  readonly allowsWiderDefault?: boolean;
}

export interface CutoverResult extends FenceReport {
  /** The time in which neither side accepted writes; null if that began before this run. */
  readonly pauseMs: number | null;
  /** Null unless the proxies had to move their clients from the source to the target. */
  readonly proxies: ProxyCensus | null;
  /** The applications that were connected to the source itself when it was fenced; null if that is unknown. */
  readonly directClients: readonly DirectClients[] | null;
}

export class Cutover {
  private readonly operation: string;
  private readonly ending = new AbortController();
  /** Runs if no other process follows the source. */
  private following: Promise<unknown> | null = null;
  private followerError: MigrationError | null = null;
  private fencedAtMs: number | null = null;
  private directClients: readonly DirectClients[] | null = null;
  private mayBeFenced = false;
  private report = NO_FENCE;
  private fenced: readonly SourceServer[] = [];
  /** Without a fence, a change of the source's write counters reveals a forgotten writer. */
  private counters: string | null = null;

  constructor(
    private readonly context: MigrationContext,
    private readonly options: CutoverOptions,
  ) {
    this.operation = context.platform.random.hex(ID_LENGTH);
  }

  async run(): Promise<CutoverResult> {
    const { context } = this;
    try {
      const state = await retrying(context, () => TargetMigrationState.read(context.target));
      const { phase, operation } = state.first;
      if (phase === undefined)
        refuse('The target has no migration. Start one with `vedette migrate follow`.');
      // Only a cutover that has not begun its commit can end at any time.
      if (this.options.isSourceLost || phase !== 'importing') context.interruption?.defer();
      if (this.options.isSourceLost) await retrying(context, () => this.openWithoutSource());
      else if (phase === 'rolled-back')
        refuse('The migration was rolled back. To start again, use `vedette migrate abort`.');
      else if (phase === 'releasing' || operation === UNDOING)
        refuse('A rollback is incomplete. Run `vedette migrate rollback` again.');
      else if (phase === 'importing') await this.cutOver(state);
      else await retrying(context, () => this.repeat());
      const sinceMs = operation === undefined ? this.fencedAtMs : null;
      const pauseMs = sinceMs === null ? null : Math.round(context.platform.clock.monotonicMs() - sinceMs);
      await dismissWaitingClients(context, this.fenced);
      const wasForwarding = isForwarding(state.first) && phase !== 'complete';
      const proxies = wasForwarding ? await censusAfterSwitch(context, 'target') : null;
      return { pauseMs, proxies, directClients: this.directClients, ...this.report };
    } finally {
      this.ending.abort();
      await this.following;
    }
  }

  private async cutOver({ first }: TargetMigrationState): Promise<void> {
    const { context } = this;
    this.mayBeFenced = first.operation !== undefined;
    // Read the source's servers again, so that an undo cannot reach another source.
    const inventory = await retrying(context, async () =>
      this.identify(await TargetMigrationState.read(context.target)),
    );
    try {
      await retrying(context, () => this.prepare(inventory));
      if (this.options.verifies && first.scanned === undefined)
        await retrying(context, () => this.awaitWrites());
      const verification = this.options.verifies ? await verify(context) : null;
      if (verification !== null)
        expectEqual(verification, first.scanned === undefined ? START_AGAIN : COPY_AGAIN);
      // Users and settings may have changed during the verification, so they come after it.
      const gaps = await retrying(context, async () =>
        copyAccess(context, await TargetMigrationState.read(context.target)),
      );
      for (const text of gaps) context.onEvent({ event: 'warning', text });
      await retrying(context, () => this.awaitShortLag());
      await retrying(context, () => this.commit(inventory, verification?.changing ?? [], first.operation));
    } catch (thrown) {
      if (!this.mayBeFenced) throw thrown;
      const { code, message } = asMigrationError(thrown);
      throw new MigrationError(code, `${message}\n${await this.undo()}`);
    }
  }

  private async identify(state: TargetMigrationState): Promise<Inventory> {
    const { source, onEvent } = this.context;
    const inventory = await source.inventory();
    await new SourceIdentity(source, state).expect(await source.shards(), inventory);
    if (!this.options.areWritersStopped)
      for (const text of inventory.remarks) onEvent({ event: 'warning', text });
    return inventory;
  }

  private async prepare(earlier: Inventory): Promise<void> {
    const { context, options } = this;
    const state = await TargetMigrationState.read(context.target);
    const inventory = await this.refreshed(earlier, state);
    const openSlot = new IndependentKeyCount(inventory).openSlotError();
    if (openSlot !== null) unavailable(openSlot);
    await expectNoKeysWithoutSlots(context.source, inventory.servers[0]);
    expectCompleteCopy(state);
    if (state.first.scanned !== undefined && !options.areWritersStopped)
      refuse('A copy by SCAN receives no later writes. Keep the writers stopped, and add --writers-stopped.');
    if (isForwarding(state.first) && options.areWritersStopped)
      refuse('The proxies forward to the source, so it needs its fence. Leave out --writers-stopped.');
    if (state.first.scanned !== undefined && state.hasRetainedKeys) refuse(INCOMPLETE_SCAN);
    const { widening, logins } = await planAccess(context, state);
    if (widening !== null && options.allowsWiderDefault !== true) refuse(widening);
    // A password may have changed since `forward`.
    const refused = isForwarding(state.first) ? refusedLogins(logins) : [];
    if (refused.length > 0) refuse(`The proxies cannot move their clients. ${refused.join(' ')}`);
    if (options.areWritersStopped) this.counters = await writeCounters(context.source);
    else {
      this.expectNoReads(await readFenceGaps(context.source, inventory), state);
      if (options.allowsWeakFence !== true) await expectLastingFence(context, inventory);
    }
    await this.expectCapacity(state);
  }

  private async awaitShortLag(): Promise<void> {
    const { platform, target } = this.context;
    if ((await TargetMigrationState.read(target)).first.scanned !== undefined) return;
    await this.awaitWrites();
    const startMs = platform.clock.monotonicMs();
    await this.awaitWrites();
    const lagMs = Math.round(platform.clock.monotonicMs() - startMs);
    if (lagMs > LAG_LIMIT_MS) unavailable(`The target lags by ${lagMs} ms. Try again under a lighter load.`);
  }

  /** @param interrupted the interrupted operation that this one continues */
  private async commit(
    inventory: Inventory,
    changing: readonly KeyName[],
    interrupted: string | undefined,
  ): Promise<void> {
    const { context, options, operation } = this;
    const before = await TargetMigrationState.read(context.target);
    if (before.first.phase === 'complete') return await before.open();
    expectNoInterruption(context);
    this.expectNoOtherOperation(before, interrupted);
    const present = await this.refreshed(inventory, before);
    expectNoOpenSlot(present);
    const begun = { operation, users: await AclUserRollback.digests(context, before), ...before.owner };
    context.interruption?.defer();
    this.mayBeFenced = true;
    if (!options.areWritersStopped) this.fencedAtMs ??= context.platform.clock.monotonicMs();
    await before.update(0, begun);
    // The recorded operation makes the proxies hold new commands. One that is late meets the fence.
    if (isForwarding(before.first)) await awaitClientsAt(context, before, 'target');
    this.directClients ??= await directClientsOf(context, present.servers);
    if (!options.areWritersStopped) {
      this.report = await setFence(context, before, present);
      this.fenced = present.servers;
      const { readable, unsaved } = this.report;
      this.expectNoReads(
        readable.map((name) => `${name} refuses to change its users`),
        before,
      );
      if (options.allowsWeakFence !== true && unsaved.length > 0) refuseUnsavedFence(unsaved.join(', '));
    }
    const isScriptable = this.report.scriptable.length > 0;
    if (isScriptable) this.counters = await writeCounters(context.source);
    const isFollowed = before.first.scanned === undefined;
    const state = isFollowed ? await this.awaitWrites() : await this.confirmScan(before);
    if (changing.length > 0) expectEqual(await verifyKeys(context, changing), START_AGAIN);
    await this.expectCapacity(state);
    const last = await this.refreshed(present, state);
    expectNoOpenSlot(last);
    if (!options.areWritersStopped && !last.servers.every(isFenced))
      unavailable('A server of the source has restarted or joined without the fence.');
    await new KeyCountCheck(context, new IndependentKeyCount(last), isFollowed).expectNoShortfall();
    if (
      (options.areWritersStopped || isScriptable) &&
      this.counters !== (await writeCounters(context.source))
    )
      refuse('A client still writes to the source. Stop it, and run the cutover again.');
    this.expectNoOtherOperation(state, operation);
    expectNoInterruption(context);
    await state.open({ quiet: this.counters ?? '' });
  }

  /** No flag accepts a readable source while the proxies forward, because the group's address would give stale replies. */
  private expectNoReads([gap]: readonly string[], { first }: TargetMigrationState): void {
    if (gap !== undefined && (isForwarding(first) || this.options.allowsWeakFence !== true))
      refuseReadableSource(gap, isForwarding(first));
  }

  /** Repeats a cutover after its commit, or to cancel an uncommitted rollback. A restart may have removed the fence. */
  private async repeat(): Promise<void> {
    const { context, options, operation } = this;
    const state = await TargetMigrationState.read(context.target);
    const { phase } = state.first;
    if (phase !== 'complete' && phase !== 'exporting') throw conflict();
    // Without a fence to restore, the source need not respond any more.
    const needsSource = !options.areWritersStopped || context.source.name !== state.first.source;
    const inventory = needsSource ? await this.identify(state) : null;
    if (phase === 'exporting')
      context.onEvent({
        event: 'warning',
        text: "Cancelling a rollback. The source's data may be incomplete or empty, so do not read from it.",
      });
    if (inventory !== null && !options.areWritersStopped) {
      expectNoForeignFence(inventory, state.first);
      expectFenceable(context, inventory, options);
      for (const { name } of inventory.servers.filter((server) => !isFenced(server)))
        context.onEvent({
          event: 'warning',
          text: `${name} had no fence. The target lacks any writes that it has accepted since the cutover.`,
        });
      this.fenced = inventory.servers;
      this.directClients = await directClientsOf(context, inventory.servers);
      const wasOpen = !isClosed(inventory);
      this.report = await setFence(context, state, inventory, {
        operation,
        ...(wasOpen ? { unfenced: '1' } : {}),
      });
    }
    await state.open();
  }

  private async openWithoutSource(): Promise<void> {
    const { context } = this;
    const isClone =
      (await describeClone(context.target, await TargetMigrationState.read(context.target))) !== null;
    const state = await prepareWithoutSource(context, this.options, isClone);
    await this.expectCapacity(state);
    // If the source returns, it may have writes that never reached the target.
    const fields: MigrationRecord = { unfenced: '1', quiet: '', ...state.owner };
    if (!isClone) return await state.open(fields);
    // The first shard keeps its record until the end, so that the step can be repeated.
    const settled = await TargetMigrationState.read(context.target);
    for (const [shard, record] of [...settled.records.entries()].toReversed())
      if (record.phase !== undefined) await settled.update(shard, cleared(record));
  }

  /** Reads the servers again. Refuses if they cannot get this migration's fence. */
  private async refreshed(earlier: Inventory, { first }: TargetMigrationState): Promise<Inventory> {
    const inventory = await this.context.source.inventory(earlier);
    const [master] = inventory.servers;
    expectOneMaster(inventory);
    if (inventory.servers.some(({ info }) => info.has('restore_incomplete'))) refuse(INCOMPLETE_SOURCE);
    expectNoForeignFence(inventory, first);
    if (first.operation === undefined && isFenced(master) && !hasMigrationFence(master, first))
      refuseForeignFence(master.name);
    if (!this.options.areWritersStopped) expectFenceable(this.context, inventory, this.options);
    return inventory;
  }

  private async awaitWrites(): Promise<TargetMigrationState> {
    const { context } = this;
    const { outcome, state } = await catchUp(context);
    if (outcome === 'reached') return state;
    if (this.followerError !== null) throw this.followerError;
    expectCompleteCopy(state);
    if (outcome === 'lagging')
      refuse('The target does not catch up with the source. Try again under a lighter load.');
    const shards = await context.source.shards();
    const reason = reasonForFullSync(state, shards);
    if (reason !== null) {
      await new FullResyncGuard(context, false).expectReplaceable(state, shards);
      refuse(`The target needs a new full copy, because ${reason}. Run \`vedette migrate follow\`.`);
    }
    this.following ??= new MigrationFollower(context, { mayCopy: false })
      .run(this.ending.signal)
      .catch((error: unknown) => (this.followerError = asMigrationError(error)));
    return unavailable('The target does not receive the last writes.');
  }

  private async confirmScan(state: TargetMigrationState): Promise<TargetMigrationState> {
    if (state.first.scanned !== (await writeCounters(this.context.source)))
      expectEqual(await verify(this.context), COPY_AGAIN);
    return state;
  }

  private async expectCapacity({ shards }: TargetMigrationState): Promise<void> {
    await Promise.all(
      shards.masters.map(async ({ address }) => {
        const error = memoryError(formatAddress(address), await this.context.target.info(address, 'memory'));
        if (error !== null) refuse(error);
      }),
    );
  }

  private expectNoOtherOperation({ first }: TargetMigrationState, alternative: string | undefined): void {
    if (first.phase !== 'importing' || ![this.operation, alternative].includes(first.operation))
      throw conflict();
  }

  /** Undoes the cutover. Resolves to a sentence that describes the resulting state. */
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

function expectCompleteCopy(state: TargetMigrationState): void {
  const { failure, records, first } = state;
  if (failure !== undefined)
    refuse(`The migration has failed: ${failure}. Fix that, and run \`vedette migrate follow\` again.`);
  if (isCompleteCopy(records)) return;
  // Release 0.5.0 did not record the end of a scan. The cutover then verifies the copy.
  if (first.scanned !== undefined && first.id === undefined) return;
  const advice =
    first.scanned === undefined
      ? 'The full copy is not complete. Wait until `vedette migrate follow` says "Following".'
      : INCOMPLETE_SCAN;
  refuse(
    isCompleteCopy(fallbackRecords(state))
      ? `${advice} If the source is gone, --source-lost opens the former copy.`
      : advice,
  );
}

/** Refuses a source with a migrating slot. This is not retried, because a fenced source cannot finish the move. */
function expectNoOpenSlot(inventory: Inventory): void {
  const error = new IndependentKeyCount(inventory).openSlotError();
  if (error !== null) refuse(error);
}

function conflict(): MigrationError {
  return new MigrationError('CONFLICT', 'Another cutover or rollback has intervened. Run the step again.');
}
