/** One client's connection to a server. It cuts the server's bytes into replies, and gives them to the client's {@link ReplyRouter}. */
import type { Connection, ConnectionHandler } from '../../platform/platform.js';
import { encodeCommand } from '../../resp/command-writer.js';
import { exceedsLimits } from '../context.js';
import { ByteQueue } from '../framing/byte-queue.js';
import { Output } from '../framing/output.js';
import { ReplyScanner } from '../framing/reply-scanner.js';
import { INCOMPLETE, INVALID } from '../framing/scanner.js';
import type { Term, WatchedServer } from '../servers/watched-server.js';
import type { ProxyClient } from './proxy-client.js';

/** As Redis's `tcp-keepalive`. */
export const KEEP_ALIVE_SECONDS = 300;

/** A command of the proxy itself. The client does not see its reply. */
export interface OwnRequest {
  /** It was sent before the client's command with this number. */
  readonly before: number;
  /** The reply is only valid during the call. */
  readonly onReply: (reply: Buffer) => void;
}

export class ServerLink implements ConnectionHandler {
  readonly term: Term;
  readonly output: Output;
  /** The state of the connection is made, so that the client's commands can be sent. */
  isReady = false;
  isClosed = false;
  hasReplied = false;
  /** The server's id of this connection, if it was needed. */
  clientId: number | null = null;
  /** Whether the start of a reply has gone to the client, and its end has not. */
  isStreaming = false;
  /** The oldest of the proxy's own requests that has no reply. */
  nextOwnRequest: OwnRequest | null = null;

  private readonly connection: Connection;
  /** The requests after {@link nextOwnRequest} are those from `ownIndex` on. */
  private ownRequests: OwnRequest[] = [];
  private ownIndex = 0;
  private readonly scanner = new ReplyScanner();
  /** The start of a reply. It waits for its end, so that a broken link leaves no half reply at the client. */
  private readonly partial: ByteQueue;
  private scannedBytes = 0;
  private isPaused = false;

  constructor(
    private readonly client: ProxyClient,
    readonly server: WatchedServer,
    private readonly onConnected: () => void,
  ) {
    const { platform, memory } = client.context;
    this.term = server.term;
    this.partial = new ByteQueue(memory);
    this.connection = platform.network.connect(server.address, { writesDirectly: true }, this);
    this.output = new Output(this.connection, memory);
  }

  /** Bytes that the server has not accepted yet. */
  get bufferedBytes(): number {
    return this.connection.bufferedBytes;
  }

  /** Adds a command of the proxy to the output, behind the client's commands that were sent. The caller flushes. */
  request(command: readonly string[] | Buffer, onReply: (reply: Buffer) => void): void {
    this.output.add(Buffer.isBuffer(command) ? command : encodeCommand(command));
    const request = { before: this.client.queue.sent, onReply };
    if (this.nextOwnRequest === null) this.nextOwnRequest = request;
    else this.ownRequests.push(request);
  }

  /** Gives a reply to {@link nextOwnRequest}. */
  answerOwnRequest(reply: Buffer): void {
    const request = this.nextOwnRequest;
    this.nextOwnRequest = this.ownRequests[this.ownIndex++] ?? null;
    if (this.ownIndex >= this.ownRequests.length) {
      this.ownRequests = [];
      this.ownIndex = 0;
    }
    request?.onReply(reply);
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.isPaused) return;
    this.isPaused = isPaused;
    if (isPaused) this.connection.pause();
    else this.connection.resume();
  }

  trim(): void {
    this.partial.trim();
    this.output.trim();
  }

  /** Closes the connection. There are no further events. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.isReady = false;
    this.connection.destroy();
    this.output.free();
    this.partial.free();
  }

  onConnect(): void {
    this.connection.setKeepAlive(KEEP_ALIVE_SECONDS);
    this.onConnected();
  }

  onData(chunk: Buffer): void {
    const { client, partial } = this;
    if (this.isClosed) return;
    if (client.isTunnel) {
      client.output.add(chunk);
    } else if (partial.end === 0) {
      const rest = this.cut(chunk, 0, 0, chunk.length);
      if (rest < chunk.length) partial.append(chunk, rest, chunk.length);
    } else {
      partial.append(chunk, 0, chunk.length);
      const { start } = partial;
      const rest = this.cut(partial.buffer, start, start + this.scannedBytes, partial.end);
      client.output.flush();
      if (!this.isClosed) partial.drop(rest - start);
    }
    client.advance();
  }

  onDrain(): void {
    this.client.advance();
  }

  onEnd(): void {
    this.onClose(null);
  }

  onClose(error: Error | null): void {
    if (this.isClosed) return;
    this.client.upstream.lose(error?.message ?? 'it has closed the connection');
    this.client.advance();
  }

  /** Passes on the replies in `bytes[first, end)`, of which those before `from` are scanned. Returns the start of the rest. */
  private cut(bytes: Buffer, first: number, from: number, end: number): number {
    const { scanner } = this;
    const { replies } = this.client;
    let start = first;
    for (let at = from; at < end; at = start) {
      const next = scanner.scan(bytes, at, end);
      if (next === INCOMPLETE) return this.keepOrStream(bytes, start);
      if (next === INVALID) this.client.upstream.lose(scanner.problem);
      else if (this.isStreaming) this.endStream(bytes, start, next);
      else replies.onReply(this, bytes, start, next);
      if (this.isClosed) return end;
      start = next;
    }
    this.scannedBytes = 0;
    return start;
  }

  private keepOrStream(bytes: Buffer, start: number): number {
    const { context, replies } = this.client;
    const { position } = this.scanner;
    if (this.isStreaming) {
      replies.onMoreOfReply(bytes, start, position);
    } else if (exceedsLimits(context, position - start) && !replies.expectsOwnReply(this)) {
      replies.onStartOfReply(this, bytes.subarray(start, position));
      if (this.isClosed) return bytes.length;
    } else {
      this.scannedBytes = position - start;
      return start;
    }
    this.scannedBytes = 0;
    return position;
  }

  private endStream(bytes: Buffer, start: number, end: number): void {
    const { replies } = this.client;
    replies.onMoreOfReply(bytes, start, end);
    this.isStreaming = false;
    replies.onEndOfReply();
  }
}
