/**
 * A connection of an embedded process. It wraps a real connection and applies the faults of the link and of the
 * process.
 *
 * The faults of a link are applied on one side only: by the process that opened the connection, or, if an outside
 * program opened it, by the process that accepted it. Bytes that wait for a link are still delivered after the process
 * has died, because they count as bytes in the kernel. While the process is stopped or the link is cut, the real
 * connection is not read, so that the sender's writes back up as with a real fault.
 */
import { IGNORING_HANDLER } from '../ignoring-handler.js';
import type { Address, Connection, ConnectionHandler, Timer } from '../platform.js';
import { systemError } from '../virtual/system-error.js';
import type { EmbeddedLinks, ConnectionOwner } from './embedded-links.js';
import { ConnectionFlow, type FlowItem } from './connection-flow.js';
import { CLIENTS, type Party } from './link-fault-rule.js';

/** Opens the real connection. */
export type Begin = (handler: ConnectionHandler) => Connection;

/** Bytes that a kernel accepts from a process while the peer reads nothing. */
const SOCKET_BUFFER_BYTES = 256 * 1024;
/** Linux's limits with its default settings (tcp_syn_retries 6, tcp_retries2 15). */
const CONNECT_LIMIT_MS = 127_000;
const RETRANSMISSION_LIMIT_MS = 924_600;

export class EmbeddedConnection implements Connection {
  handler: ConnectionHandler;
  /** Null until the connection request has passed the link. */
  private inner: Connection | null = null;
  private readonly incoming: ConnectionFlow;
  private readonly outgoing: ConnectionFlow;
  private innerIsClosed = false;
  /** Whether the real connection has been told to close. It then reports `onClose` itself. */
  private isInnerClosing = false;
  private ownerPaused = false;
  private isReading = true;
  private awaitsDrain = false;
  /** After `end`, `destroy` or `reset` the owner only gets `onClose`. */
  private finished = false;
  private isCloseReported = false;
  private hasLostReplies = false;
  /** The error with which this class broke the connection. */
  private breakError: Error | null = null;
  private keepAliveSeconds: number | null = null;
  /** Runs while bytes cannot be sent, and breaks the connection when it expires, as TCP does. */
  private giveUpTimer: Timer | null = null;
  /** The other side, as faults name it. Null if faults do not apply to this connection here. */
  private peer: Party | null;

  private constructor(
    readonly owner: ConnectionOwner,
    private readonly links: EmbeddedLinks,
    handler: ConnectionHandler,
    /** The address of a connection that its process opened, or null for an accepted one. */
    private readonly target: Address | null,
    private readonly begin: Begin,
  ) {
    this.handler = handler;
    this.peer = target === null ? CLIENTS : links.partyAt(target);
    const { machine } = links;
    this.outgoing = new ConnectionFlow(
      machine,
      { isClosed: () => this.isCut, delayMs: () => this.delayMs(owner.name, this.peer) },
      (item) => this.send(item),
    );
    this.incoming = new ConnectionFlow(
      machine,
      {
        isClosed: () => this.isCut || (owner.isAlive && (owner.isSuspended || this.ownerPaused)),
        delayMs: () => this.delayMs(this.peer, owner.name),
      },
      (item) => this.receive(item),
    );
    links.add(this);
  }

  /** A connection that the process opens. */
  static open(
    owner: ConnectionOwner,
    links: EmbeddedLinks,
    target: Address,
    handler: ConnectionHandler,
    begin: Begin,
  ): EmbeddedConnection {
    const connection = new EmbeddedConnection(owner, links, handler, target, begin);
    connection.push({ kind: 'begin' });
    return connection;
  }

  static accept(owner: ConnectionOwner, links: EmbeddedLinks, accepted: Connection): EmbeddedConnection {
    const connection = new EmbeddedConnection(owner, links, IGNORING_HANDLER, null, (handler) => {
      accepted.handler = handler;
      return accepted;
    });
    connection.inner = connection.begin(connection.innerHandler);
    connection.updateReading();
    return connection;
  }

  get remoteAddress(): string {
    return this.inner?.remoteAddress ?? '';
  }

  get remotePort(): number {
    return this.inner?.remotePort ?? 0;
  }

  get localAddress(): string {
    return this.inner?.localAddress ?? '';
  }

  get localPort(): number {
    return this.inner?.localPort ?? 0;
  }

  get isLocalSocket(): boolean {
    return this.target === null ? this.inner?.isLocalSocket === true : 'path' in this.target;
  }

  get isTls(): boolean {
    return this.inner?.isTls === true;
  }

  get descriptor(): number {
    return this.inner?.descriptor ?? -1;
  }

  get bufferedBytes(): number {
    const beyondKernel = Math.max(0, this.outgoing.heldBytes - SOCKET_BUFFER_BYTES);
    return beyondKernel + (this.inner?.bufferedBytes ?? 0);
  }

  write(bytes: Buffer): void {
    if (this.finished || this.innerIsClosed) return;
    this.push({ kind: 'data', bytes });
    if (this.bufferedBytes > 0) this.awaitsDrain = true;
  }

  pause(): void {
    this.ownerPaused = true;
    this.updateReading();
  }

  resume(): void {
    this.ownerPaused = false;
    this.continueIfPossible();
  }

  setNoDelay(enabled: boolean): void {
    this.inner?.setNoDelay(enabled);
  }

  setKeepAlive(seconds: number): void {
    this.keepAliveSeconds = seconds;
    this.inner?.setKeepAlive(seconds);
  }

  end(): void {
    if (!this.finished) this.finish('end');
  }

  destroy(): void {
    this.finish('destroy');
  }

  reset(): void {
    this.finish('reset');
  }

  // The following methods are for the process and its links.

  /** Called when the process or the link has changed: continues with everything that is possible now. */
  continueIfPossible(): void {
    if (this.hasLostReplies && !this.losesReplies && !this.isCut) {
      this.breakConnection(systemError('ECONNRESET', 'read'));
      return;
    }
    this.updateReading();
    this.outgoing.pump();
    if (this.outgoing.isEmpty) this.stopWaiting();
    this.incoming.pump();
    this.notifyDrained();
  }

  /** Closes the connection and drops everything that still waits. */
  discard(): void {
    this.stopWaiting();
    this.outgoing.clear();
    this.incoming.clear();
    this.inner?.destroy();
    this.links.remove(this);
  }

  private get isCut(): boolean {
    const { peer, owner, links } = this;
    return peer !== null && links.isFaulty && this.appliesFaults && links.rule.isCut(owner.name, peer);
  }

  private delayMs(from: Party | null, to: Party | null): number {
    const { links } = this;
    if (!links.isFaulty || from === null || to === null || !this.appliesFaults) return 0;
    return links.rule.delayMs(from, to);
  }

  private get losesReplies(): boolean {
    const { peer, owner, links } = this;
    if (peer === null || !links.isFaulty || !this.appliesFaults) return false;
    return links.rule.losesReplies?.(this.target === null ? owner.name : peer) === true;
  }

  /** Whether this side applies the faults. Between two processes the side that opened the connection does. */
  private get appliesFaults(): boolean {
    if (this.target !== null || this.peer === null) return this.peer !== null;
    const { inner } = this;
    if (inner !== null && this.links.wasOpenedInside(inner)) this.peer = null;
    return this.peer !== null;
  }

  private readonly innerHandler: ConnectionHandler = {
    onConnect: () => {
      this.links.opened(this);
      this.incoming.push({ kind: 'connect' });
    },
    onData: (chunk) => {
      // The most frequent case, handled without allocating an object.
      if (!this.links.isFaulty && !this.finished && this.incoming.isOpen) this.handler.onData(chunk);
      else this.incoming.push({ kind: 'data', bytes: chunk });
    },
    onEnd: () => this.incoming.push({ kind: 'end' }),
    onDrain: () => this.notifyDrained(),
    onClose: (error) => {
      this.innerIsClosed = true;
      this.links.closed(this);
      // Data that the owner does not read is lost when the connection closes.
      if (this.ownerPaused || this.finished) this.incoming.clear();
      this.ownerPaused = false;
      // The close notice is lost in the same way as a reply.
      if (this.target !== null && this.losesReplies) this.hasLostReplies = true;
      else this.incoming.push({ kind: 'close', error });
    },
  };

  /** Passes an item from the process to the real connection, after it has passed the link. */
  private send(item: FlowItem): void {
    switch (item.kind) {
      case 'begin':
        this.inner = this.begin(this.innerHandler);
        if (this.keepAliveSeconds !== null) this.inner.setKeepAlive(this.keepAliveSeconds);
        this.updateReading();
        break;
      case 'data':
        if (this.target === null && this.losesReplies) this.hasLostReplies = true;
        else if (!this.innerIsClosed) this.inner?.write(item.bytes);
        break;
      case 'end':
      case 'destroy':
      case 'reset':
        if (this.target === null && this.losesReplies) {
          this.hasLostReplies = true;
        } else {
          this.isInnerClosing = true;
          this.inner?.[item.kind]();
        }
        break;
      case 'connect':
      case 'close':
        throw new Error(`a process cannot send ${item.kind}`);
    }
  }

  /** Passes an item from the real connection to the process, after it has passed the link. */
  private receive(item: FlowItem): void {
    if (item.kind === 'close') {
      this.links.remove(this);
      this.outgoing.clear();
      this.notifyClosed(this.breakError ?? item.error);
      return;
    }
    if (this.finished || !this.owner.isAlive) return;
    switch (item.kind) {
      case 'connect':
        this.handler.onConnect();
        break;
      case 'data':
        if (this.target !== null && this.losesReplies) this.hasLostReplies = true;
        else this.handler.onData(item.bytes);
        break;
      case 'end':
        if (!this.hasLostReplies) this.handler.onEnd();
        break;
      case 'begin':
      case 'destroy':
      case 'reset':
        throw new Error(`a peer cannot send ${item.kind}`);
    }
  }

  /** The owner has closed the connection. */
  private finish(how: 'end' | 'destroy' | 'reset'): void {
    this.finished = true;
    // The rest of the input is read and dropped, so that the close is noticed.
    this.ownerPaused = false;
    if (this.inner === null) {
      // The connection request never reached the other side.
      this.outgoing.clear();
      this.links.remove(this);
    } else {
      this.push({ kind: how });
      this.updateReading();
    }
    if (!this.isInnerClosing) this.owner.post(() => this.notifyClosed(null));
  }

  private push(item: FlowItem): void {
    this.outgoing.push(item);
    if (this.outgoing.isEmpty || this.giveUpTimer !== null || !this.isCut) return;
    const limitMs = this.inner === null ? CONNECT_LIMIT_MS : RETRANSMISSION_LIMIT_MS;
    this.giveUpTimer = this.links.machine.timers.after(limitMs, () => {
      if (this.isCut)
        this.breakConnection(systemError('ETIMEDOUT', this.inner === null ? 'connect' : 'read'));
    });
  }

  private stopWaiting(): void {
    this.giveUpTimer?.cancel();
    this.giveUpTimer = null;
  }

  /** Breaks the connection so that both sides notice. */
  private breakConnection(error: Error): void {
    this.hasLostReplies = false;
    this.breakError = error;
    this.stopWaiting();
    this.outgoing.clear();
    this.incoming.clear();
    this.inner?.reset();
    this.links.remove(this);
    this.owner.post(() => this.notifyClosed(error));
  }

  private notifyDrained(): void {
    if (!this.awaitsDrain || this.finished || this.bufferedBytes > 0) return;
    this.awaitsDrain = false;
    this.owner.post(() => {
      if (!this.finished) this.handler.onDrain();
    });
  }

  private notifyClosed(error: Error | null): void {
    if (this.isCloseReported || !this.owner.isAlive) return;
    this.isCloseReported = true;
    this.finished = true;
    this.handler.onClose(error);
  }

  /** Reads only while the process and the link can take the data. Delayed data is collected up to the size of a socket buffer. */
  private updateReading(): void {
    const { inner, owner } = this;
    if (inner === null || this.innerIsClosed) return;
    const isWanted = !owner.isAlive || (!this.ownerPaused && !owner.isSuspended);
    const reads = isWanted && !this.isCut && this.incoming.heldBytes < SOCKET_BUFFER_BYTES;
    if (reads === this.isReading) return;
    this.isReading = reads;
    if (reads) inner.resume();
    else inner.pause();
  }
}
