/**
 * The transfer of one snapshot from the master, during a full resynchronization: passes the payload to the load, and the bytes
 * of the stream that arrive before the load has finished to a spool.
 */
import type { Connection } from '../../base/platform/platform.js';
import type { Offset, ReplicationId } from '../ids-and-offsets.js';
import { ChannelSplitter, type ChannelSink } from '../interleaved-full-sync.js';
import { PayloadFraming, type PayloadFrame, type PayloadSink } from '../../base/resp/snapshot-framing.js';
import type { SnapshotLoad, SnapshotLoadListener, SnapshotLoadResult } from './snapshot-load.js';
import { StreamSpool, type SpoolDisk } from './stream-spool.js';

/** The history and offset of the snapshot. Null for a master that only knows SYNC, which announces neither. */
export type AnnouncedPosition = { readonly replid: ReplicationId; readonly offset: Offset } | null;

/** Progress of a payload, for INFO. */
export interface TransferProgress {
  /** 0 when the master did not send the length. */
  readonly totalBytes: number;
  readonly receivedBytes: number;
  /** The progress of the load in keys; undefined until the snapshot begins. */
  readonly tracker?: SnapshotLoad['tracker'];
}

export interface TransferListener extends Omit<SnapshotLoadListener, 'onBackpressure'> {
  /** The frame of the payload is known, so the load can begin. */
  beginLoad(frame: PayloadFrame, listener: SnapshotLoadListener): SnapshotLoad;
  /** The spool has lost the stream. The snapshot is not affected. */
  onSpoolFailed(error: unknown): void;
}

export class SnapshotTransfer implements ChannelSink, PayloadSink, SnapshotLoadListener {
  /** The payload is complete, and the dataset is being loaded. */
  isLoading = false;
  /** The connection has ended during the load. */
  isConnectionLost = false;
  readonly spool: StreamSpool;
  /** Separates the snapshot from the interleaved stream; null if the stream comes only after the payload. */
  private readonly splitter: ChannelSplitter | null;
  private readonly framing = new PayloadFraming(this);
  private load: SnapshotLoad | null = null;
  private frame: PayloadFrame | null = null;
  private receivedBytes = 0;
  private isPayloadComplete = false;
  private isLoadBehind = false;
  private isOver = false;

  constructor(
    readonly connection: Connection,
    readonly position: AnnouncedPosition,
    readonly isInterleaved: boolean,
    spoolDisk: SpoolDisk,
    private readonly listener: TransferListener,
  ) {
    this.splitter = isInterleaved ? new ChannelSplitter(this) : null;
    this.spool = new StreamSpool(spoolDisk, {
      onBackpressure: () => this.applyBackpressure(),
      onFailed: (error) => listener.onSpoolFailed(error),
    });
  }

  get progress(): TransferProgress {
    const { frame, receivedBytes } = this;
    return {
      totalBytes: frame?.kind === 'length' ? frame.bytes : 0,
      receivedBytes,
      tracker: this.load?.tracker,
    };
  }

  /** The chunk may be reused when this method returns. */
  receive(chunk: Buffer): void {
    if (this.isLoading) this.spool.push(chunk);
    else (this.splitter ?? this.framing).push(chunk);
  }

  /** The listener is not called afterwards. */
  abandon(): void {
    this.isOver = true;
    this.splitter?.stop();
    this.framing.stop();
    this.spool.close();
    this.load?.abandon();
  }

  onPayload(bytes: Buffer): void {
    this.framing.push(bytes);
  }

  onStream(bytes: Buffer): void {
    this.spool.push(bytes);
  }

  onPayloadEnd(rest: Buffer): void {
    if (this.isPayloadComplete) this.finishPayload(rest);
    else this.onError('Bad protocol from MASTER, the snapshot has ended too early');
  }

  onFrame(frame: PayloadFrame): void {
    this.frame = frame;
    this.load = this.listener.beginLoad(frame, this);
  }

  onBytes(bytes: Buffer): void {
    this.receivedBytes += bytes.length;
    this.load?.push(bytes);
  }

  onEnd(rest: Buffer): void {
    this.isPayloadComplete = true;
    if (!this.isInterleaved) this.finishPayload(rest);
  }

  onError(reason: string): void {
    this.listener.onFailed(reason);
  }

  onLoaded(result: SnapshotLoadResult): void {
    if (this.isOver) return;
    this.isOver = true;
    this.applyBackpressure();
    this.listener.onLoaded(result);
  }

  onFailed(reason: string): void {
    if (!this.isOver) this.listener.onFailed(reason);
  }

  onRefused(reason: string): void {
    if (!this.isOver) this.listener.onRefused(reason);
  }

  onBackpressure(paused: boolean): void {
    if (this.isOver || this.isLoading) return;
    this.isLoadBehind = paused;
    this.applyBackpressure();
  }

  private finishPayload(rest: Buffer): void {
    this.isLoading = true;
    this.spool.push(rest);
    if (this.isOver) return;
    // A master that does not interleave buffers the stream itself until the replica has loaded the snapshot, so stop reading.
    this.isLoadBehind = !this.isInterleaved;
    this.applyBackpressure();
    this.load?.finish();
  }

  private applyBackpressure(): void {
    if (this.spool.isBehind || (this.isLoadBehind && !this.isOver)) this.connection.pause();
    else this.connection.resume();
  }
}
