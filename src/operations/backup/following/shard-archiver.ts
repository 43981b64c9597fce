/** Archives all shards: asks the masters for checkpoints, keeps a stream and a snapshot for each, and seals segments. */
import { formatAddress } from '../../../client/address.js';
import { delay } from '../../../base/platform/delay.js';
import { isSameGroup } from '../../../replication/dataset/dataset-comparison.js';
import type { DatasetIdentity } from '../../../replication/dataset/identity.js';
import { BackupError } from '../errors.js';
import { ReplicationHistoryTree } from '../format/replication-history-tree.js';
import { idOf, segmentName } from '../format/object-names.js';
import { encodePiece, encodeSegment } from '../format/replication-stream-segments.js';
import { isMidRestore } from '../format/snapshots.js';
import { summaryOf } from '../format/segment-summaries.js';
import { latestRestorePoint, restorableSpans } from '../format/restore-point-timeline.js';
import type { Fork, Manifest, ShardState, SlotRanges, Summary, ArchiveContents } from '../format/types.js';
import { formatSlots } from '../listing/datasets.js';
import { MID_RESTORE_TEXT, suddenlyEmpty, unownedSlotsText } from '../listing/restore-point-overview.js';
import type { Claim } from '../location-ownership.js';
import { replayTest } from '../restoring/replayable-commands.js';
import { identityOf } from '../taking/source-identity.js';
import { isNode, mayBeReplaced, type ServerState } from '../taking/server-state.js';
import { sourceError } from '../taking/source-connections.js';
import { AclAndConfigRecorder } from './acl-and-config-recorder.js';
import { CheckpointLog, MAX_STEP_MS } from './checkpoint-log.js';
import type { FollowerContext } from './continuous-backup-context.js';
import { SegmentUploadQueue } from './segment-upload-queue.js';
import { ShardSnapshots } from './shard-snapshots.js';
import { shardStates } from './checkpoint-shard-states.js';
import { ShardReplicationStream } from './shard-replication-stream.js';
import { lastArchived, silentSlots, type SilentShards } from './unresponsive-shards.js';

const CHECKPOINT_INTERVAL_MS = 250;
const SEGMENT_INTERVAL_MS = 2000;
const SEAL_CHECK_MS = 50;
/** While the storage is behind, a segment grows up to these limits. */
const SEGMENT_BYTES = 4 * 1024 * 1024;
const SEGMENT_CHECKPOINTS = 240;
/** A long stream makes a restore slow. So it leads to an early snapshot, once it is this many times as large as the last one. */
const STREAM_PER_SNAPSHOT = 8;
const MIN_STREAM_BYTES = 256 * 1024 * 1024;
const MIN_SNAPSHOT_INTERVAL_MS = 10 * 60_000;
const LAST_BYTES_WAIT_MS = 2000;
/** Only a new snapshot gets past a command that cannot be replayed. While such commands continue, the backoff doubles each time. */
const INITIAL_BACKOFF_MS = 100;
const MAX_BACKOFF_MS = 10 * 60_000;

export class ShardArchiver {
  /** The recorder's id. It begins with the start time, so the smaller of two ids belongs to the older recorder. */
  readonly writer: string;
  /** The servers have a different dataset than the one that has claimed the location, which ends the recording. */
  hasOtherDataset = false;
  private manifests: readonly Manifest[];
  /** The summaries of all segments, including those still in the queue. */
  private summaries: Summary[];
  /** The streams by replication history. */
  private readonly streams = new Map<string, ShardReplicationStream>();
  /** The streams whose base snapshot was looked up since the last change of the snapshots. */
  private lookedUp = new WeakSet<ShardReplicationStream>();
  private forks: readonly Fork[] = [];
  private readonly checkpoints: CheckpointLog;
  private readonly queue: SegmentUploadQueue;
  private readonly access: AclAndConfigRecorder;
  private readonly snapshots: ShardSnapshots;
  /** The backoff before the next snapshot, by replication history. */
  private readonly pauses = new Map<string, { readonly untilMs: number; readonly lengthMs: number }>();
  private readonly isReplayable = replayTest();
  private sealedAtMs = -Infinity;
  private nameMs = 0;
  private restorablePeriod = '';
  private hasUnownedSlots = false;
  private silence: { readonly sinceMs: number; readonly slots: string; shards?: SilentShards } | null = null;

  constructor(
    private readonly context: FollowerContext,
    contents: ArchiveContents,
    private readonly claim: Claim,
  ) {
    const { machine, notes } = context;
    this.writer = machine.clock.nowMs().toString(16).padStart(11, '0') + machine.random.hex(5);
    this.manifests = contents.manifests;
    this.summaries = [...contents.summaries];
    this.checkpoints = new CheckpointLog(this.writer);
    this.queue = new SegmentUploadQueue(context, (summary) => this.onStored(summary));
    this.access = new AclAndConfigRecorder(context, this.writer, this.queue);
    this.snapshots = new ShardSnapshots(context, claim.system, this.access, (manifest) => {
      if (suddenlyEmpty([...this.manifests, manifest]).includes(manifest))
        notes.warn(`The snapshot ${manifest.id} is empty, and the one before it is not`);
      if (isMidRestore(manifest)) notes.warn(`The snapshot ${manifest.id} ${MID_RESTORE_TEXT}`);
      this.manifests = [...this.manifests, manifest];
      this.lookedUp = new WeakSet();
    });
  }

  /** Records until the signal is aborted. Resolves to whether everything that has arrived is stored. */
  async run(signal: AbortSignal): Promise<boolean> {
    const { timers } = this.context.machine;
    // Seal on a timer, because polling masters that hang takes long, and the segments must not wait for it.
    const sealing = timers.every(SEAL_CHECK_MS, () => this.sealIfDue());
    try {
      while (!signal.aborted && !this.hasOtherDataset)
        await Promise.all([this.poll(), delay(timers, CHECKPOINT_INTERVAL_MS, signal)]);
      await this.snapshots.end();
      await this.poll(false);
      for (
        let waitedMs = 0;
        this.checkpoints.isWaiting && waitedMs < LAST_BYTES_WAIT_MS;
        waitedMs += SEAL_CHECK_MS
      )
        await delay(timers, SEAL_CHECK_MS);
    } finally {
      sealing.cancel();
      for (const stream of this.streams.values()) stream.close();
    }
    this.seal();
    return await this.queue.end();
  }

  /** The snapshots that the next restore points depend on. */
  get bases(): Manifest[] {
    const ids = [...this.streams.values()].map(({ base }) => base?.id);
    return this.manifests.filter(({ id }) => ids.includes(id));
  }

  /** Replaces this recorder's view of the archive with a fresh one. Its own later additions stay. */
  async refresh(read: () => Promise<ArchiveContents>): Promise<void> {
    const [manifestCount, storedCount] = [
      this.manifests.length,
      this.summaries.length - this.queue.summaries.length,
    ];
    const { machine, notes } = this.context;
    const claimedMs = notes.newestMs ?? 0;
    const { manifests, summaries } = await read();
    const newestMs = latestRestorePoint({ manifests, summaries });
    // The archive has lost objects, so the restore point that was reported no longer exists.
    if ((newestMs ?? 0) < claimedMs) [notes.newestMs, notes.checkedMs] = [newestMs, machine.clock.nowMs()];
    this.manifests = [...manifests, ...this.manifests.slice(manifestCount)];
    this.summaries = [...summaries, ...this.summaries.slice(storedCount)];
    this.lookedUp = new WeakSet();
  }

  private get isFull(): boolean {
    return this.queue.waitingBytes >= this.context.bufferBytes;
  }

  private async poll(takesSnapshots = true): Promise<void> {
    const { masters, machine, notes } = this.context;
    if (this.isFull) return;
    try {
      const states = this.leadersAmong(await masters.readResponding());
      const identity = identityOf(states);
      this.hasOtherDataset ||= isSameGroup(identity, this.claim.identity) === false;
      if (this.hasOtherDataset) return;
      const absent = silentSlots(states);
      const isComplete = absent.length === 0;
      const shards =
        shardStates(states, null, absent) ?? shardStates(states, await masters.readResponding(), absent);
      if (shards !== null && isComplete) this.checkUnownedSlots(shards);
      await this.access.poll(states);
      this.follow(states, isComplete);
      this.settle();
      const silent = this.silentShards(absent, identity);
      // The clock is read last, so that a checkpoint contains no write from a later time.
      const isCurrent =
        shards === null ||
        (!isComplete && silent === undefined) ||
        this.checkpoints.observe(machine.clock.nowMs(), shards, identity, silent);
      if (takesSnapshots && isCurrent)
        for (const master of states) if (this.needsSnapshot(master)) this.snapshots.begin(master, states);
      if (isComplete) notes.clear('masters');
      else
        notes.problem(
          'masters',
          `No master answers for the slots ${formatSlots(absent)}. The other shards are archived.`,
        );
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      notes.problem('masters', error.message);
    }
  }

  /**
   * Leaves out the masters that may have a successor. Their streams end too, because their heartbeats would produce segments, which would
   * keep a follower that reaches the successor on standby.
   * @throws BackupError if no master with data is left
   */
  private leadersAmong(masters: readonly ServerState[]): ServerState[] {
    const withData = masters.filter((each) => !isNode(each) || each.myself.slots.length > 0);
    const doubtful = withData.filter(mayBeReplaced);
    for (const { replid } of doubtful) this.streams.get(replid)?.unlink();
    if (doubtful.length > 0 && doubtful.length === withData.length)
      throw sourceError(
        doubtful[0].address,
        'it has lost its replicas, so another server may have later writes',
      );
    return masters.filter((master) => !doubtful.includes(master));
  }

  /**
   * The last archived state of unresponsive shards. Undefined while the cause may be a failover, because those restore points would lack
   * the successor's first writes.
   */
  private silentShards(slots: SlotRanges, source: DatasetIdentity): SilentShards | undefined {
    const nowMs = this.context.machine.clock.monotonicMs();
    if (slots.length === 0) this.silence = null;
    else if (this.silence?.slots !== String(slots)) this.silence = { sinceMs: nowMs, slots: String(slots) };
    if (this.silence === null || nowMs - this.silence.sinceMs <= MAX_STEP_MS) return undefined;
    return (this.silence.shards ??= lastArchived(slots, source, this.summaries, this.histories()));
  }

  private checkUnownedSlots(shards: readonly ShardState[]): void {
    const text = unownedSlotsText(shards.flatMap(({ slots, arriving }) => [slots, arriving?.slots ?? []]));
    if (text !== null && !this.hasUnownedSlots)
      this.context.notes.warn(`From now on each restore point ${text}`);
    this.hasUnownedSlots = text !== null;
  }

  /** @param hasAllMasters if false, the streams of absent masters continue, because their replicas may still send */
  private follow(masters: readonly ServerState[], hasAllMasters: boolean): void {
    const { streams, context } = this;
    const ended = [...streams.values()].filter(
      (stream) =>
        stream.isBroken || (hasAllMasters && !masters.some(({ replid }) => replid === stream.replid)),
    );
    if (ended.length > 0) this.seal();
    for (const stream of ended) {
      stream.close();
      streams.delete(stream.replid);
      if (stream.isInvalid) this.pause(stream.replid);
      const master = masters.find(({ replid }) => replid === stream.replid);
      if (master !== undefined) context.notes.emit({ event: 'gap', server: formatAddress(master.address) });
    }
    this.recordForks(masters);
    for (const master of masters) {
      const { replid } = master;
      const pause = this.pauses.get(replid);
      if (pause !== undefined && context.machine.clock.monotonicMs() < pause.untilMs) continue;
      let stream = streams.get(replid);
      if (stream === undefined) {
        const isBroken = ended.some((other) => other.replid === replid);
        const goesOn = pause === undefined && !isBroken;
        const first = goesOn
          ? (this.histories().endOf(replid) ?? this.snapshots.offsetIn(replid))
          : isBroken
            ? null
            : master.offset;
        stream = new ShardReplicationStream(context, this.isReplayable, replid, first);
        streams.set(replid, stream);
        if (pause !== undefined) this.snapshots.begin(master, masters);
      }
      stream.reconcile(master);
    }
  }

  private pause(replid: string): void {
    const nowMs = this.context.machine.clock.monotonicMs();
    const last = this.pauses.get(replid);
    const doubledMs =
      last === undefined || nowMs - last.untilMs > MAX_BACKOFF_MS ? INITIAL_BACKOFF_MS : 2 * last.lengthMs;
    const lengthMs = Math.min(doubledMs, MAX_BACKOFF_MS, this.context.snapshotIntervalMs);
    this.pauses.set(replid, { untilMs: nowMs + lengthMs, lengthMs });
  }

  private recordForks(masters: readonly ServerState[]): void {
    const atMs = this.context.machine.clock.nowMs();
    this.forks = masters.flatMap(({ replid, parent, address }) => {
      if (parent === null) return [];
      const seen = {
        replid,
        offset: parent.offset,
        parent: parent.replid,
        master: formatAddress(address),
        atMs,
      };
      return [this.forks.find((fork) => fork.replid === replid) ?? seen];
    });
  }

  private needsSnapshot(master: ServerState): boolean {
    const stream = this.streams.get(master.replid);
    // A master without a backlog has no stream until its first snapshot begins.
    if (master.backlogFrom === null) return true;
    if (stream === undefined || stream.scanner === null || master.offset < (stream.firstOffset ?? 0))
      return false;
    const { base } = stream;
    if (base === null) return true;
    // Early releases archived commands that cannot be replayed, so new restore points must not depend on their stream.
    if (this.manifests.some(({ id, origin }) => id === base.id && origin === undefined))
      return this.snapshots.isIdle;
    // After a key rotation, new restore points must not need the former keys.
    if (String(base.recipients) !== String(this.context.location.encryptor?.publicKeys))
      return this.snapshots.isIdle;
    const ageMs = this.context.machine.clock.nowMs() - base.atMs;
    const isLong =
      master.offset - base.position.offset > Math.max(MIN_STREAM_BYTES, STREAM_PER_SNAPSHOT * base.sizeBytes);
    const isDue = ageMs >= this.context.snapshotIntervalMs || (isLong && ageMs >= MIN_SNAPSHOT_INTERVAL_MS);
    return isDue && this.snapshots.isIdle && this.queue.waitingBytes < SEGMENT_BYTES * 2;
  }

  private settle(): void {
    for (const stream of this.streams.values()) {
      const { replid, scanner } = stream;
      if (scanner === null || this.lookedUp.has(stream)) continue;
      const toCome = { replid, from: scanner.offset - scanner.collectedBytes, to: Number.MAX_SAFE_INTEGER };
      stream.base = this.histories([toCome]).basesOf({ replid, offset: toCome.to }).at(-1) ?? null;
      this.lookedUp.add(stream);
    }
    this.checkpoints.settle(this.streams);
  }

  /** @param ranges bytes that count as archived too */
  private histories(ranges: Summary['ranges'] = []): ReplicationHistoryTree {
    const unsealed = { after: '', through: '', ranges, spans: [], forks: this.forks, marks: [] };
    return new ReplicationHistoryTree({
      manifests: this.manifests,
      summaries: [...this.summaries, unsealed],
    });
  }

  private sealIfDue(): void {
    const { checkpoints, streams, queue } = this;
    this.settle();
    const bytes = [...streams.values()].reduce((sum, { scanner }) => sum + (scanner?.collectedBytes ?? 0), 0);
    const isDue =
      queue.summaries.length === 0 &&
      this.context.machine.clock.monotonicMs() - this.sealedAtMs >= SEGMENT_INTERVAL_MS;
    if (isDue || bytes >= SEGMENT_BYTES || checkpoints.count >= SEGMENT_CHECKPOINTS) this.seal();
    // Disconnect instead of pausing, which would make the server buffer the stream. Its backlog may still have the bytes later.
    if (this.isFull) for (const stream of streams.values()) stream.unlink();
  }

  private seal(): void {
    const { machine, location, archive } = this.context;
    this.settle();
    const collected = [...this.streams.values()].flatMap(({ scanner }) => scanner?.take() ?? []);
    const checkpoints = this.access.withAccessIds(this.checkpoints.take());
    if (collected.length === 0 && checkpoints.length === 0) return;
    const pieces = collected.map(({ piece }) => piece);
    const restores = collected.flatMap((some) => some.restores);
    const header = {
      pieces,
      checkpoints,
      forks: this.forks,
      marks: collected.flatMap(({ marks }) => marks),
      ...(restores.length > 0 ? { restores } : {}),
    };
    this.sealedAtMs = machine.clock.monotonicMs();
    this.nameMs = Math.max(this.nameMs + 1, machine.clock.nowMs());
    const name = segmentName(idOf(this.nameMs, this.writer));
    const summary = summaryOf(name, name, header);
    this.summaries.push(summary);
    const sizeBytes = collected.reduce((sum, { bytes }) => sum + bytes.length, JSON.stringify(header).length);
    const encode = async (): Promise<Buffer> => {
      const stored = await Promise.all(
        collected.map(({ piece, bytes }) => encodePiece(location, piece, bytes)),
      );
      return encodeSegment(
        location.hash,
        archive,
        { ...header, pieces: stored.map(({ piece }) => piece) },
        stored.map(({ bytes }) => bytes),
      );
    };
    this.queue.add({ name, summary, sizeBytes, encode });
  }

  private onStored(summary: Summary): void {
    const { notes } = this.context;
    const span = restorableSpans({ manifests: [], summaries: [summary] }, this.histories()).at(-1);
    if (span === undefined || span.silent !== undefined) return;
    notes.newestMs = span.toMs;
    if (span.period !== this.restorablePeriod) notes.emit({ event: 'restorable', fromMs: span.fromMs });
    this.restorablePeriod = span.period;
  }
}
