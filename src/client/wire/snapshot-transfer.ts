/**
 * Sends SYNC or PSYNC and passes the snapshot to a target, no faster than the target writes it. Afterwards the
 * connection is at the start of the replication stream.
 */
import type { PayloadFrame } from '../../base/resp/snapshot-framing.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import type { WireConnection } from './wire-connection.js';
import { SyncReply } from './sync-reply.js';

export interface SnapshotTarget {
  /** Writes bytes, which the target may keep. `done` is called when they are written. */
  write(bytes: Buffer, done: (error: Error | null) => void): void;
}

export interface TransferListener {
  onPsyncReply?(line: string): void;
  onFrame(frame: PayloadFrame): void;
}

/** The transferred snapshot; null when the master sent none and continues the stream. */
export type TransferredSnapshot = { readonly frame: PayloadFrame; readonly sizeBytes: number } | null;

/** The reason for a missing snapshot: the master refused, the connection was lost, or the target could not write. */
export class SnapshotError extends Error {
  override readonly name = 'SnapshotError';

  constructor(
    readonly kind: 'refused' | 'lost' | 'unwritable',
    message: string,
  ) {
    super(message);
  }
}

/** The connection stops reading when the target has this many unwritten bytes. */
const MAX_UNWRITTEN_BYTES = 4 * 1024 * 1024;
const RESUME_BELOW_BYTES = 1024 * 1024;

/** @throws SnapshotError (as a rejection) after closing the connection */
export function transferSnapshot(
  connection: WireConnection,
  command: readonly string[],
  target: SnapshotTarget,
  listener: TransferListener,
): Promise<TransferredSnapshot> {
  return new Promise((resolve, reject) => {
    let frame: PayloadFrame | null = null;
    let [sizeBytes, unwrittenBytes, hasEnded, isOver] = [0, 0, false, false];
    const fail = (error: SnapshotError): void => {
      if (isOver) return;
      isOver = true;
      connection.close();
      reject(error);
    };
    const finishIfWritten = (): void => {
      if (!hasEnded || unwrittenBytes > 0 || isOver) return;
      isOver = true;
      resolve(frame === null ? null : { frame, sizeBytes });
    };
    const reply = new SyncReply({
      onPsyncReply: (line) => listener.onPsyncReply?.(line),
      onFrame: (begun) => {
        frame = begun;
        listener.onFrame(begun);
      },
      onSnapshot: (bytes) => {
        const copy = Buffer.from(bytes);
        sizeBytes += copy.length;
        unwrittenBytes += copy.length;
        if (unwrittenBytes > MAX_UNWRITTEN_BYTES) connection.pause();
        target.write(copy, (error) => {
          if (error !== null) fail(new SnapshotError('unwritable', systemErrorText(error)));
          unwrittenBytes -= copy.length;
          if (unwrittenBytes < RESUME_BELOW_BYTES && !isOver) connection.resume();
          finishIfWritten();
        });
      },
      onStream: (first) => {
        hasEnded = true;
        connection.readReplies(first);
        finishIfWritten();
      },
      onRefused: (line) => fail(new SnapshotError('refused', line)),
    });
    connection.receiveBytes({
      onBytes: (chunk) => reply.push(chunk),
      // A master may close the connection after the snapshot if the client requests no stream.
      onLost: (error) => fail(new SnapshotError('lost', error.message)),
    });
    connection.send(command);
  });
}
