/**
 * Carries many virtual connections over one real one, so that the commands of many clients cross the kernel together. Both ends use
 * this class. Code above it cannot tell them from sockets.
 *
 * - The proxy logs in, sends SESSION SHARE, and waits for the OK before the first frame (frames.ts). A virtual connection inherits nothing
 *   from that login.
 * - Each direction of a connection has a window, as in TCP, so the link is always read. Both ends write once, at the end of a turn.
 * - A short frame cannot overtake the bytes in the kernel, so a link with large values gets further TCP connections, its *subflows*.
 * - An invalid frame or the end of any subflow closes the link, and its clients resume their sessions.
 */
import { knobsOf, type Knobs } from '../platform/tuning-constants.js';
import type { Connection, ConnectionHandler, Platform, Timer } from '../platform/platform.js';
import { allocateBytes, copyBytes, withView } from '../resp/buffer-operations.js';
import { MAX_CONNECTION_NUMBER, MAX_ADDRESS_BYTES, type FrameHandler } from './frames.js';
import type { MemoryAccount } from './receive-buffer.js';
import { Subflow, SUBFLOW_COUNT } from './subflow.js';
import { VirtualConnection } from './virtual-connection.js';

/** Frames without data are never refused, so this much output accumulates only for a peer that sends but does not read. */
const MAX_UNSENT_BYTES = 16 * 1024 * 1024;
/** Input shorter than this is copied into a buffer with cached views, because creating a view takes longer than the copy. */
const COPIED_INPUT_BYTES = 1024;
/**
 * A process that exits closes all subflows. After the first one closes, the others get this long to deliver their last frames, which may
 * say why it exited.
 */
const CLOSE_GRACE_MS = 100;
/** How often the side that accepted an additional subflow acknowledges that its input arrives. */
const ACK_INTERVAL_MS = 500;
const ADDRESS = /^(?:[0-9.]+|\[[\w:.%-]+\]):[0-9]{1,5}$/;

type Ends = Pick<Connection, 'remoteAddress' | 'remotePort' | 'localAddress' | 'localPort'>;

export interface SharedLinkOwner {
  /** Asks the owner to call {@link SharedLink.flush} at the end of this turn. */
  onOutput(): void;
  /** The peer has opened a connection. Null if only this side may do so. */
  readonly onOpened: ((connection: VirtualConnection) => void) | null;
  /** @param problem the peer's protocol violation; null for any other reason */
  onLinkClosed(problem: string | null): void;
}

export class SharedLink implements ConnectionHandler, FrameHandler {
  /** The first subflow. It carries short output, and all frames that need no ordering relative to a connection's data. */
  readonly first: Subflow;
  readonly knobs: Knobs;
  isClosed = false;
  writtenLongBytes = 0;
  /** Counts the flushes. */
  batch = 0;
  private subflows: readonly Subflow[];
  /** The index of the subflow whose input is being read. */
  private readIndex = 0;
  private ending: Timer | null = null;
  private readonly connections = new Map<number, VirtualConnection>();
  private lastNumber: number;
  private isFlushScheduled = false;
  private readonly deferred: VirtualConnection[] = [];
  private readonly unestablished: VirtualConnection[] = [];
  private isSettlingScheduled = false;
  private spareWindowBytes: number;
  private readonly input = allocateBytes(COPIED_INPUT_BYTES);
  private readonly inputViews = new Array<Buffer | undefined>(COPIED_INPUT_BYTES);
  /** Cached, because a closed socket no longer knows its addresses, and a virtual connection may outlive it. */
  private cachedAddresses: Ends | null = null;

  /** The link writes nothing before {@link start}. @param memory counts the input of paused connections */
  constructor(
    readonly connection: Connection,
    readonly platform: Pick<Platform, 'clock' | 'timers' | 'knobs'>,
    readonly memory: MemoryAccount,
    private readonly owner: SharedLinkOwner,
  ) {
    this.knobs = knobsOf(platform);
    this.lastNumber = this.knobs.linkUsedNumbers;
    this.spareWindowBytes = this.knobs.linkWindowGrowthBytes;
    this.first = new Subflow(0, connection, this, this.knobs);
    this.first.writer.isHeld = true;
    this.subflows = [this.first];
  }

  get opensConnections(): boolean {
    return this.owner.onOpened === null;
  }

  /** The bytes in both directions that additional subflows would have carried, since {@link forgetLongData}. */
  get longDataBytes(): number {
    return this.writtenLongBytes + this.first.reader.longDataBytes;
  }

  forgetLongData(): void {
    this.writtenLongBytes = this.first.reader.longDataBytes = 0;
  }

  /** The number of open connections. */
  get size(): number {
    return this.connections.size;
  }

  get isExhausted(): boolean {
    return this.lastNumber === MAX_CONNECTION_NUMBER;
  }

  get ends(): Ends {
    return this.cachedAddresses ?? this.connection;
  }

  /** Called when both sides have agreed to switch to frames. */
  start(): void {
    const { remoteAddress, remotePort, localAddress, localPort } = this.connection;
    this.cachedAddresses = { remoteAddress, remotePort, localAddress, localPort };
    this.connection.readInLargeChunks?.();
    this.first.writer.isHeld = false;
    this.settle();
    this.flush();
  }

  /** Adds a real connection as a subflow. Returns null, and closes the connection, if the link cannot use that index. */
  join(index: number, connection: Connection): Subflow | null {
    if (this.isClosed || index >= SUBFLOW_COUNT || this.subflows.some((each) => each.index === index)) {
      connection.destroy();
      return null;
    }
    const subflow = new Subflow(index, connection, this, this.knobs);
    connection.readInLargeChunks?.();
    this.subflows = [...this.subflows, subflow].sort((a, b) => a.index - b.index);
    return subflow;
  }

  /** @param address the address of the client for which the connection is opened */
  open(address: string, handler: ConnectionHandler): VirtualConnection {
    const connection = this.add(++this.lastNumber);
    connection.handler = handler;
    this.first.writer.open(connection.number, address.slice(0, MAX_ADDRESS_BYTES));
    this.scheduleFlush();
    this.unestablished.push(connection);
    this.scheduleSettling();
    return connection;
  }

  probe(subflow = this.first): void {
    subflow.writer.probe();
    this.scheduleFlush();
  }

  flush(): void {
    const { subflows } = this;
    this.isFlushScheduled = false;
    this.batch = (this.batch + 1) & MAX_CONNECTION_NUMBER;
    for (let i = 0; i < subflows.length; i++) subflows[i].writer.flush();
  }

  /** Closes the link and all its connections. @param error is passed to the connections' owners */
  close(error: Error, problem: string | null = null): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.ending?.cancel();
    for (const { reader, connection } of this.subflows) {
      reader.stop();
      connection.destroy();
    }
    this.owner.onLinkClosed(problem);
    for (const connection of [...this.connections.values()]) connection.onPeerGone(error);
  }

  // The events of the real connections.

  onConnect(): void {}

  onData(chunk: Buffer, subflow = this.first): void {
    this.readIndex = subflow.index;
    subflow.reader.read(chunk);
    if (subflow !== this.first && !this.opensConnections) this.acknowledge(subflow);
    this.rotate();
    if (this.first.writer.length > MAX_UNSENT_BYTES) this.onInvalidFrame('the peer does not read');
  }

  onDrain(): void {
    this.rotate();
    this.flush();
  }

  onEnd(): void {
    this.onClose(null);
  }

  /** The peer has not closed any individual virtual connection on purpose, so they all get a reset. */
  onClose(error: Error | null): void {
    this.close(error ?? Object.assign(new Error('it has closed the connection'), { code: 'ECONNRESET' }));
  }

  /** Data may be lost with a subflow, so the whole link ends. */
  onSubflowEnded(subflow: Subflow, error: Error | null): void {
    if (this.isClosed) return;
    subflow.hasEnded = true;
    if (this.subflows.every(({ hasEnded }) => hasEnded)) this.onClose(error);
    else this.ending ??= this.platform.timers.after(CLOSE_GRACE_MS, () => this.onClose(error));
  }

  // The handlers for the peer's frames. Frames for a connection that this side has already closed were in flight, and are dropped.

  onOpenFrame(number: number, address: string): void {
    const { onOpened } = this.owner;
    if (onOpened === null || number <= this.lastNumber)
      return this.onInvalidFrame(`connection ${number} cannot be opened`);
    this.lastNumber = number;
    onOpened(this.add(number, ADDRESS.test(address) ? address : undefined));
  }

  onDataFrame(number: number, bytes: Buffer, start: number, end: number): void {
    const problem = this.find(number)?.onDataFrame(this.readIndex, bytes, start, end) ?? null;
    if (problem !== null) this.onInvalidFrame(`connection ${number} ${problem}`);
  }

  onPositionFrame(number: number, position: number): void {
    if (this.find(number)?.onPositionFrame(this.readIndex, position) === false)
      this.onInvalidFrame(`connection ${number} has sent too many positions`);
  }

  onCreditFrame(number: number, bytes: number): void {
    if (this.find(number)?.onCreditFrame(bytes) === false)
      this.onInvalidFrame(`connection ${number} has got too much credit`);
  }

  onCloseFrame(number: number): void {
    this.find(number)?.onCloseFrame(this.readIndex);
  }

  onClientEndFrame(number: number): void {
    if (this.opensConnections) this.onInvalidFrame(`connection ${number} has no client`);
    else this.find(number)?.handler.onEndAnnounced?.();
  }

  onProbeFrame(): void {
    if (this.opensConnections && this.readIndex === 0) this.probe();
  }

  onInvalidFrame(problem: string): void {
    this.close(new Error(`the shared link is broken: ${problem}`), problem);
  }

  // The following methods are for the virtual connections.

  scheduleFlush(): void {
    if (this.isFlushScheduled) return;
    this.isFlushScheduled = true;
    this.owner.onOutput();
  }

  awaitTurn(connection: VirtualConnection): void {
    connection.nextSubflow.rotation.add(connection);
  }

  /** The subflow with this index, or the nearest below it. */
  subflowUpTo(index: number): Subflow {
    const { subflows } = this;
    let at = subflows.length - 1;
    while (subflows[at].index > index) at--;
    return subflows[at];
  }

  /** Calls {@link VirtualConnection.settle} at the end of the turn. */
  defer(connection: VirtualConnection): void {
    this.deferred.push(connection);
    this.scheduleSettling();
  }

  /** Returns false if the link's windows may not grow by this many bytes. */
  reserveWindow(bytes: number): boolean {
    if (bytes > this.spareWindowBytes) return false;
    this.spareWindowBytes -= bytes;
    return true;
  }

  remove(connection: VirtualConnection, reservedBytes: number): void {
    this.connections.delete(connection.number);
    for (const { rotation } of this.subflows) rotation.delete(connection);
    this.spareWindowBytes += reservedBytes;
  }

  /** A range of the input as a buffer that is valid until the next frame. */
  viewOfInput(bytes: Buffer, start: number, end: number): Buffer {
    const length = end - start;
    if (length >= COPIED_INPUT_BYTES) return bytes.subarray(start, end);
    copyBytes(bytes, start, this.input, 0, length);
    return (this.inputViews[length] ??= withView(this.input.subarray(0, length)));
  }

  private add(number: number, shownAddress?: string): VirtualConnection {
    const connection = new VirtualConnection(this, number, shownAddress);
    this.connections.set(number, connection);
    return connection;
  }

  private find(number: number): VirtualConnection | undefined {
    if (number > this.lastNumber) this.onInvalidFrame(`connection ${number} was never opened`);
    return this.connections.get(number);
  }

  /** Sends one frame for each waiting connection in turn, until the subflow is congested. */
  private rotate(): void {
    const { subflows } = this;
    for (let i = 0; i < subflows.length; i++) {
      const { rotation } = subflows[i];
      if (rotation.size === 0) continue;
      for (const connection of rotation) {
        rotation.delete(connection);
        if (connection.sendNextFrame()) continue;
        this.awaitTurn(connection);
        if (rotation.has(connection)) break;
      }
    }
  }

  /** Acknowledges any input, not only probes, because a probe may be queued behind many bytes. */
  private acknowledge(subflow: Subflow): void {
    const nowMs = this.platform.clock.monotonicMs();
    if (nowMs - subflow.acknowledgedAtMs < ACK_INTERVAL_MS) return;
    subflow.acknowledgedAtMs = nowMs;
    this.probe(subflow);
  }

  private scheduleSettling(): void {
    if (this.isSettlingScheduled) return;
    this.isSettlingScheduled = true;
    this.platform.timers.endOfTurn(() => {
      this.isSettlingScheduled = false;
      this.settle();
    });
  }

  private settle(): void {
    if (!this.first.writer.isHeld) for (const each of this.unestablished.splice(0)) each.onEstablished();
    for (const connection of this.deferred.splice(0)) connection.settle();
  }
}
