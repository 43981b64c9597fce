/**
 * One end of a connection in the virtual network. It is the Connection of the process, and also the kernel's part below
 * it, which continues while the process is paused and replies when the process is gone.
 *
 * The kernel accepts a limited number of bytes that the receiver has not read. Further bytes stay in the process
 * (`bufferedBytes`), as with a full socket buffer.
 */
import { IGNORING_HANDLER } from '../../ignoring-handler.js';
import type { Connection, ConnectionHandler } from '../../platform.js';
import type { VirtualProcess } from '../virtual-process.js';
import { systemError } from '../system-error.js';
import type { Party } from './fault-endpoint.js';
import { Pipe, type PipeOwner, type Segment } from './pipe.js';

export interface EndAddress {
  /** Numeric address, or the path of a Unix socket. */
  readonly address: string;
  readonly port: number;
}

const enum State {
  /** An outgoing connection that is not established yet. */
  Connecting,
  Open,
  /** The process has closed the connection or has ended. */
  Closed,
}

/** The way in which a connection ends with its process. */
export type Abandonment = 'reset' | 'close' | 'vanish';

/** The closing message of the peer. The process gets it after all earlier data. */
type ClosingMessage = 'none' | 'end' | 'end, delivered' | 'reset';

/** Overwrites buffers after `onData`, to detect code that keeps them. */
const STALE_BYTE = 0xdb;

export class ConnectionEnd implements Connection {
  handler: ConnectionHandler;
  readonly descriptor: number;
  readonly isTls = false;
  /** A firewall has forgotten the connection, so nothing arrives any more. */
  isDropped = false;

  private state: State;
  /** The other end, once the connection exists. */
  private peer: ConnectionEnd | null = null;
  private outgoing: Pipe | null = null;

  /** Bytes that were given to `write` and not accepted by the kernel. */
  private unsent: Buffer[] = [];
  private unsentBytes = 0;
  /** Bytes that the kernel accepted and the peer's process has not read. */
  private unreadByPeerBytes = 0;
  private flushScheduled = false;
  /** After `end`, `destroy` or `reset` the owner only gets `onClose`. */
  private finished = false;

  /** Bytes that have arrived and were not delivered. */
  private arrived: Buffer[] = [];
  private arrivedBytes = 0;
  private closingMessage: ClosingMessage = 'none';
  private readingPaused = false;
  private readScheduled = false;
  /** False from the time the kernel accepts a connection until the process gets it. */
  private known: boolean;
  /** As SO_RCVBUF; null: the size of the network's socket buffers. */
  receiveBufferBytes: number | null = null;
  readonly party: Party;
  private readonly onReadable = (): void => this.read();

  constructor(
    readonly owner: VirtualProcess,
    handler: ConnectionHandler | null,
    private local: EndAddress,
    private remote: EndAddress,
    readonly isLocalSocket: boolean,
    readonly isInitiator: boolean,
  ) {
    this.handler = handler ?? IGNORING_HANDLER;
    this.known = handler !== null;
    this.state = isInitiator ? State.Connecting : State.Open;
    this.party = { host: owner.host, processName: owner.name };
    this.descriptor = owner.allocateDescriptor();
    owner.connections.add(this);
    owner.world.network.addConnection(this);
  }

  /** An outgoing connection gets its addresses when the name of its target is resolved. */
  setAddresses(local: EndAddress, remote: EndAddress): void {
    this.local = local;
    this.remote = remote;
  }

  get remoteAddress(): string {
    return this.remote.address;
  }

  get remotePort(): number {
    return this.remote.port;
  }

  get localAddress(): string {
    return this.local.address;
  }

  get localPort(): number {
    return this.local.port;
  }

  get bufferedBytes(): number {
    return this.unsentBytes;
  }

  /** The other side, or null while there is no connection. */
  get peerParty(): Party | null {
    return this.peer?.party ?? null;
  }

  get isClosed(): boolean {
    return this.state === State.Closed;
  }

  get isConnecting(): boolean {
    return this.state === State.Connecting;
  }

  write(bytes: Buffer): void {
    if (this.finished || this.state === State.Closed || bytes.length === 0) return;
    if (this.closingMessage === 'reset') {
      this.close(systemError('EPIPE', 'write'));
      return;
    }
    this.unsent.push(bytes);
    this.unsentBytes += bytes.length;
    this.moveToKernel();
  }

  pause(): void {
    this.readingPaused = true;
  }

  resume(): void {
    this.readingPaused = false;
    this.scheduleRead();
  }

  setNoDelay(): void {
    // No effect, because the virtual network never delays small writes.
  }

  setKeepAlive(): void {
    // No effect, because an unreachable peer is only noticed when data is sent to it.
  }

  end(): void {
    if (this.finished || this.state === State.Closed) return;
    this.finished = true;
    this.readingPaused = false;
    this.scheduleRead();
    this.endWhenFlushed();
  }

  destroy(): void {
    if (this.state === State.Closed) return;
    // Closing a socket with unread input resets the connection.
    const unread = this.arrivedBytes > 0 && !this.finished;
    this.outgoing?.send({ kind: unread ? 'reset' : 'end' }, this.busyMs);
    this.close(null);
  }

  reset(): void {
    if (this.state === State.Closed) return;
    this.outgoing?.send({ kind: this.isLocalSocket || this.finished ? 'end' : 'reset' }, this.busyMs);
    this.close(null);
  }

  /**
   * Sends FIN and continues to read, as shutdown(SHUT_WR) does. Not part of the Connection interface; for tests that
   * act as a peer.
   */
  halfClose(): void {
    this.outgoing?.send({ kind: 'end' }, this.busyMs);
  }

  // The following methods are the kernel's part. Other parts of the network call them.

  link(peer: ConnectionEnd): void {
    this.peer = peer;
    const ends: PipeOwner = {
      receive: (segment) => peer.receive(segment),
      giveUp: () => this.fail(systemError('ETIMEDOUT', 'read')),
    };
    const flow = {
      from: this.party,
      to: peer.party,
      sourcePort: this.local.port,
      destinationPort: peer.local.port,
    };
    this.outgoing = new Pipe(this.owner.world, flow, ends);
  }

  /** Notifies the peer that this kernel has accepted the connection. */
  confirm(): void {
    this.outgoing?.send({ kind: 'established' });
  }

  /** Called when the listening process gets the connection. */
  becomeKnown(): void {
    this.known = true;
    this.scheduleRead();
  }

  /** Breaks the connection, or reports that it was not established. */
  fail(error: Error): void {
    if (this.state !== State.Closed) this.close(error);
  }

  /** Breaks the connection at both ends simultaneously, without a message through the network. */
  cut(isOneSided = false): void {
    const { peer } = this;
    this.fail(systemError('ECONNRESET', 'read'));
    if (!isOneSided) peer?.fail(systemError('ECONNRESET', 'read'));
  }

  /** Called when the process has ended. */
  abandon(how: Abandonment): void {
    if (this.state === State.Closed) return;
    if (how === 'vanish') {
      this.outgoing?.empty();
    } else {
      this.outgoing?.dropNotDeparted();
      this.outgoing?.send({ kind: how === 'reset' || this.arrivedBytes > 0 ? 'reset' : 'end' });
    }
    this.leave();
  }

  private receive(segment: Segment): void {
    if (this.isDropped) return;
    if (this.state === State.Closed) {
      // The process has closed this end, and the sender does not know it yet.
      if (segment.kind === 'data') this.outgoing?.send({ kind: 'reset' });
      return;
    }
    switch (segment.kind) {
      case 'established':
        this.state = State.Open;
        this.owner.post(() => this.notifyConnected());
        break;
      case 'data':
        this.arrived.push(segment.bytes);
        this.arrivedBytes += segment.bytes.length;
        if (this.mayRead) {
          this.readScheduled = true;
          this.owner.postLast(this.onReadable);
        }
        break;
      case 'end':
        if (this.closingMessage === 'none') this.closingMessage = 'end';
        this.scheduleRead();
        break;
      case 'reset':
        this.closingMessage = 'reset';
        this.scheduleRead();
        break;
    }
  }

  private notifyConnected(): void {
    if (this.state !== State.Open) return;
    if (!this.finished) this.handler.onConnect();
    this.flush();
    if (this.finished) this.endWhenFlushed();
    this.scheduleRead();
  }

  private scheduleRead(): void {
    if (!this.mayRead) return;
    this.readScheduled = true;
    this.owner.post(this.onReadable);
  }

  /** Whether there is something to read and no read is scheduled. */
  private get mayRead(): boolean {
    if (this.readScheduled || this.readingPaused || !this.known || this.state !== State.Open) return false;
    return (
      this.arrivedBytes > 0 || (this.closingMessage !== 'none' && this.closingMessage !== 'end, delivered')
    );
  }

  /** One read of the process: a chunk, or the peer's closing message. */
  private read(): void {
    this.readScheduled = false;
    if (this.readingPaused || this.state !== State.Open) return;
    if (this.arrivedBytes > 0) {
      this.readChunk();
    } else if (this.closingMessage === 'reset') {
      this.close(systemError('ECONNRESET', 'read'));
    } else if (this.closingMessage === 'end') {
      this.closingMessage = 'end, delivered';
      if (!this.finished) this.handler.onEnd();
    }
    this.scheduleRead();
  }

  private readChunk(): void {
    const arrivedData = this.arrived.length === 1 ? this.arrived[0]! : Buffer.concat(this.arrived);
    const sizeBytes = this.owner.world.network.drawChunkBytes(arrivedData.length);
    const isAll = sizeBytes === arrivedData.length;
    const chunk = isAll ? arrivedData : arrivedData.subarray(0, sizeBytes);
    if (isAll) this.arrived.length = 0;
    else this.arrived = [arrivedData.subarray(sizeBytes)];
    this.arrivedBytes -= sizeBytes;
    this.peer?.wasRead(sizeBytes);
    if (!this.finished) this.handler.onData(chunk);
    chunk.fill(STALE_BYTE);
  }

  /** Called when the peer's process has read, so that the kernel can accept more bytes. */
  private wasRead(sizeBytes: number): void {
    this.unreadByPeerBytes -= sizeBytes;
    if (this.unsentBytes === 0 || this.flushScheduled || this.peer === null) return;
    this.flushScheduled = true;
    const { world } = this.owner;
    const delayMs = world.network.links.drawLatencyMs(this.peer.party, this.party);
    world.scheduleAt(world.nowMs + delayMs, this.owner, () => {
      this.flushScheduled = false;
      this.flush();
    });
  }

  private flush(): void {
    if (this.unsentBytes === 0 || this.state !== State.Open) return;
    this.moveToKernel();
    if (this.unsentBytes > 0) return;
    if (this.finished) this.endWhenFlushed();
    else this.handler.onDrain();
  }

  private moveToKernel(): void {
    if (this.outgoing === null || this.state !== State.Open) return;
    const limitBytes = this.peer?.receiveBufferBytes ?? this.owner.world.network.socketBufferBytes;
    while (this.unsent.length > 0 && this.unreadByPeerBytes < limitBytes) {
      const bytes = this.unsent.shift()!;
      const roomBytes = limitBytes - this.unreadByPeerBytes;
      const accepted = bytes.length <= roomBytes ? bytes : bytes.subarray(0, roomBytes);
      if (accepted !== bytes) this.unsent.unshift(bytes.subarray(roomBytes));
      this.unsentBytes -= accepted.length;
      this.unreadByPeerBytes += accepted.length;
      // The kernel has its own copy, because the writer may reuse its buffer from now on.
      this.outgoing.send({ kind: 'data', bytes: Buffer.from(accepted) }, this.busyMs);
    }
  }

  private endWhenFlushed(): void {
    if (this.unsentBytes > 0 || this.state !== State.Open) return;
    this.outgoing?.send({ kind: 'end' }, this.busyMs);
    this.close(null);
  }

  /** How far a busy process's time is ahead of the world's. Its messages leave that much later. */
  private get busyMs(): number {
    return this.owner.nowMs - this.owner.world.nowMs;
  }

  private close(error: Error | null): void {
    this.leave();
    this.finished = true;
    this.owner.post(() => this.handler.onClose(error));
  }

  private leave(): void {
    this.state = State.Closed;
    this.unsent = [];
    this.unsentBytes = 0;
    this.arrived = [];
    this.arrivedBytes = 0;
    this.owner.connections.delete(this);
    this.owner.world.network.removeConnection(this);
  }
}
