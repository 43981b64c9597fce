/**
 * The facts about this server's dataset that a comparison needs: its replication histories, and where its last write is in them.
 *
 * Snapshots store both, because PSYNC's single id does not survive FLUSHALL, a freed backlog or a second restart, and because its offset
 * also counts heartbeats.
 */
import type { TailSource } from '../../engine/persistence/rescued-files/backlog-tail-export.js';
import {
  BY_REPLICA_FIELD,
  HISTORIES_FIELD,
  WRITES_END_FIELD,
} from '../../engine/persistence/snapshot/snapshot-frame.js';
import type { Server } from '../../engine/server/server.js';
import {
  formatHistories,
  historyOf,
  parseHistories,
  type HistoryEnd,
  type SharedPoint,
} from '../dataset/histories.js';
import type { DatasetFacts } from '../dataset/identity.js';
import { forksOf, toOffset } from '../ids-and-offsets.js';
import type { GuardContext } from './guard-context.js';

/** When a replica has saved the snapshot that this server has loaded; null if none has. */
export type ReplicaSave = 'running' | 'stopping' | null;

/** Whether `data-loss-guards` applies. Durable groups and members have stricter rules. */
export function hasAsyncGuards({
  config,
  ports: { administration },
}: Pick<Server, 'config' | 'ports'>): boolean {
  return config.values['data-loss-guards'] && !config.isDurable && !administration.policy.isSupervised;
}

export class LocalDataset {
  private changeCount = 0;
  /** The history of the last write, and the offset after it. The id is null if no offset has counted that write. */
  private writeReplid: string | null = null;
  private writeEnd = 0;

  constructor(private readonly context: GuardContext) {
    const { server, persistence, history } = context;
    const { auxFields } = persistence.snapshots;
    auxFields.set(BY_REPLICA_FIELD, () => {
      if (!hasAsyncGuards(server) || server.role !== 'replica') return '';
      return server.shutdown.isFinishing ? 'stopping' : 'running';
    });
    auxFields.set(HISTORIES_FIELD, () => {
      const hasPosition = persistence.snapshots.streamPosition() !== null;
      const isStored = hasAsyncGuards(server) || server.ports.administration.policy.isSupervised;
      return isStored ? formatHistories(history.lineage.slice(hasPosition ? 0 : 1)) : '';
    });
    auxFields.set(WRITES_END_FIELD, () => {
      // Inside a transaction the dataset has writes that are not in the stream yet.
      const end = hasAsyncGuards(server) && server.propagation.isEmpty ? this.writesEnd : null;
      return end === null ? '' : formatHistories([end]);
    });
  }

  /** Function libraries count as keys, because a resynchronization replaces them too. */
  get facts(): DatasetFacts {
    const { server, persistence, history } = this.context;
    const keyCount = server.keyspace.size + persistence.snapshots.functions.length;
    return { histories: history.lineage, writesEnd: this.writesEnd, slots: null, keyCount };
  }

  /** Null if no offset counts the last write. */
  get writesEnd(): HistoryEnd | null {
    this.trackChanges();
    const { lineage, identity, stream } = this.context.history;
    const { writeReplid: replid, writeEnd: end } = this;
    if (replid !== null && lineage.some((history) => history.replid === replid)) return { replid, end };
    // A write since the beginning of the backlog would have been counted.
    return stream.backlog === null ? null : { replid: identity.replid, end: stream.backlog.first };
  }

  /** The server has loaded its files, and has adopted their position if it can resume from it. */
  onStarted(): ReplicaSave {
    const { server, history } = this.context;
    const { loaded, lastLoadedPosition: last } = this.context.persistence.aof;
    const save = server.keyspace.loadedFields.get(BY_REPLICA_FIELD);
    const logged = last === null ? [] : historyOf(last.replid, last.offset + 1);
    history.addAncestors([...logged, ...history.forksBefore(last?.replid ?? '')]);
    const isGuarded = hasAsyncGuards(server);
    this.onReplaced(isGuarded ? logged.at(0) : undefined);
    if (isGuarded && loaded.kind === 'loaded') {
      if (loaded.ending === 'unplaced' || loaded.isAhead || last === null) this.writeReplid = null;
      else if (loaded.lastWrite !== null)
        this.setWritesEnd(loaded.lastWrite.replid, loaded.lastWrite.offset + 1);
    }
    return save === undefined ? null : save === 'stopping' ? save : 'running';
  }

  /** The server has loaded its log again, as after a rewind. */
  onReloaded(): void {
    this.context.history.forgetAncestors();
    this.onReplaced();
  }

  /** Runs once in each turn that has advanced the stream, so that the write path has nothing to do. */
  trackChanges(): void {
    const { server, history } = this.context;
    if (server.keyspace.dirty === this.changeCount) return;
    this.changeCount = server.keyspace.dirty;
    if (history.stream.backlog !== null) this.setWritesEnd(history.identity.replid, history.offset + 1);
    else if (server.role === 'master') this.writeReplid = null;
  }

  /** The source of the writes after a point; null if neither the backlog nor the AOF reaches back to it. */
  tailAfter({ offset, localIndex }: SharedPoint): TailSource | null {
    const { history, diskBacklog } = this.context;
    this.trackChanges();
    if (localIndex > forksOf(history.identity).length || this.writeReplid === null) return null;
    // A replica has no backlog after a restart.
    if (history.firstOffsetOnDisk() <= offset) history.keepBacklog();
    const { window, stream } = history;
    const { backlog, lastDatabase } = stream;
    if (backlog === null || window === null || offset + 1 < window.first) return null;
    return {
      sizeBytes: history.offset - offset,
      lastDatabase,
      open: (onReadable, onFailed) =>
        offset + 1 < backlog.first
          ? diskBacklog.read(backlog, offset, { onReadable, onFailed, examine: () => undefined })
          : backlog.open(toOffset(offset + 1)),
    };
  }

  /**
   * Takes over the fields of the snapshot that was loaded last.
   * @param position that of the loaded files, if the server may not have adopted it
   */
  onReplaced(position?: HistoryEnd): void {
    const { server, history } = this.context;
    const { loadedFields, dirty } = server.keyspace;
    history.addAncestors(parseHistories(loadedFields.get(HISTORIES_FIELD) ?? ''));
    const stored = parseHistories(
      hasAsyncGuards(server) ? (loadedFields.get(WRITES_END_FIELD) ?? '') : '',
    ).at(0);
    const { lineage, identity, unchangedPosition } = history;
    this.changeCount = dirty;
    const present = { replid: unchangedPosition?.replid ?? identity.replid, end: history.offset + 1 };
    const isKnown = stored !== undefined && lineage.some(({ replid }) => replid === stored.replid);
    const { replid, end } = isKnown ? stored : (position ?? present);
    this.setWritesEnd(replid, end);
    for (const name of [HISTORIES_FIELD, WRITES_END_FIELD, BY_REPLICA_FIELD]) loadedFields.delete(name);
  }

  private setWritesEnd(replid: string, end: number): void {
    this.writeReplid = replid;
    this.writeEnd = end;
  }
}
