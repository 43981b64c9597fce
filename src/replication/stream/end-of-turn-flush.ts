/**
 * Replication's work at the end of a turn of the event loop, before the server writes the clients' replies: it sends new bytes of the
 * stream to the replicas, requests their acknowledgements, and replies to clients that wait for these.
 *
 * Each method flags one kind of work, which is then done once per turn.
 */
import type { Server } from '../../engine/server/server.js';
import type { History } from './history.js';
import type { Replicas } from '../master/replicas.js';
import type { ReplicationBatcher } from '../master/replication-batcher.js';
import type { FullSync } from '../master/full-sync.js';
import type { AckWaiters } from '../master/ack-waiters.js';
import type { CoordinatedFailover } from '../switchover/coordinated-failover.js';
import type { GroupSwitchover } from '../switchover/group-switchover.js';
import type { DurableGroup } from '../group/durable-group.js';
import type { WriteQuorumWait } from '../group/write-quorum-wait.js';
import type { Backpressure } from '../group/backpressure.js';
import type { DataLossGuard } from '../data-loss-guard/data-loss-guard.js';
import type { ReplicaRole } from '../replica/replica-role.js';

export interface FlushedComponents {
  readonly history: History;
  readonly replicas: Replicas;
  readonly batches: ReplicationBatcher;
  readonly fullSync: FullSync;
  readonly waiters: AckWaiters;
  readonly failover: CoordinatedFailover;
  readonly groupSwitchover: GroupSwitchover;
  readonly group: DurableGroup;
  readonly quorumWait: WriteQuorumWait;
  readonly backpressure: Backpressure;
  readonly guard: DataLossGuard;
  readonly asReplica: ReplicaRole | null;
}

export class EndOfTurnFlush {
  private hasNewStreamBytes = false;
  private needsAcks = false;
  private isAckRequested = false;
  private needsSnapshotCheck = false;
  private hasProgress = false;

  constructor(
    private readonly server: Server,
    private readonly replication: FlushedComponents,
  ) {}

  readonly onStreamAppended = (): void => {
    this.server.propagation.streamOffset = this.replication.history.offset;
    if (this.hasNewStreamBytes) return;
    this.hasNewStreamBytes = true;
    this.replication.quorumWait.onAppended();
    this.server.scheduleTurnEnd();
  };

  /** A client waits for acknowledgements of the replicas. */
  requestAcks(): void {
    this.needsAcks = true;
    this.server.scheduleTurnEnd();
  }

  /** The master has sent REPLCONF GETACK to this member of a durable group. */
  onAckRequest(): void {
    this.isAckRequested = true;
  }

  /** A replica may be waiting for a snapshot. */
  requestSnapshotCheck(): void {
    this.needsSnapshotCheck = true;
    this.server.scheduleTurnEnd();
  }

  /** A replica has acknowledged an offset, connected or disconnected, or more of the log is on disk. */
  signalProgress(): void {
    this.hasProgress = true;
    this.server.scheduleTurnEnd();
  }

  /** {@link BeforeRepliesRank.ReplicationStream} */
  readonly writeStream = (): void => {
    const { server, replication } = this;
    const { replicas, history, quorumWait, asReplica } = replication;
    // A snapshot must not contain half of a script.
    if (this.needsSnapshotCheck && !server.suspension.isActive) {
      this.needsSnapshotCheck = false;
      replication.fullSync.check();
    }
    if (this.needsAcks && !server.pause.isActive) {
      this.needsAcks = false;
      if (replicas.count > 0) history.stream.appendAckRequest();
    }
    // A replica that has just joined the write quorum may confirm replies in this turn, and a new membership record is written in it.
    if (this.hasProgress) replication.group.onProgress();
    quorumWait.appendRequest(this.hasNewStreamBytes);
    replicas.disconnectWithPendingReplies();
    replication.backpressure.update();
    if (this.hasNewStreamBytes) {
      this.hasNewStreamBytes = false;
      replication.guard.dataset.trackChanges();
      replication.batches.feed(quorumWait.lateReplyMs);
    }
    // A replica of a durable group acknowledges now, because its master's clients wait for that.
    if (asReplica === null || !quorumWait.group.isEnabled) return;
    replication.group.onApplied(history.offset);
    asReplica.acknowledgeProgress(server.heldReplies.awaitsAof && !this.isAckRequested);
    this.isAckRequested = false;
  };

  /** {@link BeforeRepliesRank.ReplicationProgress} */
  readonly useProgress = (): void => {
    if (!this.hasProgress) return;
    this.hasProgress = false;
    this.replication.batches.onProgress(this.replication.quorumWait.reachedOffset);
    this.replication.waiters.onProgress();
    this.replication.groupSwitchover.onProgress();
    this.replication.failover.onProgress();
    this.server.shutdown.recheck();
  };
}
