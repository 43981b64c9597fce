/**
 * The facts about this server's dataset that the resynchronization verdict (resync-safety-verdict.ts) needs: which replication histories it has, and
 * where it last changed.
 *
 * Snapshots store the histories, because PSYNC's single id does not survive FLUSHALL, a freed backlog or a second restart.
 */
import type { KeyCounts } from '../../client/info.js';
import { Request } from '../../base/resp/request.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import { BY_REPLICA_FIELD, HISTORIES_FIELD } from '../../engine/persistence/snapshot/snapshot-frame.js';
import type { Server } from '../../engine/server/server.js';
import type { History } from '../history.js';
import { forksOf, toOffset, type PreviousHistory } from '../ids-and-offsets.js';
import { formatHistories, historyOf, parseHistories, type SharedPoint } from '../dataset/histories.js';
import { kindOfCommand } from '../../engine/persistence/rescued-files/replicated-command-kinds.js';
import type { Tail } from './resync-safety-verdict.js';

export class DatasetHistory {
  /** The dataset has changed since it was loaded or received from a master. */
  private isChanged = false;
  private changeCount = 0;
  /** No change of the dataset lies after this offset. Infinity: the stream has not counted the last change. */
  private changedUpTo = 0;
  /** The ancestor history at whose end the loaded dataset exactly is; null if there is none. */
  private loadedAncestor: PreviousHistory | null = null;

  /** @param isUnmanaged whether the guard is on and no member manages this server */
  constructor(
    private readonly server: Server,
    private readonly persistence: Persistence,
    private readonly history: History,
    isUnmanaged: () => boolean,
  ) {
    server.cronTasks.push(() => this.trackChanges());
    persistence.snapshots.auxFields.set(BY_REPLICA_FIELD, () =>
      isUnmanaged() && server.role === 'replica' ? '1' : '',
    );
    persistence.snapshots.auxFields.set(HISTORIES_FIELD, () => {
      const hasPosition = persistence.snapshots.streamPosition() !== null;
      const isStored = isUnmanaged() || server.administration !== null;
      return isStored ? formatHistories(history.lineage.slice(hasPosition ? 0 : 1)) : '';
    });
  }

  get hasChanges(): boolean {
    this.trackChanges();
    return this.isChanged;
  }

  /** The offset after which the dataset has not changed. Null if no offset counts the last change. */
  get lastChangeOffset(): number | null {
    this.trackChanges();
    const { backlog } = this.history.stream;
    if (this.changedUpTo !== Infinity) return this.changedUpTo;
    // A change since the beginning of the backlog would have been counted.
    return backlog === null ? null : backlog.first - 1;
  }

  get keys(): KeyCounts {
    const { databases, size } = this.server.keyspace;
    return {
      total: size,
      persistent: databases.reduce((remaining, { expiringSize }) => remaining - expiringSize, size),
    };
  }

  /** Whether the loaded snapshot is one that the server saved itself as a replica. Valid until {@link onStarted}. */
  get isLoadedFromReplicaSave(): boolean {
    return this.server.keyspace.loadedFields.has(BY_REPLICA_FIELD);
  }

  get isEmpty(): boolean {
    return this.server.keyspace.size === 0 && this.persistence.snapshots.functions.length === 0;
  }

  /** The server has loaded its files, and has adopted their position if it can resume from it. */
  onStarted(): void {
    const { lastLoadedPosition: last, loadedEnding, isLoadedAhead } = this.persistence.aof;
    const logged = last === null ? [] : historyOf(last.replid, last.offset + 1);
    this.history.addAncestors([...logged, ...this.history.forksBefore(last?.replid ?? '')]);
    this.onReplaced();
    if (loadedEnding !== 'unplaced' && !isLoadedAhead) this.loadedAncestor = logged.at(0) ?? null;
  }

  /** The server has loaded its log again, as after a rewind. */
  onReloaded(): void {
    this.history.forgetAncestors();
    this.adoptStoredHistories();
  }

  onReplaced(): void {
    this.adoptStoredHistories();
    this.server.keyspace.loadedFields.delete(BY_REPLICA_FIELD);
    this.isChanged = false;
    this.changeCount = this.server.keyspace.dirty;
    this.changedUpTo = this.history.offset;
    this.loadedAncestor = null;
  }

  tailAfter(point: SharedPoint): Tail {
    const { history, loadedAncestor } = this;
    this.trackChanges();
    if (!this.isInStream(point)) {
      const { replid } = history.lineage[point.localIndex];
      const isExact = !this.isChanged && loadedAncestor?.replid === replid;
      return isExact && point.offset + 1 >= loadedAncestor.end ? 'none' : 'unknown';
    }
    if (point.offset >= this.changedUpTo) return 'none';
    return this.tailInBacklog(point.offset) ?? (this.isChanged ? 'writes' : 'unknown');
  }

  /** Whether the stream leads from the point to the present dataset without a gap. */
  isInStream({ localIndex }: SharedPoint): boolean {
    return localIndex <= forksOf(this.history.identity).length && this.changedUpTo !== Infinity;
  }

  private adoptStoredHistories(): void {
    const { loadedFields } = this.server.keyspace;
    this.history.addAncestors(parseHistories(loadedFields.get(HISTORIES_FIELD) ?? ''));
    loadedFields.delete(HISTORIES_FIELD);
  }

  /** Whether the backlog has writes after the offset; null if it does not reach back that far. */
  private tailInBacklog(offset: number): Tail | null {
    const { backlog } = this.history.stream;
    if (backlog === null || offset + 1 < backlog.first || offset > backlog.offset) return null;
    const cursor = backlog.open(toOffset(offset + 1));
    const request = new Request();
    while (cursor.pendingBytes > 0 && cursor.locate(request, cursor.pendingBytes)) {
      if (kindOfCommand(request) === 'write') break;
      cursor.skip(request.end - request.start);
    }
    const hasWrites = cursor.pendingBytes > 0;
    cursor.close();
    return hasWrites ? 'writes' : 'none';
  }

  /** Detects changes of the dataset. Runs periodically and before a demotion, so that the write path has nothing to do. */
  trackChanges(): void {
    const { server, history } = this;
    if (server.keyspace.dirty === this.changeCount) return;
    this.changeCount = server.keyspace.dirty;
    this.isChanged = true;
    if (history.stream.backlog !== null) this.changedUpTo = history.offset;
    else if (server.role === 'master') this.changedUpTo = Infinity;
  }
}
