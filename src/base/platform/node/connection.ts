/**
 * A stream connection over net.Socket, on the hot path of a server.
 *
 * Reads go directly into a buffer that all connections share (net.Socket's `onread`). This saves an allocation and a pass through the
 * readable stream per read: about a tenth less CPU per read than 'data' events, measured with redis-benchmark against a server that replies
 * +OK.
 *
 * An accepted connection writes to its file descriptor while nothing is buffered. That needs no request object and no callback. The socket
 * gets only the bytes that the kernel does not accept immediately.
 */
import { writeSync, writevSync } from 'node:fs';
import { type OnReadOpts, Socket, type SocketConstructorOpts, type TcpSocketConnectOpts } from 'node:net';
import { IGNORING_HANDLER } from '../ignoring-handler.js';
import type { Address, Connection, ConnectionHandler, ConnectOptions } from '../platform.js';
import type { ReadBuffer } from './read-buffer.js';
import { readToTheEnd } from './read-before-close.js';
import type { SocketDnsLookup } from './socket-dns-lookup.js';
import { socketName } from './socket-path.js';
import { turnEnds } from './end-of-turn.js';
import { mayGather, unwrittenOf } from './writev-limits.js';

const KEEPALIVE_PROBES = 3;

/** Other runtimes imitate Node's handles, and their descriptors need not be those of the system. */
export const HAS_SYSTEM_DESCRIPTORS =
  process.versions.bun === undefined && process.versions.deno === undefined;

/** The libuv handle below a socket; net.Socket takes one as an option and keeps it in `_handle`. */
export interface StreamHandle {
  readonly fd?: number;
  /** The bytes given to libuv, and those of them that the system has not accepted. */
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
  /** The TCP handle below that of TLS. */
  readonly _parent?: StreamHandle;
  /** Sets the buffer of `onread`. */
  useUserBuffer?(buffer: Buffer): void;
}

export interface SocketInternals {
  _handle?: StreamHandle | null;
}

interface SocketOptions extends SocketConstructorOpts {
  readonly onread: OnReadOpts;
  readonly noDelay: boolean;
  readonly writableHighWaterMark: number;
}

/**
 * Wraps a connection that a server (made with `pauseOnConnect` and `noDelay`) has accepted.
 * @param localPath the path of the listening Unix socket, or null for TCP
 */
export function acceptConnection(
  accepted: Socket,
  readBuffer: ReadBuffer,
  localPath: string | null,
): Connection {
  // `onread` can only be given to a new socket, so the handle is moved to one. The old socket, now without a handle, is
  // destroyed to keep the server's count of open connections right.
  const handle = detachHandle(accepted);
  const connection = new NodeConnection(IGNORING_HANDLER, readBuffer, localPath, (onread) => {
    // The option is declared only for a BoundSocket, but takes any handle.
    const adopted = handle as unknown as SocketConstructorOpts['handle'];
    return new Socket({ ...socketOptions(onread), handle: adopted, readable: true, writable: true });
  });
  if (HAS_SYSTEM_DESCRIPTORS) connection.directDescriptor = connection.descriptor;
  return connection;
}

/** Also destroys the socket. */
export function detachHandle(accepted: Socket): StreamHandle {
  const internals = accepted as unknown as SocketInternals;
  const handle = internals._handle;
  if (!handle) throw new Error('this version of Node does not keep the handle of a socket in _handle');
  internals._handle = null;
  accepted.destroy();
  return handle;
}

export function openConnection(
  address: Address,
  options: ConnectOptions,
  handler: ConnectionHandler,
  readBuffer: ReadBuffer,
  lookUp: SocketDnsLookup,
): NodeConnection {
  const path = 'path' in address ? address.path : null;
  // A peer may refuse a connection that this process opened: it sends the reason and closes while this side writes.
  const connection = new NodeConnection(handler, readBuffer, path, (onread) =>
    lookUp.attach(readToTheEnd(new Socket(socketOptions(onread)))),
  );
  if (options.writesDirectly === true && HAS_SYSTEM_DESCRIPTORS) connection.writeDirectlyWhenConnected();
  if ('path' in address) connection.connect({ path: address.path });
  else {
    const { sourceAddress: localAddress, sourcePort: localPort } = options;
    connection.connect({
      host: address.host,
      port: address.port,
      localAddress,
      localPort,
      lookup: lookUp.lookup,
    });
  }
  return connection;
}

function socketOptions(onread: OnReadOpts): SocketOptions {
  // With this value 'drain' is emitted whenever the kernel did not accept all bytes immediately.
  return { allowHalfOpen: true, noDelay: true, writableHighWaterMark: 1, onread };
}

export class NodeConnection implements Connection {
  /** The descriptor for {@link tryWrite}. Negative if all bytes must pass the socket, as on Windows and with TLS. */
  directDescriptor = -1;
  protected readonly socket: Socket;
  private error: Error | null = null;
  /** Whether `write` had to buffer and the owner waits for `onDrain`. */
  protected awaitingDrain = false;
  /** After `end`, `destroy` or `reset` the owner only gets `onClose`. */
  protected finished = false;

  constructor(
    public handler: ConnectionHandler,
    private readBuffer: ReadBuffer,
    private readonly localPath: string | null,
    createSocket: (onread: OnReadOpts) => Socket,
  ) {
    const onread: OnReadOpts = {
      buffer: readBuffer.bytes,
      callback: (length) => {
        if (this.finished) return true;
        turnEnds.beginRead(length);
        try {
          this.handler.onData(this.readBuffer.filled(length));
        } catch (error) {
          turnEnds.endLate();
          throw error;
        }
        turnEnds.endRead();
        return true;
      },
    };
    this.socket = createSocket(onread)
      .on('drain', () => this.drained())
      .on('end', () => this.ended())
      .on('error', (error) => (this.error = this.describe(error)))
      .on('close', () => this.handler.onClose(this.error));
    const { socket } = this;
    const destroy = socket._destroy;
    // The descriptor may be reused by another connection before `close` is emitted, and querying the socket at each write is slow.
    socket._destroy = (error, callback) => {
      this.directDescriptor = -1;
      destroy.call(socket, error, callback);
    };
  }

  connect(target: TcpSocketConnectOpts | { path: string }): void {
    this.socket.once('connect', () => {
      if (!this.finished) this.handler.onConnect();
    });
    try {
      this.socket.connect('path' in target ? { path: socketName(target.path) } : target);
    } catch (error) {
      // Node throws for an invalid port or source address. The owner gets the error in onClose.
      this.socket.destroy(error as Error);
    }
  }

  writeDirectlyWhenConnected(): void {
    this.socket.once('connect', () => {
      // Bytes that the socket has buffered must be sent before any direct write.
      if (this.socket.writableLength === 0) this.directDescriptor = this.descriptor;
    });
  }

  get isTls(): boolean {
    return false;
  }

  get isLocalSocket(): boolean {
    return this.localPath !== null;
  }

  get remoteAddress(): string {
    return this.localPath ?? this.socket.remoteAddress ?? '';
  }

  get remotePort(): number {
    return this.socket.remotePort ?? 0;
  }

  get localAddress(): string {
    return this.localPath ?? this.socket.localAddress ?? '';
  }

  get localPort(): number {
    return this.socket.localPort ?? 0;
  }

  get descriptor(): number {
    return descriptorOf(this.socket);
  }

  get bufferedBytes(): number {
    return this.awaitingDrain ? this.socket.writableLength : 0;
  }

  get drainedBytes(): number | undefined {
    const handle = (this.socket as unknown as SocketInternals)._handle;
    const { bytesWritten, writeQueueSize } = handle?._parent ?? handle ?? {};
    return bytesWritten === undefined || writeQueueSize === undefined
      ? undefined
      : bytesWritten - writeQueueSize;
  }

  write(bytes: Buffer): void {
    if (this.finished) return;
    const written = this.tryWrite(bytes, bytes.length);
    if (written === bytes.length) return;
    this.socket.write(written === 0 ? bytes : bytes.subarray(written));
    if (this.socket.writableLength !== 0) this.awaitingDrain = true;
  }

  tryWrite(bytes: Buffer, length: number, start = 0): number {
    if (this.directDescriptor < 0 || this.awaitingDrain || this.finished) return 0;
    try {
      return writeSync(this.directDescriptor, bytes, start, length);
    } catch (error) {
      return this.directWriteFailed(error);
    }
  }

  writev(buffers: readonly Buffer[]): void {
    for (const bytes of unwrittenOf(buffers, this.tryWritev(buffers))) this.write(bytes);
  }

  tryWritev(buffers: readonly Buffer[]): number {
    if (this.directDescriptor < 0 || this.awaitingDrain || this.finished || !mayGather(buffers)) return 0;
    try {
      return writevSync(this.directDescriptor, buffers);
    } catch (error) {
      return this.directWriteFailed(error);
    }
  }

  /** After a failed direct write the bytes go through the socket, which reports a broken connection to the owner. */
  private directWriteFailed(error: unknown): 0 {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') this.directDescriptor = -1;
    return 0;
  }

  readInLargeChunks(): void {
    const handle = (this.socket as unknown as SocketInternals)._handle;
    if (this.directDescriptor < 0 || handle?.useUserBuffer === undefined || this.readBuffer.isLarge) return;
    this.readBuffer = this.readBuffer.large;
    handle.useUserBuffer(this.readBuffer.bytes);
  }

  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  /** Lets the process end although the connection is open. */
  unref(): void {
    this.socket.unref();
  }

  setNoDelay(enabled: boolean): void {
    this.socket.setNoDelay(enabled);
  }

  setKeepAlive(seconds: number): void {
    // As in Redis, so that only an outage of `seconds` closes an idle connection. Node before 26.4 sends ten probes in ten seconds instead.
    const intervalMs = 1000 * Math.max(1, Math.floor(seconds / KEEPALIVE_PROBES));
    this.socket.setKeepAlive(seconds > 0, seconds * 1000, intervalMs, KEEPALIVE_PROBES);
  }

  end(graceMs = 0): void {
    if (this.finished) return;
    this.finished = true;
    // Input is still read and dropped, because closing a socket with unread input resets the connection, and the peer
    // might lose the last reply.
    const { socket } = this;
    socket.resume();
    if (graceMs === 0) return socket.destroySoon();
    socket.end(() => socket.setTimeout(graceMs, () => socket.destroy()));
  }

  destroy(): void {
    this.finished = true;
    this.socket.destroy();
  }

  reset(): void {
    // Only an established TCP connection can be reset, and only if it is not already being closed.
    const resettable = !this.finished && this.localPath === null && !this.socket.connecting;
    if (resettable && !this.socket.destroyed) this.socket.resetAndDestroy();
    this.destroy();
  }

  protected ended(): void {
    if (!this.finished && !this.socket.destroyed) this.handler.onEnd();
  }

  /** The error that the owner gets for an error of the socket. */
  protected describe(error: Error): Error {
    return withReason(error);
  }

  protected drained(): void {
    if (!this.awaitingDrain || this.finished) return;
    this.awaitingDrain = false;
    this.handler.onDrain();
  }
}

/** Adds the reason to an AggregateError without a text, which comes from a host with several addresses, such as `localhost`. */
function withReason(error: Error): Error {
  if (error.name === 'AggregateError' && error.message === '') {
    error.message = (error as AggregateError).errors.map((each: Error) => each.message).join(', ');
  }
  return error;
}

/** -1 if the socket has no descriptor. */
export function descriptorOf(socket: Socket): number {
  return (socket as unknown as SocketInternals)._handle?.fd ?? -1;
}
