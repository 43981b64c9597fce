/**
 * The AOF as a long replication backlog: how far back it serves a partial resynchronization, and which incremental files are kept for that
 * after a rewrite has replaced them.
 */
import { SHORT_ABSENCE_MS, REPLICA_SILENCE_MS } from '../../failover/durable/timeouts.js';
import type { Aof } from '../../engine/persistence/aof/aof.js';
import type { Span } from '../../engine/persistence/aof/backlog-index.js';
import { incrementName, type AofFile } from '../../engine/persistence/aof/manifest.js';
import type { Server } from '../../engine/server/server.js';
import type { Backlog, StreamCursor } from '../stream/backlog.js';
import type { History } from '../stream/history.js';
import type { ReplicaSession } from '../master/replica-session.js';
import type { Replicas } from '../master/replicas.js';
import { DisconnectedReplicas } from './disconnected-replicas.js';
import { DiskCursor, type DiskCursorContext } from './disk-cursor.js';
import { ReplicationStreamRecorder } from './replication-stream-recorder.js';
import type { GroupState } from '../group/group-status.js';
import type { GroupRecord } from '../../failover/durable/membership-record.js';

type ServerParts = Pick<
  Server,
  'config' | 'knobs' | 'log' | 'persistenceStatus' | 'platform' | 'steadyNowMs'
>;

/** A member that has failed is recorded as out of sync (`away`) well within this time. */
const FAILURE_DETECTION_SECONDS = Math.ceil((2 * (REPLICA_SILENCE_MS + SHORT_ABSENCE_MS)) / 1000);
/**
 * Slow writes cause many rewrites with small incremental files. Their number is limited, because each is examined every second, and is in
 * the index of all later ones.
 */
const MAX_KEPT_INCREMENTS = 64;
/** The placeholder name of the replicas for which an earlier process has kept incremental files. */
const EARLIER_REPLICAS = '';

interface StreamReader extends Pick<DiskCursorContext, 'examine' | 'onReadable'> {
  /** Called if reading fails. The reader then closes the cursor. */
  readonly onFailed: (reason: string) => void;
}

export interface BacklogGroup {
  readonly isEnabled: boolean;
  readonly stateName: GroupState;
  readonly record: GroupRecord | null;
}

export class DiskBacklog {
  readonly recorder: ReplicationStreamRecorder;
  /** The size of the incremental AOF files that are kept only for replicas. */
  keptBytes = 0;
  /** The partial resynchronizations that have begun on the disk. */
  resumeCount = 0;
  /**
   * The out-of-sync members. All servers of a durable group know them from its record, so the next master keeps the incremental files too.
   */
  private readonly outOfSyncMembers = new DisconnectedReplicas();
  /** The other disconnected replicas of this server, remembered for `repl-backlog-ttl`. */
  private readonly goneReplicas = new DisconnectedReplicas();
  /** The offsets of the last seconds in which the group had a master, the oldest first. */
  private readonly recentOffsets: number[] = Array.from({ length: FAILURE_DETECTION_SECONDS }, () => 0);

  constructor(
    private readonly server: ServerParts,
    private readonly aof: Aof,
    private readonly history: History,
    private readonly replicas: Replicas,
    private readonly group: () => BacklogGroup,
  ) {
    const { config } = server;
    this.recorder = new ReplicationStreamRecorder(history, server.knobs);
    aof.openListeners.push(() => this.recordEarlierReplicas());
    config.follow(['repl-backlog-disk-size'], () =>
      this.recorder.setEnabled(config.values['repl-backlog-disk-size'] > 0),
    );
  }

  get firstResumableOffset(): number {
    return this.aof.isComplete ? this.firstOffset : Infinity;
  }

  /** Gives a replica the stream after an offset. If that fails, the replica is disconnected, and its next request is refused. */
  open(session: ReplicaSession, backlog: Backlog, offset: number): StreamCursor {
    const { server, history } = this;
    const giveUp = (reason: string): void => {
      server.log.warning(`Replica ${session.name} needs a full resynchronization, because ${reason}.`);
      session.client.close();
    };
    this.resumeCount++;
    return this.read(backlog, offset, {
      examine: (commands, offsetBefore) => {
        const barrier = history.stream.barriers.examineEarlier(session.kind, commands, offsetBefore);
        if (barrier !== null) giveUp(`it cannot execute ${barrier.description}`);
      },
      onReadable: () => session.pump(),
      onFailed: giveUp,
    });
  }

  read(backlog: Backlog, offset: number, { examine, onReadable, onFailed }: StreamReader): StreamCursor {
    const { server, recorder, aof } = this;
    return new DiskCursor(
      {
        platform: server.platform,
        recorder,
        backlog,
        pathOf: (span) => aof.directory.pathOf(this.nameOf(span)),
        examine,
        onReadable,
        onCorruption: (span, reason) => {
          recorder.drop(recorder.spans.indexOf(span) + 1);
          // Rewrite the AOF, because the next start would fail at the same byte.
          if (span.sequence >= this.firstLoadedSequence) aof.rewrites.schedule();
          onFailed(`${this.nameOf(span)} cannot be read ${reason}`);
        },
        onDropped: () => onFailed('the append-only log does not reach back to its offset any more'),
      },
      offset,
    );
  }

  onReplicaGone({ name, port, options, isOnline }: ReplicaSession): void {
    if (!isOnline || port === 0 || options.memberId !== null || options.catchUpPosition !== null) return;
    this.goneReplicas.endIf((each) => each === name);
    this.goneReplicas.begin(name, this.history.offset, this.server.steadyNowMs);
  }

  everySecond(): void {
    const { recentOffsets, aof } = this;
    if (!aof.isOpen && this.keptBytes === 0) return;
    const { stateName } = this.group();
    if (stateName === 'leading' || stateName === 'following') {
      recentOffsets.shift();
      recentOffsets.push(this.history.offset);
    }
    const bytesBefore = this.keptBytes;
    this.chooseKept();
    if (this.keptBytes < bytesBefore) aof.directory.deleteHistory(() => undefined);
  }

  /** How many bytes of the stream to serve from disk. Beyond that a full resynchronization is cheaper. */
  private get reachBytes(): number {
    return Math.max(this.server.config.values['repl-backlog-disk-size'], this.aof.baseBytes);
  }

  /** The lowest offset from which a replica can resume. */
  private get firstOffset(): number {
    const { spans, writtenOffset } = this.recorder;
    return Math.max(spans.at(0)?.offset ?? Infinity, writtenOffset - this.reachBytes);
  }

  /** The sequence number of the first incremental file that a restart loads. Earlier ones have been replaced by a rewrite. */
  private get firstLoadedSequence(): number {
    return this.aof.directory.manifest.increments.at(0)?.sequence ?? 0;
  }

  /** No replica is expected to request the stream up to this offset. */
  private get unneededOffset(): number {
    const { firstOffset, outOfSyncMembers, goneReplicas } = this;
    const { aofLastWriteOk, aofLastRewriteOk } = this.server.persistenceStatus;
    // The disk may be full.
    if (!aofLastWriteOk || !aofLastRewriteOk) return Infinity;
    if (outOfSyncMembers.mayResumeFrom(firstOffset) || goneReplicas.mayResumeFrom(firstOffset)) return 0;
    const group = this.group();
    let offset = group.isEnabled ? this.recentOffsets[0] : Infinity;
    const inMemoryOffset = this.history.offset - this.server.config.values['repl-backlog-size'];
    for (const { isOnline, readsDisk, ackOffset } of this.replicas.receivers) {
      // The link of a replica that lags may be broken already.
      if (readsDisk || (isOnline && ackOffset > 0 && ackOffset < inMemoryOffset))
        offset = Math.min(offset, ackOffset);
    }
    return offset;
  }

  /** Returns the replaced incremental files that are kept, and drops the spans of all others. */
  chooseKept(): AofFile[] {
    const { recorder, firstLoadedSequence, reachBytes } = this;
    const { directory } = this.aof;
    this.updateAbsences();
    recorder.drop(Math.max(0, recorder.spanIndexOf(this.firstOffset)));
    const { unneededOffset } = this;
    const kept: AofFile[] = [];
    this.keptBytes = 0;
    for (let index = recorder.spans.length - 1; index >= 0; index--) {
      const span = recorder.spans[index];
      if (span.sequence >= firstLoadedSequence || span.sequence === kept.at(-1)?.sequence) continue;
      const file = directory.manifest.history.find(({ name }) => name === this.nameOf(span));
      const keptBytes = this.keptBytes + (directory.sizeOf(this.nameOf(span)) ?? 0);
      const endOffset = recorder.spans.at(index + 1)?.offset ?? recorder.writtenOffset;
      // Allow twice the reach, because an incremental file grows to the size of the base, and is kept entirely even if only its last byte
      // is needed.
      const isTooMuch = keptBytes > 2 * reachBytes || kept.length === MAX_KEPT_INCREMENTS;
      if (file === undefined || endOffset <= unneededOffset || isTooMuch) {
        recorder.drop(index + 1);
        break;
      }
      kept.push(file);
      this.keptBytes = keptBytes;
    }
    return kept;
  }

  private updateAbsences(): void {
    const { steadyNowMs: nowMs, config } = this.server;
    const away: readonly string[] = this.group().record?.away ?? [];
    for (const id of away) this.outOfSyncMembers.begin(id, this.history.offset, nowMs);
    this.outOfSyncMembers.endIf((id) => !away.includes(id));
    const ttlMs = config.values['repl-backlog-ttl'] * 1000 || Infinity;
    this.goneReplicas.endIf(
      (name, sinceMs) =>
        nowMs - sinceMs > ttlMs || this.replicas.receivers.some((each) => each.name === name),
    );
  }

  private recordEarlierReplicas(): void {
    const { spans, writtenOffset } = this.recorder;
    if (spans.length > 0 && this.aof.directory.manifest.history.length > 0 && !this.group().isEnabled)
      this.goneReplicas.begin(EARLIER_REPLICAS, writtenOffset, this.server.steadyNowMs);
  }

  private nameOf({ sequence }: Span): string {
    return incrementName(this.aof.directory.baseName, sequence);
  }
}
