/**
 * Delays a step of a slot move until the durable group of this shard has the records that precede it. Every replica that can
 * replace this master then knows of the step. A master that has been replaced without knowing it never takes the step.
 */
import type { Replication } from '../replication/replication.js';
import type { ClusterView } from './view/cluster-view.js';

interface Wait {
  /** Null until the end of the turn, when the records are in the stream. */
  offset: number | null;
  readonly run: () => void;
}

export class GroupConfirmation {
  private readonly waits = new Set<Wait>();

  constructor(
    private readonly view: ClusterView,
    private readonly replication: Replication,
  ) {}

  /** False in a plain shard, and for a master that has no replica to replace it. */
  get isNeeded(): boolean {
    const { group, replicas } = this.replication;
    return group.isEnabled && (this.view.myself.replicas.size > 0 || replicas.count > 0);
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
    const wait: Wait = { offset: null, run };
    if (this.isNeeded) this.waits.add(wait);
    else run();
    return () => this.waits.delete(wait);
  }

  /** Called at the end of each turn. */
  check(): void {
    if (this.waits.size === 0) return;
    for (const wait of [...this.waits]) {
      wait.offset ??= this.replication.history.stream.lastWriteOffset;
      if ((!this.isNeeded || this.hasReached(wait.offset)) && this.waits.delete(wait)) wait.run();
    }
  }
}
