/**
 * The transfer of one snapshot from the master, during a full resynchronisation: passes the payload to the load and keeps
 * the bytes of the stream that arrive before the load has finished.
 */
import type { Connection } from '../../platform/platform.js';
import type { Offset, ReplicationId } from '../identity.js';
import { PayloadFraming, type PayloadFrame, type PayloadSink } from '../payload-framing.js';
import type { SnapshotLoad, SnapshotLoadListener, SnapshotLoadResult } from './snapshot-load.js';

/** The history and offset of the snapshot. Null for a master that only knows SYNC, which announces neither. */
export type AnnouncedPosition = { readonly replid: ReplicationId; readonly offset: Offset } | null;

/** Progress of a payload, for INFO. */
export interface TransferProgress {
  /** 0 when the master did not send the length. */
  readonly totalBytes: number;
  readonly receivedBytes: number;
}

export interface TransferListener extends Omit<SnapshotLoadListener, 'onBackpressure'> {
  /** The frame of the payload is known, so the load can begin. */
  beginLoad(frame: PayloadFrame, listener: SnapshotLoadListener): SnapshotLoad;
}

export class SnapshotTransfer implements PayloadSink, SnapshotLoadListener {
  /** The payload is complete, and the dataset is being loaded. */
  isLoading = false;
  /** The connection has ended during the load. */
  isConnectionLost = false;
  /** Bytes of the stream that arrived after the payload. */
  readonly earlyStream: Buffer[] = [];
  private readonly framing = new PayloadFraming(this);
  private load: SnapshotLoad | null = null;
  private frame: PayloadFrame | null = null;
  private receivedBytes = 0;
  private isOver = false;

  constructor(
    readonly connection: Connection,
    readonly position: AnnouncedPosition,
    private readonly listener: TransferListener,
  ) {}

  get progress(): TransferProgress {
    const { frame, receivedBytes } = this;
    return { totalBytes: frame?.kind === 'length' ? frame.bytes : 0, receivedBytes };
  }

  /** Takes bytes from the master. The chunk may be reused when this method returns. */
  receive(chunk: Buffer): void {
    if (this.isLoading) this.earlyStream.push(Buffer.from(chunk));
    else this.framing.push(chunk);
  }

  /** Ends the transfer. The listener is not called afterwards. */
  abandon(): void {
    this.isOver = true;
    this.framing.stop();
    this.load?.abandon();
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
    this.isLoading = true;
    if (rest.length > 0) this.earlyStream.push(Buffer.from(rest));
    this.connection.pause();
    this.load?.finish();
  }

  onError(reason: string): void {
    this.listener.onFailed(reason);
  }

  onLoaded(result: SnapshotLoadResult): void {
    if (this.isOver) return;
    this.isOver = true;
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
    if (paused) this.connection.pause();
    else this.connection.resume();
  }
}
