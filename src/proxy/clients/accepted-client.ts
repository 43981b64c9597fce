/** A client's connection to the proxy, with its commands and its output. A subclass routes the commands to a group or a cluster. */
import { formatAddress, type HostAndPort } from '../../client/address.js';
import type { StalledCommand } from '../../failover/detection/stalled-command-file.js';
import type { Connection, ConnectionHandler, Timer } from '../../base/platform/platform.js';
import { MIN_CLIENT_TIMEOUT_MS } from '../../base/resp/client-timeout-detection.js';
import { Kind } from '../commands/kinds.js';
import type { ProxyContext } from '../context.js';
import { exceedsLimits } from '../resources.js';
import { Output } from '../framing/output.js';
import { REPLY_MISMATCH } from '../proxy-replies.js';
import { InputThrottle, type InputOwner } from '../input-throttle.js';
import { CommandQueue } from '../state/command-queue.js';
import { LatencyTimer } from '../latencies.js';

/** As Redis's `tcp-keepalive`. */
const KEEP_ALIVE_SECONDS = 300;
/** A client that the proxy disconnects gets this long to read its last replies, plus an allowance for each byte. */
const LINGER_MS = 10_000;
const MIN_BYTES_PER_MS = 100;
/** The grace period at shutdown, because a client may send further commands before it has read its last replies and the close. */
const STOP_GRACE_MS = 500;
/** Commands whose effect, if any, ends with their connection. */
const SKIPPABLE: ReadonlySet<Kind> = new Set([
  Kind.Read,
  Kind.Scan,
  Kind.ReadOnlyEval,
  Kind.Login,
  Kind.Select,
  Kind.Setting,
  Kind.ClientId,
  Kind.Quit,
  Kind.Empty,
]);
const MAX_PORT = 65_535;
/** Limits the memory for the error replies to a pipeline, which may have millions of commands. */
const MAX_MISMATCH_ERRORS = 100_000;

export abstract class AcceptedClient implements ConnectionHandler, InputOwner {
  readonly name: string;
  isClosed = false;
  /** The client has closed its sending side. */
  hasEnded = false;
  /** The client had waited so long before closing that it has probably timed out. */
  hasTimedOut = false;
  protected readonly queue: CommandQueue;
  protected readonly output: Output;
  protected readonly latencyTimer: LatencyTimer;
  protected isStopping = false;
  /** The proxy is stopping and has dropped input, so it must drop all further input. */
  protected dropsInput = false;
  protected isPaused = false;
  /** The bytes of replies that the client has not read, as counted in the proxy's memory. */
  protected unreadBytes = 0;
  private readonly input: InputThrottle;
  private linger: Timer | null = null;

  constructor(
    readonly context: ProxyContext,
    protected readonly connection: Connection,
    private readonly onGone: (client: AcceptedClient) => void,
  ) {
    // Servers accept only client names in the form of an address, which clients of a Unix socket lack.
    this.name = connection.isLocalSocket
      ? `[unix]:${1 + (context.counters.connections % MAX_PORT)}`
      : formatAddress({ host: connection.remoteAddress, port: connection.remotePort });
    this.queue = new CommandQueue(context.memory, context.knobs.proxyLastQueuePosition);
    this.output = new Output(connection, context.memory);
    this.latencyTimer = new LatencyTimer(context.platform.clock, context.latencies, this.queue);
    this.input = new InputThrottle(context.clientInputs, connection, this);
    connection.handler = this;
    connection.setKeepAlive(KEEP_ALIVE_SECONDS);
  }

  get isSlow(): boolean {
    return this.connection.bufferedBytes > 0;
  }

  abstract onInput(chunk: Buffer): void;

  abstract onRouteChange(): void;

  /** Called at the end of every event: sends what can be sent, and applies back-pressure. */
  abstract advance(): void;

  /** Called each second: frees the memory that a burst has left, and checks the links. */
  abstract tick(): void;

  abstract onStall(server: HostAndPort, stall: StalledCommand): void;

  /** Closes the links, and frees the memory of the subclass. */
  protected abstract releaseRoute(): void;

  onConnect(): void {}

  onData(chunk: Buffer): void {
    this.input.push(chunk);
  }

  onDrain(): void {
    this.advance();
  }

  onEnd(): void {
    this.input.flush();
    this.hasEnded = true;
    this.hasTimedOut = this.latencyTimer.newestLatencyMs >= MIN_CLIENT_TIMEOUT_MS;
    this.advance();
  }

  onClose(): void {
    this.input.flush();
    this.release();
    this.linger?.cancel();
    this.countUnread(0);
    this.onGone(this);
  }

  /** Closes the connection when the commands that have arrived have their replies. An open transaction may be completed. */
  stop(): void {
    this.input.flush();
    this.isStopping = true;
    this.advance();
  }

  /** Detaches the connection and the waiting commands of a client that has not reached a server. Returns null if it had to be closed. */
  detach(): { readonly connection: Connection; readonly input: Buffer } | null {
    const { queue, connection } = this;
    this.input.flush();
    if (this.isClosed || this.hasEnded || queue.hasSettled || queue.sent > queue.head) {
      this.close();
      return null;
    }
    const input = queue.copyUnsent();
    this.context.counters.commands -= queue.tail - queue.head;
    this.setPaused(false);
    this.onClose();
    return { connection, input };
  }

  /** @param lastReply sent after all other replies */
  close(lastReply?: Buffer): void {
    if (this.isClosed) return;
    if (lastReply !== undefined) this.output.add(lastReply);
    this.output.flush();
    this.release();
    const { bufferedBytes } = this.connection;
    this.countUnread(bufferedBytes);
    // Without this timeout a client that never reads would count against `maxClients` forever.
    if (bufferedBytes > 0 && !this.hasEnded && !this.isStopping) {
      const delayMs = LINGER_MS + Math.ceil(bufferedBytes / MIN_BYTES_PER_MS);
      this.linger = this.context.platform.timers.after(delayMs, () => this.destroy());
    }
    this.connection.end(this.isStopping ? STOP_GRACE_MS : 0);
  }

  /** Fails every pending command and disconnects. Each gets the error, because client libraries resend unanswered commands. */
  onMismatch(detail: string): void {
    const { context, queue } = this;
    if (this.isClosed) return;
    context.counters.replyMismatches++;
    context.log.warning(
      `Reply mismatch: disconnecting the client ${this.name} with UNCONFIRMED. Please report this as a bug. ${detail}`,
    );
    const end = Math.min(queue.tail, queue.head + MAX_MISMATCH_ERRORS);
    for (let number = queue.head; number < end; number++)
      if (queue.kindOf(number) !== Kind.Empty) this.output.add(REPLY_MISMATCH);
    this.close(queue.hasPartial ? REPLY_MISMATCH : undefined);
  }

  /** Drops the replies that the client has not read. */
  destroy(): void {
    this.release();
    this.connection.destroy();
  }

  /** Whether the client has timed out, and none of its commands has an effect. An overloaded server skips them if the client is closed. */
  protected get hasAbandonedReads(): boolean {
    const { queue } = this;
    if (!this.hasTimedOut) return false;
    for (let number = queue.head; number < queue.tail; number++)
      if (!SKIPPABLE.has(queue.kindOf(number))) return false;
    return true;
  }

  protected processCommands(chunk: Buffer): void {
    const { queue } = this;
    const { tail } = queue;
    queue.append(chunk);
    if (queue.hasPartial && !exceedsLimits(this.context, queue.neededBytes)) queue.reserveArgument();
    if (queue.tail === tail) return;
    this.context.counters.commands += queue.tail - tail;
    this.latencyTimer.onCommandsArrived();
  }

  protected setPaused(isPaused: boolean): void {
    if (isPaused === this.isPaused) return;
    this.isPaused = isPaused;
    this.input.setPaused(isPaused);
  }

  protected countUnread(bytes: number): void {
    this.context.memory.usedBytes += bytes - this.unreadBytes;
    this.unreadBytes = bytes;
  }

  private release(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.releaseRoute();
    this.queue.free();
    this.output.free();
    this.countUnread(0);
  }
}
