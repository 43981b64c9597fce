/**
 * A TLS connection over Node's TLSSocket. It differs from a plain one in three ways, which this class hides:
 *
 * - Node reports every write as pending until the next turn, although the system has accepted the bytes. Owners would
 *   then not reuse their buffers.
 * - Bytes that are already decrypted arrive even after `pause`.
 * - The errors are OpenSSL's.
 */
import type { OnReadOpts, Socket } from 'node:net';
import { NodeConnection, type SocketInternals, type StreamHandle } from '../connection.js';
import type { ConnectionHandler } from '../../platform.js';
import { soon } from '../event-loop.js';
import type { ReadBuffer } from '../read-buffer.js';
import { connectionError } from './errors.js';

/** The handle of a TLSSocket, and the TCP handle below it. */
interface TlsHandle extends StreamHandle {
  readonly _parent: TcpHandle;
}

interface TcpHandle {
  /** Bytes that the system has not accepted. */
  readonly writeQueueSize: number;
  close(closed: () => void): void;
  reset(closed: () => void): void;
}

/** Up to at least this size, Node passes OpenSSL's output to the system in a single call. */
const MAX_SINGLE_WRITE_BYTES = 64 * 1024;

export class TlsConnection extends NodeConnection {
  isEstablished = false;
  /** Bytes that the system has accepted, although Node's stream still counts them. */
  private acceptedBytes = 0;
  private isPaused = false;
  /** Bytes that arrived during a pause, and whether the peer's end followed them. */
  private held: Buffer[] = [];
  private holdsEnd = false;

  constructor(
    handler: ConnectionHandler,
    readBuffer: ReadBuffer,
    createSocket: (onread: OnReadOpts) => Socket,
  ) {
    super(handler, readBuffer, null, (onread) =>
      createSocket({
        buffer: readBuffer.bytes,
        callback: (length, buffer) => {
          if (!this.isPaused && this.held.length === 0) return onread.callback(length, buffer);
          this.held.push(Buffer.from(readBuffer.filled(length)));
          return true;
        },
      }),
    );
    // Node closes a plain socket after an error, but not a TLS socket after its handshake.
    this.socket.on('error', () => this.socket.destroy());
  }

  override get isTls(): boolean {
    return true;
  }

  override get bufferedBytes(): number {
    return this.socket.writableLength - this.acceptedBytes;
  }

  /** Called when the handshake of an outgoing connection has succeeded. */
  established(): void {
    this.isEstablished = true;
    if (!this.finished) this.handler.onConnect();
  }

  override write(bytes: Buffer): void {
    if (this.finished) return;
    const isFirst = this.socket.writableLength === 0;
    this.socket.write(bytes);
    // OpenSSL has copied and encrypted the bytes during this call.
    const mayBeAccepted = isFirst && this.isEstablished && bytes.length <= MAX_SINGLE_WRITE_BYTES;
    if (mayBeAccepted && this.handle?._parent.writeQueueSize === 0) {
      this.acceptedBytes = this.socket.writableLength;
    } else {
      this.awaitingDrain = true;
    }
  }

  override pause(): void {
    this.isPaused = true;
    super.pause();
  }

  override resume(): void {
    this.isPaused = false;
    if (this.held.length === 0 && !this.holdsEnd) super.resume();
    else soon(() => this.deliverHeld());
  }

  override reset(): void {
    const parent = this.handle?._parent;
    // The socket closes its TCP handle by this function.
    if (!this.finished && !this.socket.connecting && parent !== undefined) {
      parent.close = (closed) => parent.reset(closed);
    }
    this.destroy();
  }

  protected override ended(): void {
    if (this.isPaused || this.held.length > 0) this.holdsEnd = true;
    else super.ended();
  }

  protected override describe(error: Error): Error {
    return connectionError(super.describe(error));
  }

  protected override drained(): void {
    this.acceptedBytes = 0;
    super.drained();
  }

  private get handle(): TlsHandle | null | undefined {
    return (this.socket as unknown as SocketInternals)._handle as TlsHandle | null | undefined;
  }

  private deliverHeld(): void {
    while (!this.isPaused && this.held.length > 0) {
      const [chunk] = this.held;
      if (!this.finished) this.handler.onData(chunk!);
      this.held.shift();
    }
    if (this.isPaused) return;
    super.resume();
    if (!this.holdsEnd) return;
    this.holdsEnd = false;
    super.ended();
  }
}
