/** One connection of a client to a server. It passes bytes and cuts them into replies, and decides nothing. */
import type { Connection, ConnectionHandler } from '../../base/platform/platform.js';
import type { ProxyContext } from '../context.js';
import { exceedsLimits } from '../resources.js';
import { ByteQueue } from '../framing/byte-queue.js';
import { Output, type ReplyOutput } from '../framing/output.js';
import { ReplyScanner, ReplyType } from '../framing/reply-scanner.js';
import { INCOMPLETE, INVALID } from '../framing/scanner.js';
import { KEEP_ALIVE_SECONDS } from '../servers/link-handshake.js';
import type { MultiplexedLink } from '../servers/multiplexed-link.js';
import type { ServerIncarnation, MonitoredServer } from '../servers/monitored-server.js';
import type { ClientContext } from '../state/client-context.js';
import { LinkWriter } from './link-writer.js';
import type { EndCause } from './link-diagnosis.js';

/**
 * The limit for reading a dropped link to its end: more than the window of a virtual connection, or the buffers of two sockets, can hold.
 */
const MAX_REMAINDER_BYTES = 16 * 1024 * 1024;

export interface ReplyReader {
  onReply(bytes: Buffer, start: number, end: number): void;
  /** Whether the next reply may be taken in pieces. */
  readonly mayStream: boolean;
  /** A reply is too large to wait for its end. */
  onStartOfReply(start: Buffer): void;
  onMoreOfReply(bytes: Buffer, start: number, end: number): void;
  onEndOfReply(): void;
  /** Called before the bytes passed to earlier calls are overwritten. */
  flush(): void;
}

export interface LinkOwner {
  onConnected(): void;
  /** Called at the end of each event of the connection. */
  onProgress(): void;
  /** The link has ended, and the owner must close it. */
  onEnded(cause: EndCause, reason: string): void;
}

export class ServerLink<Reader extends ReplyReader = ReplyReader> implements ConnectionHandler {
  readonly incarnation: ServerIncarnation;
  readonly writer: LinkWriter;
  readonly createdAtMs: number;
  isClosed = false;
  /** The server's id of this connection; null until the server has reported it. */
  clientId: number | null = null;
  /** Whether the server sends notices about the commands that may stall it. */
  hasNotices = false;
  /** Whether the server was asked to send message positions. */
  isListener = false;
  /** Whether the start of a reply has gone to the reader, and its end has not. */
  isStreaming = false;
  isPaused = false;
  /** Set by each piece of input. */
  hasHeard = false;
  /** Counts received bytes until the owner resets it. */
  receivedBytes = 0;
  readonly reader: Reader;
  /** The shared link that carries the connection; null for a socket. */
  readonly carrier: MultiplexedLink | null;

  private readonly context: ProxyContext;
  private readonly connection: Connection;
  private readonly scanner = new ReplyScanner();
  /** The start of an incomplete reply. It is held back, so that a broken link leaves no partial reply at the client. */
  private readonly partial: ByteQueue;
  private scannedBytes = 0;
  private hasAnnouncedEnd = false;
  /** How much more input is read without pausing; null until {@link readRemainder}. */
  private remainderBytes: number | null = null;
  /** In tunnel mode: receives all input uninspected, except the notices for a subscriber. */
  private tunnel: ReplyOutput | null = null;

  constructor(
    { context, name, queue }: ClientContext,
    readonly server: MonitoredServer,
    private readonly owner: LinkOwner,
    readerFor: (link: ServerLink) => Reader,
  ) {
    const { platform, memory } = context;
    this.context = context;
    this.incarnation = server.incarnation;
    this.createdAtMs = platform.clock.monotonicMs();
    this.partial = new ByteQueue(memory);
    const { connection, carrier } = context.links.connect(server, name, this);
    this.connection = connection;
    this.carrier = carrier;
    this.writer = new LinkWriter(queue, new Output(this.connection, memory));
    this.reader = readerFor(this);
  }

  /** Bytes that the server has not accepted yet. */
  get bufferedBytes(): number {
    return this.connection.bufferedBytes;
  }

  tunnelTo(output: ReplyOutput): void {
    this.tunnel = output;
  }

  setPaused(shouldPause: boolean): void {
    const isPaused = shouldPause && !this.mayReadRemainder;
    if (isPaused === this.isPaused) return;
    this.isPaused = isPaused;
    if (isPaused) this.connection.pause();
    else this.connection.resume();
  }

  /** Reads to the end of a dropped connection. A paused link would never see the close, because it follows the unread input. */
  readRemainder(): void {
    this.remainderBytes ??= MAX_REMAINDER_BYTES;
    this.owner.onProgress();
  }

  /** Notifies the server that the client has closed its side, so that under overload later commands do not overtake its writes. */
  announceEnd(): void {
    if (this.hasAnnouncedEnd) return;
    this.hasAnnouncedEnd = true;
    this.connection.announceEnd?.();
  }

  trim(): void {
    this.partial.trim();
    this.writer.trim();
  }

  /** Ends a link that the proxy cannot use any more. */
  giveUp(reason: string): void {
    if (!this.isClosed) this.owner.onEnded('given up', reason);
  }

  /** There are no further events. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.connection.destroy();
    this.writer.free();
    this.partial.free();
  }

  onConnect(): void {
    this.connection.setKeepAlive(KEEP_ALIVE_SECONDS);
    this.hasHeard = true;
    this.owner.onConnected();
    this.owner.onProgress();
  }

  onData(chunk: Buffer): void {
    const { partial } = this;
    if (this.isClosed) return;
    this.hasHeard = true;
    this.receivedBytes += chunk.length;
    if (this.remainderBytes !== null) this.remainderBytes -= chunk.length;
    if (this.tunnel !== null && !this.isListener) {
      this.tunnel.add(chunk);
    } else if (partial.end === 0) {
      const rest = this.cut(chunk, 0, 0, chunk.length);
      if (rest < chunk.length) partial.append(chunk, rest, chunk.length);
    } else {
      partial.append(chunk, 0, chunk.length);
      const { start } = partial;
      const rest = this.cut(partial.buffer, start, start + this.scannedBytes, partial.end);
      this.reader.flush();
      if (!this.isClosed) partial.drop(rest - start);
    }
    if (partial.end > 0 && !this.isTooLarge(partial.length)) partial.expect(this.scanner.missingBytes);
    this.owner.onProgress();
  }

  onDrain(): void {
    this.owner.onProgress();
  }

  onEnd(): void {
    this.onClose(null);
  }

  onClose(error: Error | null): void {
    if (this.isClosed) return;
    this.owner.onEnded(causeOf(error), error?.message ?? 'it has closed the connection');
    this.owner.onProgress();
  }

  private get mayReadRemainder(): boolean {
    const { memory, settings } = this.context;
    return (
      this.remainderBytes !== null && this.remainderBytes > 0 && memory.usedBytes <= settings.maxTotalBytes
    );
  }

  /** Passes on the replies in `bytes[first, end)`, of which those before `from` are scanned. Returns the start of the rest. */
  private cut(bytes: Buffer, first: number, from: number, end: number): number {
    const { scanner, reader } = this;
    let start = first;
    for (let at = from; at < end; at = start) {
      const next = scanner.scan(bytes, at, end);
      if (next === INCOMPLETE) return this.keepOrStream(bytes, start);
      if (next === INVALID) this.giveUp(scanner.problem);
      else if (this.isStreaming) this.endStream(bytes, start, next);
      else if (this.tunnel === null) reader.onReply(bytes, start, next);
      else if ((bytes[start] as ReplyType) !== ReplyType.Notice) this.tunnel.add(bytes, start, next);
      if (this.isClosed) return end;
      start = next;
    }
    this.scannedBytes = 0;
    return start;
  }

  private keepOrStream(bytes: Buffer, start: number): number {
    const { reader } = this;
    const { position } = this.scanner;
    if (this.isStreaming) {
      reader.onMoreOfReply(bytes, start, position);
    } else if (this.mustStream(position - start) && reader.mayStream && this.tunnel === null) {
      reader.onStartOfReply(bytes.subarray(start, position));
      if (this.isClosed) return bytes.length;
      this.isStreaming = true;
    } else {
      this.scannedBytes = position - start;
      return start;
    }
    this.scannedBytes = 0;
    return position;
  }

  /** Whether to stream a reply from its start, because it will exceed the client's limit and cannot be buffered completely. */
  private mustStream(receivedBytes: number): boolean {
    const { context } = this;
    return (
      receivedBytes > context.knobs.proxyGuaranteedBytes &&
      (exceedsLimits(context, receivedBytes) || this.isTooLarge(receivedBytes))
    );
  }

  private isTooLarge(receivedBytes: number): boolean {
    return receivedBytes + this.scanner.missingBytes > this.context.settings.maxClientBytes;
  }

  private endStream(bytes: Buffer, start: number, end: number): void {
    this.reader.onMoreOfReply(bytes, start, end);
    this.isStreaming = false;
    this.reader.onEndOfReply();
  }
}

function causeOf(error: NodeJS.ErrnoException | null): EndCause {
  if (error === null) return 'closed';
  return error.code === 'ECONNRESET' || error.code === 'EPIPE' ? 'reset' : 'given up';
}
