/**
 * Tracks from which shard this node's dataset came. The dataset belongs to a shard if it came from the present master
 * of that shard or from a former one. Elections depend on this. A node reports its data with the offset in the header
 * of each message.
 *
 * A replica keeps the dataset and the offset of its former master until it has synchronized with the new one. That
 * offset is comparable only within the same shard, and there only up to the point at which the new master took over.
 * A replica without data of its shard sends offset 0, because nodes running Redis rank replicas by that number alone.
 */
import type { Keyspace } from '../../data/keyspace/keyspace.js';
import type { Replication } from '../../replication/replication.js';
import type { DatasetEvent } from '../../replication/role/server-role.js';
import type { NodeContext } from '../node-context.js';
import type { KnownNode } from '../view/node.js';
import { replicationPortOf } from '../view/ports.js';

/** The offset of a replica that has an unknown amount of its shard's data: the smallest above 0. */
const MIN_OFFSET = 1;

export class DatasetLineage {
  /** This node has completed a synchronization with its current master at some time. */
  private synchronized = false;
  /** The dataset was deleted for a snapshot that did not arrive completely. */
  private isIncomplete = false;
  /** The offset up to which the current master had the same data as this node when it took over. */
  private sharedOffset = Infinity;
  /** On a former master: when the last message arrived that its successor sent while still a replica; 0 if unknown. */
  private masterUntilMs = 0;

  constructor(
    private readonly context: NodeContext,
    private readonly replication: Replication,
    private readonly keyspace: Keyspace,
  ) {
    replication.datasetListeners.push((event) => this.handle(event));
  }

  get isSynchronized(): boolean {
    return this.synchronized;
  }

  /** Whether this node has keys of its present shard. */
  get hasKeys(): boolean {
    return this.keyspace.size > 0 && this.context.view.datasetShardId === null;
  }

  /** How much of its shard's data this node has, as an offset in the stream; 0: a replica without such data. */
  get offset(): number {
    const { view } = this.context;
    const { processedOffset } = this.replication;
    if (view.myself.isMaster) return processedOffset;
    if (this.synchronized) return Math.max(processedOffset, MIN_OFFSET);
    const isEmpty = processedOffset === 0 && this.keyspace.databases[0].size === 0;
    if (isEmpty || this.isIncomplete || view.datasetShardId !== null) return 0;
    return Math.max(Math.min(processedOffset, this.sharedOffset), MIN_OFFSET);
  }

  /**
   * The time since the dataset was last known to be the same as the master's; null: unknown since this process
   * started.
   */
  get ageMs(): number | null {
    const { masterUntilMs } = this;
    const age = this.replication.dataAgeMs;
    return age ?? (masterUntilMs === 0 ? null : this.context.nowMs - masterUntilMs);
  }

  /** Whether replication points at the current master, and not at a former one. */
  get isFollowingMaster(): boolean {
    const { view } = this.context;
    const { master } = view.myself;
    const { replicaof } = this.context.values;
    if (master === null || this.replication.isMaster) return false;
    return replicaof?.host === master.host && replicaof.port === replicationPortOf(master, view);
  }

  /**
   * Called before the view changes, when this node is about to become a replica of another master.
   * @returns whether the new master belongs to another shard
   */
  beforeFollowing(master: KnownNode): boolean {
    const { view } = this.context;
    const { myself } = view;
    if (master === myself.master) return false;
    this.synchronized = false;
    const report = master.lastReplicaReport;
    const isSuccessor = report !== null && report.masterId === view.myMaster?.id;
    // Nodes older than Redis 7.2 do not send a shard id. Their last message as a replica names the master that they
    // have replaced.
    if (isSuccessor || master.shardId === myself.shardId) {
      this.sharedOffset = Math.min(this.sharedOffset, isSuccessor ? report.offset : MIN_OFFSET);
      if (isSuccessor && myself.isMaster) this.masterUntilMs = report.receivedAtMs;
      return false;
    }
    const datasetShardId = view.datasetShardId ?? myself.shardId;
    view.datasetShardId = datasetShardId === master.shardId ? null : datasetShardId;
    this.sharedOffset = Infinity;
    return true;
  }

  markSynchronized(): void {
    const { view, store } = this.context;
    this.synchronized = true;
    this.isIncomplete = false;
    this.sharedOffset = Infinity;
    this.masterUntilMs = 0;
    if (view.datasetShardId === null) return;
    view.datasetShardId = null;
    store.save();
  }

  /** This node has become a master. Its dataset is the shard's dataset by definition. */
  becomeMaster(): void {
    this.markSynchronized();
    this.synchronized = false;
  }

  private handle(event: DatasetEvent): void {
    if (event === 'given-up') {
      this.synchronized = false;
      this.isIncomplete = true;
    } else if (event === 'reloaded') this.isIncomplete = false;
    else if (this.isFollowingMaster) this.markSynchronized();
  }
}
