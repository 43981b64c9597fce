/**
 * Delays a step of a slot move until this shard's durable group has committed the records that precede it. Every replica that can replace
 * this master then knows of the step, and a master that was replaced without noticing never executes it.
 *
 * With shard elections the records are the only proof of who owns a slot. So a step also waits for a barrier record, which a replaced
 * master cannot commit, and for this master's fsync, because a power failure of all machines must not undo one half of a move.
 */
import type { Replication } from '../../replication/replication.js';
import type { ClusterView } from '../view/cluster-view.js';
import { BARRIER, type SlotMoveRecords } from './slot-move-records.js';

interface Wait {
  /** The replication offset to wait for. Null until the end of the turn, when the records are in the stream. */
  offset: number | null;
  needsBarrier: boolean;
  /** The AOF must be synced up to this position. Null until the end of the turn. */
  logPosition: number | null;
  readonly run: () => void;
}

export class SlotMoveCommitWaiter {
  private readonly waits = new Set<Wait>();
  /** The AOF position of the last fsync request, and the number of records at that time. */
  private logged = { changeCount: -1, position: 0 };

  constructor(
    private readonly view: ClusterView,
    private readonly replication: Replication,
    private readonly records: SlotMoveRecords,
  ) {}

  /** Whether steps must wait at all. False in a non-durable shard, and for a master that no replica could replace. */
  get isNeeded(): boolean {
    const { group, replicas } = this.replication;
    return (
      group.isEnabled &&
      (this.view.usesShardElections || this.view.myself.replicas.size > 0 || replicas.count > 0)
    );
  }

  /** Whether a quorum of the group has the replication stream up to this offset. */
  hasReached(offset: number): boolean {
    return this.replication.quorumWait.hasReached(offset);
  }

  /**
   * Calls back when the group has all writes and records of this turn, or immediately if no confirmation is needed.
   * @returns a function that cancels the wait
   */
  after(run: () => void): () => void {
    return this.add(run, this.view.usesShardElections ? null : 0);
  }

  /** As {@link after}, without an fsync. */
  afterReplication(run: () => void): () => void {
    return this.add(run, 0);
  }

  /** Drops the pending waits, because their offsets are meaningless in another master's history. */
  roleChanged(): void {
    if (this.view.usesShardElections) this.waits.clear();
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
    const wait: Wait = { offset: null, needsBarrier: this.view.usesShardElections, logPosition, run };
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

  /** Requests an fsync if there are new records. Returns an AOF position after the last record. */
  private syncRecords(): number {
    const { changeCount } = this.records;
    if (changeCount !== this.logged.changeCount)
      this.logged = { changeCount, position: this.replication.aof.requestSync() };
    return this.logged.position;
  }
}
