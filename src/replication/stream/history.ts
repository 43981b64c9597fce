/**
 * The replication history of this server's dataset: replication ids, offset and backlog. Each method is one event that
 * changes them.
 */
import type { Fork } from '../../engine/persistence/aof/backlog-index.js';
import type { ResumableRange } from '../../failover/durable/rewind-points.js';
import type { StreamPosition } from '../../engine/persistence/snapshot/snapshot-frame.js';
import {
  advance,
  branchOff,
  forksOf,
  newHistory,
  randomReplicationId,
  sharedEnd,
  type Identity,
  type Offset,
  type PreviousHistory,
  type ReplicationId,
} from '../ids-and-offsets.js';
import { isSameHistory } from '../replica/handshake.js';
import { OutgoingStream, type StreamOwner } from './outgoing-stream.js';
import {
  decidePsync,
  type BacklogWindow,
  type PsyncDecision,
  type PsyncRequest,
} from '../master/psync-decision.js';

const MAX_ANCESTORS = 32;

export interface HistoryOwner extends StreamOwner {
  /** The lowest replica offset from which the AOF can serve a partial resynchronization; Infinity if it can serve none. */
  firstOffsetOnDisk(): number;
}

export class History {
  readonly stream: OutgoingStream;
  /** The term of the last membership record of a durable group in this history, in its stored form (failover/durable/history-position.ts). */
  term: string | undefined = undefined;
  private current: Identity;
  /** The history that the append-only log had when it was opened. */
  private logged: Identity | null = null;
  /** The position of the dataset that this master has loaded; see {@link unchangedPosition}. */
  private loaded: StreamPosition | null = null;
  /** Histories whose writes the dataset has, although no replica can resume from them. The newest is first. */
  private ancestors: readonly PreviousHistory[] = [];

  constructor(
    private readonly randomHex: (length: number) => string,
    /** `repl-backlog-size` */
    private readonly backlogSizeBytes: () => number,
    private readonly owner: HistoryOwner,
  ) {
    this.stream = new OutgoingStream(owner);
    this.current = newHistory(this.freshId());
  }

  get identity(): Identity {
    return this.current;
  }

  firstOffsetOnDisk(): number {
    return this.owner.firstOffsetOnDisk();
  }

  get offset(): Offset {
    return this.stream.offset;
  }

  /** All histories whose writes the dataset is known to have, each up to its end. The present one is first. */
  get lineage(): PreviousHistory[] {
    const { current } = this;
    const resumable = [{ replid: current.replid, end: advance(this.offset, 1) }, ...forksOf(current)];
    return [...resumable, ...this.ancestors.filter(({ replid }) => this.sharedEnd(replid) === null)];
  }

  addAncestors(histories: readonly PreviousHistory[]): void {
    this.ancestors = [...this.ancestors, ...histories]
      .filter((history, index, all) => all.findIndex(({ replid }) => replid === history.replid) === index)
      .slice(0, MAX_ANCESTORS);
  }

  /** Called after a rewind, because the dataset may now precede the end of some ancestor histories. */
  forgetAncestors(): void {
    this.ancestors = [];
  }

  /** Decides whether a replica can continue without a snapshot. */
  decide(request: PsyncRequest): PsyncDecision {
    return decidePsync(request, this.current, this.window);
  }

  /** The part of the stream that is in memory or on disk; null without a backlog. */
  get window(): BacklogWindow | null {
    const { backlog } = this.stream;
    if (backlog === null) return null;
    const first = Math.min(backlog.first, this.firstOffsetOnDisk() + 1);
    return { first, length: backlog.offset + 1 - first };
  }

  sharedEnd(replid: string): number | null {
    return sharedEnd(this.current, replid);
  }

  /** The histories from which the history `replid` has branched off, as far as this server knows them. The newest is first. */
  forksBefore(replid: string): readonly PreviousHistory[] {
    if (this.sharedEnd(replid) === null) return this.logged?.replid === replid ? this.logged.earlier : [];
    const forks = forksOf(this.current);
    return forks.slice(forks.findIndex((fork) => fork.replid === replid) + 1);
  }

  recordLoadedForks(replid: string, forks: readonly Fork[]): void {
    this.logged = newHistory(replid as ReplicationId, forks as readonly PreviousHistory[]);
  }

  /** The positions from which {@link decide} lets a replica continue. */
  resumableRanges(): ResumableRange[] {
    const { window, current } = this;
    if (window === null) return [];
    return [{ replid: current.replid, end: this.offset + 1 }, ...forksOf(current)]
      .filter(({ end }) => end >= window.first)
      .map(({ replid, end }) => ({ replid, first: window.first - 1, last: end - 1 }));
  }

  /**
   * The position that this master has loaded at its start. Null when its dataset has changed, or when a replica knows its new
   * id. Messages to subscribers (PUBLISH) may be in the stream already.
   */
  get unchangedPosition(): StreamPosition | null {
    return this.loaded;
  }

  /** Called when the dataset changes, or when a replica is about to learn the new replication id. */
  forgetLoaded(): void {
    this.loaded = null;
  }

  /** The first replica connects. Earlier writes were not kept, so the history gets a new id. */
  beginBacklog(): void {
    if (this.stream.backlog !== null) return;
    // No replica has had the present id.
    this.beginAfter(this.lineage.slice(1));
    this.stream.createBacklog(this.backlogSizeBytes());
  }

  /** Keeps the stream from now on under the present ids: for a replica that resumes, and a master that loaded a snapshot. */
  keepBacklog(): void {
    this.stream.createBacklog(this.backlogSizeBytes());
  }

  /** No replica was connected for `repl-backlog-ttl`. Later writes are not kept, so the history gets a new id. */
  endBacklog(): void {
    this.beginAfter(this.lineage);
    this.stream.dropBacklog();
  }

  /** A replica becomes a master. Its history gets a new id, and its stream continues with SELECT. */
  promote(): void {
    this.current = branchOff(this.current, this.freshId(), this.offset);
    this.stream.forgetSelection();
  }

  /** The master continues the stream under its id. Returns true if the id is new; this replica's replicas must then learn it. */
  continueUnder(replid: ReplicationId): boolean {
    if (isSameHistory(replid, this.current.replid)) return false;
    this.current = branchOff(this.current, replid, this.offset);
    return true;
  }

  /** Replaces the id, so that no replica can continue the stream. */
  changeId(): void {
    this.beginAfter(this.lineage);
  }

  /** The dataset was discarded, so it has the writes of no history. */
  forgetAll(): void {
    this.beginAfter([]);
  }

  /** A snapshot of the master is about to replace the dataset, so the backlog is useless. */
  dropBacklog(): void {
    this.stream.dropBacklog();
  }

  /** The snapshot of the master is the dataset now. `position` is null for a master that only knows SYNC. */
  adopt(
    position: { readonly replid: ReplicationId; readonly offset: Offset } | null,
    startOffset: Offset,
  ): void {
    this.current = newHistory(position?.replid ?? this.freshId());
    this.ancestors = [];
    this.stream.restartAt(position?.offset ?? startOffset);
    this.keepBacklog();
  }

  /**
   * A master has loaded a dataset with a replication id and an offset. It continues the saved history under a new id, because
   * others may have later writes of that history. The deletions of keys that had expired before the load follow the saved
   * offset.
   */
  continueLoaded(replid: ReplicationId, offset: Offset, streamDatabase: number): void {
    this.resumeLoaded(replid, offset);
    this.keepBacklog();
    this.current = branchOff(this.current, this.freshId(), offset);
    this.loaded = { replid, offset, streamDatabase, term: this.term };
  }

  /**
   * A restarted master becomes a replica, because it was replaced while it was down. If its dataset is still the one that it has loaded, it
   * returns to the history that the new master knows.
   * @returns the database that the stream has selected there; null if the dataset has changed
   */
  returnToLoaded(): number | null {
    const position = this.loaded;
    this.loaded = null;
    if (position === null) return null;
    this.resumeLoaded(position.replid as ReplicationId, position.offset as Offset);
    return position.streamDatabase;
  }

  /** A replica has loaded a dataset with a replication id and an offset, and can resume from there. */
  resumeLoaded(replid: ReplicationId, offset: Offset): void {
    const forks = this.forksBefore(replid).filter(({ end }) => end <= offset + 1);
    this.current = newHistory(replid, forks);
    this.stream.restartAt(offset);
  }

  freshId(): ReplicationId {
    return randomReplicationId(this.randomHex);
  }

  private beginAfter(ancestors: readonly PreviousHistory[]): void {
    this.ancestors = ancestors.slice(0, MAX_ANCESTORS);
    this.current = newHistory(this.freshId());
  }
}
