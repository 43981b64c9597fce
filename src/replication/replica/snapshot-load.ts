/**
 * The interface between the transfer of a snapshot and its load: the transfer passes bytes to the load, and the load calls
 * back when the snapshot has become the dataset. snapshot-load-method.ts chooses between the implementations.
 */
import type { ReceivedSnapshot } from '../../engine/persistence/aof/replica-snapshot-base.js';
import type { PayloadFrame } from '../../base/resp/snapshot-framing.js';
import type { ProgressTracker } from '../../engine/server/progress-tracker.js';

/** The position in the stream as the snapshot contains it. */
export interface SnapshotLoadResult {
  /** The database that the stream has selected at the snapshot's offset. */
  readonly streamDatabase: number;
  /** The term of a durable group at that offset, if the master has stored it. */
  readonly term?: string;
  /** The file of the snapshot, if the AOF may adopt it as its base. */
  readonly received?: ReceivedSnapshot;
}

/** Loads one snapshot. After `abandon` the listener is not called any more. */
export interface SnapshotLoad {
  /** The progress of the load. It counts keys, because most masters do not know the length of a snapshot in advance. */
  readonly tracker: ProgressTracker;
  /** The buffer may be reused when this method returns. */
  push(bytes: Buffer): void;
  /** All bytes were pushed: makes the snapshot the dataset. */
  finish(): void;
  /** Cancels the load, because the link broke or the server has another master now. */
  abandon(): void;
}

export interface SnapshotLoadListener {
  onLoaded(result: SnapshotLoadResult): void;
  /** The snapshot could not be stored or read. */
  onFailed(reason: string): void;
  /** The snapshot is corrupt, or has something that this server cannot hold. */
  onRefused(reason: string): void;
  /** Pauses or resumes reading from the master, because the load is slower than the network. */
  onBackpressure(paused: boolean): void;
}

export interface AnnouncedPayload {
  readonly frame: PayloadFrame;
  /** The snapshot has the replication id of the present dataset, which is therefore only out of date. */
  readonly isSameHistory: boolean;
}

export type BeginSnapshotLoad = (payload: AnnouncedPayload, listener: SnapshotLoadListener) => SnapshotLoad;
