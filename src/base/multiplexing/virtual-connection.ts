/**
 * One of the connections on a shared link. Its owner uses it like a socket.
 *
 * Each direction has a window, as in TCP: the sender may send as many bytes as it has credit, and the receiver returns credit for the bytes
 * that its owner has consumed. So the link itself is always read, and a paused connection blocks no other.
 */
import { IGNORING_HANDLER } from '../platform/ignoring-handler.js';
import type { Connection } from '../platform/platform.js';
import { ReorderBuffer } from './reorder-buffer.js';
import { MAX_WINDOW_BYTES, POSITION_MASK } from './frames.js';
import { ReceiveBuffer } from './receive-buffer.js';
import type { SharedLink } from './shared-link.js';
import { subflowIndexFor, type Subflow } from './subflow.js';

/**
 * A window grows only if half of it has arrived within this time, because its bytes queue in the kernel ahead of the frames of other
 * connections.
 */
const WINDOW_GROWTH_MS = 50;

const enum Phase {
  Open,
  /** The owner has called `end`, and output is still waiting. */
  Ending,
  /** The peer or the link is gone. The owner is notified after it has consumed the remaining input. */
  Orphaned,
  /** The owner gets `onClose` at the end of the turn. */
  Closing,
  Closed,
}

export class VirtualConnection implements Connection {
  handler = IGNORING_HANDLER;
  /** Output that waits for credit, or for its turn on a congested link. */
  bufferedBytes = 0;
  private phase = Phase.Open;
  private error: Error | null = null;

  private creditBytes: number;
  /** The waiting output begins at `queue[queueIndex][queueOffset]`. */
  private queue: Buffer[] = [];
  private queueIndex = 0;
  private queueOffset = 0;
  /** The subflow that carried the last data, and the stream position after that data. */
  private subflow: Subflow;
  private sentPosition = 0;
  /** The size of the current output, if it is long. A large reply is written in pieces, so the pieces of one batch count together. */
  private burstBytes = 0;
  private burstBatch = 0;
  /** Whether the peer has seen the `Open` frame. Until then, data on another subflow could overtake that frame. */
  private isKnownToPeer: boolean;

  private windowBytes: number;
  /** The credit that the peer has, and the input that the owner has consumed since the last credit. */
  private allowedBytes: number;
  private consumedBytes = 0;
  private firstConsumedAtMs = 0;
  private isPaused = false;
  private inbox: ReceiveBuffer | null = null;
  /** The subflow that brings the next input, and the position of that input. */
  private inputIndex = 0;
  private inputPosition = 0;
  private reorderBuffer: ReorderBuffer | null = null;

  constructor(
    readonly link: SharedLink,
    readonly number: number,
    readonly shownAddress?: string,
  ) {
    this.creditBytes = this.windowBytes = this.allowedBytes = link.knobs.linkFirstWindowBytes;
    this.subflow = link.first;
    this.isKnownToPeer = !link.opensConnections;
  }

  // Permissions depend on the addresses, so they are always those of the real connection.

  get remoteAddress(): string {
    return this.link.ends.remoteAddress;
  }

  get remotePort(): number {
    return this.link.ends.remotePort;
  }

  get localAddress(): string {
    return this.link.ends.localAddress;
  }

  get localPort(): number {
    return this.link.ends.localPort;
  }

  get isLocalSocket(): boolean {
    return this.link.connection.isLocalSocket;
  }

  get isTls(): boolean {
    return this.link.connection.isTls;
  }

  get descriptor(): number {
    return this.link.connection.descriptor;
  }

  write(bytes: Buffer): void {
    this.enqueue(bytes, this.tryWrite(bytes, bytes.length));
  }

  /** All buffers use one subflow. A header on another subflow would arrive after its value, which the peer would have to buffer. */
  writev(buffers: readonly Buffer[]): void {
    if (this.phase !== Phase.Open) return;
    this.measure(buffers.reduce((sum, { length }) => sum + length, 0));
    for (const bytes of buffers) this.enqueue(bytes, this.sendFrames(bytes, 0, bytes.length));
  }

  tryWrite(bytes: Buffer, length: number, start = 0): number {
    if (this.phase !== Phase.Open) return length;
    if (length > this.link.knobs.linkShortDataBytes || this.burstBytes > 0) this.measure(length);
    return this.sendFrames(bytes, start, length);
  }

  sendNow(): void {
    this.link.flush();
  }

  get announcesEnd(): boolean {
    return true;
  }

  announceEnd(): void {
    if (this.phase !== Phase.Open) return;
    this.link.first.writer.clientEnd(this.number);
    this.link.scheduleFlush();
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    if (this.inbox !== null || this.phase === Phase.Orphaned) this.link.defer(this);
  }

  setNoDelay(): void {}

  setKeepAlive(): void {}

  end(): void {
    if (this.bufferedBytes === 0) return this.destroy();
    this.phase = Phase.Ending;
    this.dropInput();
  }

  destroy(): void {
    if (this.phase >= Phase.Closing) return;
    if (this.phase !== Phase.Orphaned) {
      this.subflow.writer.close(this.number);
      this.link.scheduleFlush();
      this.leaveLink();
    }
    this.phase = Phase.Closing;
    this.dropInput();
    this.link.defer(this);
  }

  reset(): void {
    this.destroy();
  }

  // The following methods are for the link.

  /** The link is ready for an outgoing connection. */
  onEstablished(): void {
    if (this.phase === Phase.Open) this.handler.onConnect();
  }

  get nextSubflow(): Subflow {
    const { link, burstBytes } = this;
    return burstBytes === 0 || !this.isKnownToPeer
      ? link.first
      : link.subflowUpTo(subflowIndexFor(burstBytes, link.knobs));
  }

  /** Returns the peer's protocol violation, or null. */
  onDataFrame(subflowIndex: number, bytes: Buffer, start: number, end: number): string | null {
    this.allowedBytes -= end - start;
    this.isKnownToPeer = true;
    if (this.allowedBytes < 0) return 'has sent more than its credit';
    const run = this.reorderBuffer?.lastOf(subflowIndex);
    if (run !== undefined) {
      run.bytes.append(bytes, start, end);
      return null;
    }
    if (subflowIndex !== this.inputIndex) return 'has sent data without their position';
    this.receive(bytes, start, end);
    if (this.reorderBuffer !== null) this.deliverReordered();
    return null;
  }

  /** Returns false if too much input is out of order. */
  onPositionFrame(subflowIndex: number, position: number): boolean {
    if (!(this.reorderBuffer ??= new ReorderBuffer(this.link.memory)).begin(subflowIndex, position))
      return false;
    this.deliverReordered();
    return true;
  }

  onCloseFrame(subflowIndex: number): void {
    const run = this.reorderBuffer?.lastOf(subflowIndex);
    if (run === undefined) this.onPeerGone(null);
    else run.endsWithClose = true;
  }

  /** Returns false for more credit than any window has. */
  onCreditFrame(bytes: number): boolean {
    this.creditBytes += bytes;
    this.isKnownToPeer = true;
    if (this.bufferedBytes > 0) this.link.awaitTurn(this);
    return this.creditBytes <= MAX_WINDOW_BYTES;
  }

  /** @param error null if the peer has closed this connection */
  onPeerGone(error: Error | null): void {
    if (this.phase >= Phase.Orphaned) return;
    const isEnding = this.phase === Phase.Ending;
    this.phase = isEnding ? Phase.Closing : Phase.Orphaned;
    this.error = error;
    this.leaveLink();
    this.settle();
  }

  /** Sends one frame of the waiting output. Returns false if the link has no room for it. */
  sendNextFrame(): boolean {
    if (this.bufferedBytes === 0) return true;
    const bytes = this.queue[this.queueIndex];
    const sent = this.sendFrame(bytes, this.queueOffset, bytes.length);
    if (sent === 0) return this.creditBytes === 0;
    this.link.scheduleFlush();
    this.bufferedBytes -= sent;
    this.queueOffset += sent;
    if (this.queueOffset === bytes.length) this.shiftQueue();
    if (this.bufferedBytes > 0) this.link.awaitTurn(this);
    else if (this.phase === Phase.Ending) this.destroy();
    else this.handler.onDrain();
    return true;
  }

  /** Delivers the events that must not happen inside the owner's own calls. */
  settle(): void {
    while (this.inbox !== null && !this.isPaused) {
      const bytes = this.inbox.take();
      if (this.inbox.isEmpty) this.inbox = null;
      if (bytes !== null) this.deliver(bytes);
    }
    if (this.phase === Phase.Orphaned && this.inbox === null) {
      this.phase = Phase.Closing;
      if (this.error === null) this.handler.onEnd();
    }
    if (this.phase !== Phase.Closing) return;
    this.phase = Phase.Closed;
    this.handler.onClose(this.error);
  }

  private measure(length: number): void {
    const { batch } = this.link;
    if (this.bufferedBytes === 0 && batch !== this.burstBatch) this.burstBytes = 0;
    if (length <= this.link.knobs.linkShortDataBytes && this.burstBytes === 0) return;
    this.burstBytes = Math.min(this.burstBytes + length, MAX_WINDOW_BYTES);
    this.burstBatch = batch;
    this.link.writtenLongBytes += length;
  }

  /** Handles the next input in stream order. */
  private receive(bytes: Buffer, start: number, end: number): void {
    this.inputPosition = (this.inputPosition + end - start) & POSITION_MASK;
    if (this.phase !== Phase.Open) return;
    if (this.isPaused || this.inbox !== null)
      (this.inbox ??= new ReceiveBuffer(this.link.memory)).append(bytes, start, end);
    else this.deliver(this.link.viewOfInput(bytes, start, end));
  }

  private deliverReordered(): void {
    for (let run; (run = this.reorderBuffer?.take(this.inputPosition)) !== undefined;) {
      this.inputIndex = run.subflowIndex;
      for (let bytes; (bytes = run.bytes.take()) !== null;) this.receive(bytes, 0, bytes.length);
      if (run.endsWithClose) this.onPeerGone(null);
    }
    if (this.reorderBuffer?.isEmpty === true) this.reorderBuffer = null;
  }

  private deliver(chunk: Buffer): void {
    if (this.consumedBytes === 0) this.firstConsumedAtMs = this.link.platform.clock.monotonicMs();
    this.consumedBytes += chunk.length;
    this.handler.onData(chunk);
    if (this.phase !== Phase.Open || 2 * this.consumedBytes < this.windowBytes) return;
    this.returnCredit();
    this.link.scheduleFlush();
  }

  /** A window grows when half of it is used up between two credits, because the sender would have to wait soon. */
  private returnCredit(): void {
    const { windowBytes, consumedBytes } = this;
    const mayGrow =
      2 * consumedBytes >= windowBytes &&
      windowBytes < MAX_WINDOW_BYTES &&
      !this.isPaused &&
      this.link.platform.clock.monotonicMs() - this.firstConsumedAtMs < WINDOW_GROWTH_MS;
    const grownBytes = mayGrow && this.link.reserveWindow(windowBytes) ? windowBytes : 0;
    this.windowBytes += grownBytes;
    this.allowedBytes += consumedBytes + grownBytes;
    this.consumedBytes = 0;
    this.link.first.writer.credit(this.number, consumedBytes + grownBytes);
  }

  private enqueue(bytes: Buffer, sentBytes: number): void {
    if (sentBytes === bytes.length) return;
    if (this.bufferedBytes === 0) this.queueOffset = sentBytes;
    this.queue.push(bytes);
    this.bufferedBytes += bytes.length - sentBytes;
    if (this.creditBytes > 0) this.link.awaitTurn(this);
  }

  /** Returns the number of bytes sent. */
  private sendFrames(bytes: Buffer, start: number, length: number): number {
    if (this.bufferedBytes > 0) return 0;
    let at = 0;
    for (let sent; at < length && (sent = this.sendFrame(bytes, start + at, start + length)) > 0;) at += sent;
    if (at > 0) this.link.scheduleFlush();
    return at;
  }

  /** Returns the number of bytes sent. */
  private sendFrame(bytes: Buffer, start: number, end: number): number {
    const subflow = this.nextSubflow;
    const { writer } = subflow;
    const length = Math.min(end - start, this.creditBytes, this.link.knobs.linkFrameBytes);
    if (length === 0 || !writer.makeRoom(length)) return 0;
    // Credit that is sent along with data costs no extra write.
    if (8 * this.consumedBytes >= this.windowBytes) this.returnCredit();
    this.creditBytes -= length;
    if (subflow !== this.subflow) writer.position(this.number, this.sentPosition);
    this.subflow = subflow;
    this.sentPosition = (this.sentPosition + length) & POSITION_MASK;
    writer.data(this.number, bytes, start, start + length);
    return length;
  }

  /** Drops the sent buffers in batches, because a large reply can have many thousands. */
  private shiftQueue(): void {
    this.queueOffset = 0;
    if (2 * ++this.queueIndex < this.queue.length) return;
    this.queue = this.queue.slice(this.queueIndex);
    this.queueIndex = 0;
  }

  private leaveLink(): void {
    this.queue = [];
    this.bufferedBytes = this.queueIndex = 0;
    this.reorderBuffer?.clear();
    this.reorderBuffer = null;
    this.link.remove(this, this.windowBytes - this.link.knobs.linkFirstWindowBytes);
  }

  private dropInput(): void {
    this.inbox?.clear();
    this.inbox = null;
  }
}
