/**
 * Delays a step of a slot move until the durable group of this shard has the records that precede it. Every replica that can
 * replace this master then knows of the step. A master that has been replaced without knowing it never takes the step.
 *
 * With shard elections the records are the only proof of who owns a slot. So a step also waits for a new record, which a replaced master
 * cannot commit, and for this master's fsync, because a power failure of all machines must not undo one half of a move.
 */
import type { Replication } from '../replication/replication.js';
import type { ClusterView } from './view/cluster-view.js';
import { BARRIER, type MoveRecords } from './move-records.js';

interface Wait {
  /** Null until the end of the turn, when the records are in the stream. */
  offset: number | null;
  needsBarrier: boolean;
  /** The log must be on disk up to here. Null until the end of the turn. */
  logPosition: number | null;
  readonly run: () => void;
}

export class GroupConfirmation {
  private readonly waits = new Set<Wait>();
  /** The end of the log when it was first seen with this number of records. */
  private logged = { changeCount: -1, position: 0 };

  constructor(
    private readonly view: ClusterView,
    private readonly replication: Replication,
    private readonly records: MoveRecords,
  ) {}

  /** False in a plain shard, and for a master that has no replica to replace it. */
  get isNeeded(): boolean {
    const { group, replicas } = this.replication;
    return (
      group.isEnabled && (this.view.electsInShard || this.view.myself.replicas.size > 0 || replicas.count > 0)
    );
  }

  /** Whether enough members have the stream up to this offset. */
  hasReached(offset: number): boolean {
    return this.replication.acknowledged.hasReached(offset);
  }

  /**
   * Calls back when the group has all writes and records of this turn; at once if no confirmation is needed.
   * @returns a function that cancels the wait
   */
  after(run: () => void): () => void {
    return this.add(run, this.view.electsInShard ? null : 0);
  }

  /** As {@link after}, without an fsync. */
  afterReplication(run: () => void): () => void {
    return this.add(run, 0);
  }

  /** The offsets of the waits mean nothing in the history of another master. */
  roleChanged(): void {
    if (this.view.electsInShard) this.waits.clear();
  }

  /** Called at the end of each turn. */
  check(): void {
    if (this.waits.size === 0) return;
    for (const wait of [...this.waits]) {
      if (wait.needsBarrier) this.writeBarrier(wait);
      else if ((!this.isNeeded || this.isConfirmed(wait)) && this.waits.delete(wait)) wait.run();
    }
  }

  private add(run: () => void, logPosition: number | null): () => void {
    const wait: Wait = { offset: null, needsBarrier: this.view.electsInShard, logPosition, run };
    if (wait.needsBarrier) this.writeBarrier(wait);
    if (this.isNeeded) this.waits.add(wait);
    else run();
    return () => this.waits.delete(wait);
  }

  private writeBarrier(wait: Wait): void {
    const { records, replication } = this;
    if (!replication.group.isLeading || records.isStreamFrozen) return;
    wait.needsBarrier = false;
    records.write(BARRIER);
    records.send();
  }

  private isConfirmed(wait: Wait): boolean {
    const { aof, history } = this.replication;
    wait.offset ??= history.stream.lastWriteOffset;
    wait.logPosition ??= this.syncRecords();
    return (
      this.hasReached(wait.offset) &&
      (wait.logPosition === 0 || !aof.isEnabled || aof.hasSynced(wait.logPosition))
    );
  }

  /** Returns a position of the log after the last record. */
  private syncRecords(): number {
    const { changeCount } = this.records;
    if (changeCount !== this.logged.changeCount)
      this.logged = { changeCount, position: this.replication.aof.requestSync() };
    return this.logged.position;
  }
}
