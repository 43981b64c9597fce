/**
 * The step `follow`. It keeps no state of its own: after any failure it drops its links, reads the positions that the target has
 * stored with the data, and continues from there. So a failover on either side and a restart are the same case.
 * It ends at the cutover, at a signal, and when a second follower claims the target.
 */
import { delay } from '../../base/platform/delay.js';
import { formatAddress, sameAddress } from '../../client/address.js';
import type { Position } from '../backup/format/types.js';
import { currentReplica } from '../backup/taking/replica-choice.js';
import { isNode, UNKNOWN_REPLID, type ServerState } from '../backup/taking/server-state.js';
import { RETRY_PAUSE_MS, retrying, type MigrationContext } from './context.js';
import { FullResyncGuard } from './copying/full-resync-guard.js';
import { hasBacklogFor, reasonForFullSync } from './copying/partial-resync-decision.js';
import { ShardCopier, type Route } from './copying/shard-copier.js';
import { SourceReplicationLink } from './copying/source-replication-link.js';
import { CopyOutdated } from './copying/replication-stream-router.js';
import { formatDataset, readDataset } from './dataset-identities.js';
import { asMigrationError, MigrationError, refuse, unavailable } from './errors.js';
import { SourceIdentity } from './source-identity.js';
import type { Shards } from './migration-side.js';
import { expectNoKeysWithoutSlots } from './source/independent-key-count.js';
import { copyAccess } from './target/acl-and-config-copy.js';
import { WriteBatchPipeline } from './target/write-batch-pipeline.js';
import { ImportLock } from './target/import-lock.js';
import type { StreamPosition } from './target/replication-offsets.js';
import { TargetMigrationState } from './target/target-migration-state.js';

const POLL_MS = 500;
/** A replica that lags for this long is replaced by its master. */
const REPLICA_LAG_LIMIT_MS = 10_000;
const MAX_PAUSE_MS = 30_000;

export type FollowEnd = 'cutover' | 'stopped';

export interface FollowOptions {
  /** If false, no full resynchronization is allowed, and only the streams may continue. */
  readonly mayCopy?: boolean;
  /** The operator consents to replacing a copy whose data the source may lack. */
  readonly replacesCopy?: boolean;
}

export class MigrationFollower {
  private readonly claim: ImportLock;
  private readonly guard: FullResyncGuard;
  private readonly mayCopy: boolean;
  private readonly progress = { keys: 0, bytes: 0, totalKeys: 0 };
  /** Why the next attempt must copy everything, although the positions are valid. */
  private outdatedReason: string | null = null;
  private avoidsReplicas = false;
  /** The full resynchronizations since the target was last following. Each costs the source a snapshot. */
  private fullSyncCount = 0;
  private lastWarning = '';

  constructor(
    private readonly context: MigrationContext,
    { mayCopy = true, replacesCopy = false }: FollowOptions = {},
  ) {
    this.claim = new ImportLock(context);
    this.guard = new FullResyncGuard(context, replacesCopy);
    this.mayCopy = mayCopy;
  }

  async run(signal: AbortSignal): Promise<FollowEnd> {
    const { platform, target } = this.context;
    while (!signal.aborted) {
      try {
        const state = await TargetMigrationState.read(target);
        if (this.claim.isLost(state) || (!this.mayCopy && state.first.phase !== 'importing'))
          return state.first.phase === 'complete'
            ? 'cutover'
            : refuse('Another `vedette migrate` has taken over the target.');
        await this.attempt(state, signal);
      } catch (thrown) {
        const error = asMigrationError(thrown);
        if (error.code === 'UNAPPLIED') await this.recordFailure(error.message);
        if (error.code !== 'UNAVAILABLE' && error.code !== 'CONFLICT') throw error;
        if (error instanceof CopyOutdated) this.outdatedReason = error.message;
        else if (error.code === 'UNAVAILABLE') this.warn(error);
        await delay(
          platform.timers,
          Math.min(RETRY_PAUSE_MS * 2 ** this.fullSyncCount, MAX_PAUSE_MS),
          signal,
        );
      }
    }
    return 'stopped';
  }

  private async attempt(unclaimed: TargetMigrationState, signal: AbortSignal): Promise<void> {
    const { source, target } = this.context;
    const { state, shards } = await this.prepare(unclaimed);
    const links: WriteBatchPipeline[] = [];
    const copiers: ShardCopier[] = [];
    const route = { sourceSide: source, source: shards, target: state.shards, links };
    const ending = new AbortController();
    const end = (): void => ending.abort();
    signal.addEventListener('abort', end);
    try {
      for (const { address } of state.shards.masters)
        links.push(await WriteBatchPipeline.open(target.servers, address, this.claim.conditions));
      for (const [stream, master] of shards.masters.entries())
        copiers.push(new ShardCopier(route, stream, await this.openFeed(master, state.positionsOf(stream))));
      if (!signal.aborted)
        await Promise.race([
          this.transfer(state, shards, copiers),
          this.watch(route, copiers, ending.signal),
        ]);
    } finally {
      signal.removeEventListener('abort', end);
      end();
      for (const link of links) link.close();
      for (const { feed } of copiers) feed.close();
    }
  }

  /** Claims the target, and leaves it with positions from which the streams can continue, or with room for a full resynchronization. */
  private async prepare(
    unclaimed: TargetMigrationState,
  ): Promise<{ state: TargetMigrationState; shards: Shards }> {
    const { context, claim, guard } = this;
    const { source } = context;
    const first = await source.shards();
    await guard.admit(unclaimed, first);
    const state = await claim.acquire(
      unclaimed,
      new SourceIdentity(source, unclaimed).fieldsFor(first, false),
    );
    // The source is read after the claim, so that no stored position is newer than its offsets.
    const shards = await source.shards();
    const isSame = await guard.admit(state, shards);
    if (shards.masters.some(({ replid }) => replid === UNKNOWN_REPLID))
      refuse(
        'The source shows no replication id. Stop its writers, and use `vedette migrate copy --writers-stopped`.',
      );
    const openSlot = shards.openSlot ?? state.shards.openSlot;
    if (openSlot !== null) unavailable(openSlot);
    if (isNode(shards.masters[0])) await expectNoKeysWithoutSlots(source, shards.masters[0]);
    if (shards.masters.some(isShuttingDown)) unavailable('the source is shutting down');
    const dataset = formatDataset(await readDataset(source, shards));
    const origin = { dataset, ...new SourceIdentity(source, state).fieldsFor(shards, isSame) };
    const reason = this.outdatedReason ?? reasonForFullSync(state, shards);
    if (reason === null) {
      await claim.retentionOf(state).discard();
      await state.forEachShardInOrder((shard) => state.update(shard, origin, claim.conditions));
      return { state, shards };
    }
    if (!this.mayCopy)
      refuse(`The target needs a new full copy, because ${reason}. Run \`vedette migrate follow\`.`);
    await guard.expectReplaceable(state, shards);
    const keepsFormer = await guard.keepsFormer(state);
    if (state.first.copy !== undefined)
      context.onEvent({ event: 'notice', text: `Copying everything again, because ${reason}.` });
    await copyAccess(context, state);
    await claim.beginCopy(state, shards, keepsFormer, origin);
    this.outdatedReason = null;
    this.fullSyncCount++;
    Object.assign(this.progress, { keys: 0, bytes: 0, totalKeys: await source.keyCount(shards) });
    return { state, shards };
  }

  /**
   * A snapshot comes from the master, because a replica may have diverged, unless that master would count this link for
   * `min-replicas-to-write`. A stream continues at a replica, which seldom has writes that a failover loses.
   */
  private async openFeed(
    master: ServerState,
    positions: readonly StreamPosition[] | null,
  ): Promise<SourceReplicationLink> {
    const { servers } = this.context.source;
    const isUsable = (replica: ServerState): boolean =>
      replica.info.get('slave_read_only') !== '0' &&
      (positions ?? []).every((position) => hasBacklogFor(replica, position));
    const wouldCount = master.info.has('min_slaves_good_slaves') && !master.info.has('vedette_version');
    const needsMaster = this.avoidsReplicas || (positions === null && !wouldCount);
    const replica = needsMaster ? null : await currentReplica(servers, master, isUsable);
    return await SourceReplicationLink.open(
      servers,
      replica ?? master,
      positions === null ? 'snapshot and stream' : 'stream',
    );
  }

  private async transfer(
    state: TargetMigrationState,
    shards: Shards,
    copiers: readonly ShardCopier[],
  ): Promise<void> {
    const { platform, target, onEvent } = this.context;
    const startMs = platform.clock.monotonicMs();
    let readyCount = 0;
    const run = async (copier: ShardCopier, stream: number): Promise<never> => {
      const stored = state.positionsOf(stream);
      const accept = (start: Position): Promise<void> =>
        this.guard.expectSnapshotOf(shards, stream, start).catch((error: unknown) => {
          this.avoidsReplicas = true;
          throw error;
        });
      const positions = await (stored === null ? copier.copy(this.progress, accept) : copier.resume(stored));
      if (++readyCount < copiers.length) return await copier.follow(positions);
      this.guard.endConsent();
      if (stored === null) {
        if (state.hasRetainedKeys)
          await this.claim.retentionOf(await TargetMigrationState.read(target, state.shards)).discard();
        const { keys, bytes } = this.progress;
        onEvent({
          event: 'copied',
          keys,
          bytes,
          durationMs: Math.round(platform.clock.monotonicMs() - startMs),
        });
      }
      return await copier.follow(positions);
    };
    await Promise.all(copiers.map(run));
  }

  /** Reports the progress, and ends the attempt when a link leads to a replaced server, which may never close it. */
  private async watch(route: Route, copiers: readonly ShardCopier[], signal: AbortSignal): Promise<void> {
    const { platform, source, target, onEvent } = this.context;
    const lagBehind = ({ masters }: Shards): number[] =>
      copiers.map(({ position }, stream) => Math.max(0, masters[stream].offset - (position?.offset ?? 0)));
    let awaited = { shards: route.source, sinceMs: platform.clock.monotonicMs() };
    for (;;) {
      await delay(platform.timers, POLL_MS, signal);
      if (signal.aborted) return;
      const followed = copiers.map(({ position }) => position?.replid);
      const shards = await source.shards().catch((error: unknown) => this.warn(error));
      const state = await TargetMigrationState.read(target).catch((error: unknown) => this.warn(error));
      if (signal.aborted || (state !== null && this.claim.isLost(state))) return;
      if (shards === null || state === null) continue;
      if (shards.openSlot !== null) unavailable(shards.openSlot);
      if (state.layoutWith(shards) !== state.first.layout) unavailable('slots have moved');
      expectSameMasters(route.target, state.shards);
      expectSameMasters(route.source, shards);
      if (
        shards.masters.some(
          (master, stream) => (followed[stream] ?? master.replid) !== master.replid || isShuttingDown(master),
        )
      )
        unavailable('the source is restarting');
      await this.recordReplicas(state, shards);
      if (followed.includes(undefined) || state.hasRetainedKeys) {
        if (copiers.some(({ position }) => position === null))
          onEvent({ event: 'copying', ...this.progress });
        continue;
      }
      const nowMs = platform.clock.monotonicMs();
      if (lagBehind(awaited.shards).every((bytes) => bytes === 0)) {
        awaited = { shards, sinceMs: nowMs };
        [this.fullSyncCount, this.lastWarning, this.avoidsReplicas] = [0, '', false];
      }
      const lagMs = Math.round(nowMs - awaited.sinceMs);
      onEvent({ event: 'following', lagBytes: lagBehind(shards).reduce((a, b) => a + b), lagMs });
      if (lagMs > REPLICA_LAG_LIMIT_MS) this.leaveLaggingReplica(shards, copiers);
    }
  }

  /** A cutover must also know a replica that has disconnected meanwhile. After a failure the next poll tries again. */
  private async recordReplicas(state: TargetMigrationState, shards: Shards): Promise<void> {
    const changes = new SourceIdentity(this.context.source, state).withNewReplicas(shards);
    if (changes !== null)
      await state.update(0, changes, this.claim.conditions).catch((error: unknown) => this.warn(error));
  }

  /** Leaves a replica that lags. If this process is the slow one it stays, because only the current link may still have the next bytes. */
  private leaveLaggingReplica({ masters }: Shards, copiers: readonly ShardCopier[]): void {
    const canContinue = copiers.every(
      ({ position }, stream) => position !== null && hasBacklogFor(masters[stream], position),
    );
    if (!canContinue || copiers.every(({ feed }) => feed.server.isMaster)) return;
    this.avoidsReplicas = true;
    unavailable('a replica of the source lags');
  }

  /** Stores the reason for `vedette status` and for a cutover. */
  private async recordFailure(failure: string): Promise<void> {
    await retrying(this.context, async () => {
      await (
        await TargetMigrationState.read(this.context.target)
      ).update(0, { failure }, this.claim.conditions);
    }).catch((error: unknown) => {
      throw new MigrationError(
        'UNAPPLIED',
        `${failure} (not stored in the target: ${asMigrationError(error).message})`,
      );
    });
  }

  private warn(error: unknown): null {
    const text = `Retrying: ${asMigrationError(error).message}`;
    if (text !== this.lastWarning) this.context.onEvent({ event: 'warning', text });
    this.lastWarning = text;
    return null;
  }
}

/** A stock master delays its shutdown for a link that acknowledges nothing. */
function isShuttingDown({ info }: ServerState): boolean {
  return info.has('shutdown_in_milliseconds');
}

function expectSameMasters(before: Shards, now: Shards): void {
  const replaced = before.masters.find(
    ({ address }, shard) => !sameAddress(address, now.masters[shard].address),
  );
  if (replaced !== undefined) unavailable(`${formatAddress(replaced.address)} is no longer a master`);
}
