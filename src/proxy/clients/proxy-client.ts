/**
 * One client of the proxy. It outlives its links to servers.
 *
 * Every event ends with {@link ProxyClient.advance}, which sends what can be sent and applies back-pressure: the proxy does not read
 * from a server while the client does not take the replies, and not from a client while the server does not take the commands.
 */
import { formatAddress } from '../../client/address.js';
import type { Connection, ConnectionHandler } from '../../platform/platform.js';
import { Kind, kindWithoutArguments } from '../commands/kinds.js';
import { exceedsLimits, type ProxyContext } from '../context.js';
import { Output } from '../framing/output.js';
import { errorReply, READ_ONLY_PORT } from '../own-replies.js';
import type { Route } from '../servers/route.js';
import { ProxySession } from '../sessions/proxy-session.js';
import { CommandQueue } from './command-queue.js';
import { ConnectionState } from './connection-state.js';
import { ReplyRouter } from './reply-router.js';
import { Sender } from './sender.js';
import { KEEP_ALIVE_SECONDS, type ServerLink } from './server-link.js';
import { forgetToldId } from './state-changes.js';
import { endTracking } from './tracking.js';
import { Upstream } from './upstream.js';

/** The memory for the entries of commands whose bytes are forgotten: about seven million commands. */
const MAX_ENTRY_BYTES = 64 * 1024 * 1024;

export class ProxyClient implements ConnectionHandler {
  readonly state = new ConnectionState();
  readonly queue: CommandQueue;
  readonly output: Output;
  readonly sender: Sender;
  readonly replies: ReplyRouter;
  readonly upstream: Upstream;
  readonly session = new ProxySession(this);
  /** The clients whose invalidations are redirected to this one. */
  readonly trackers = new Set<ProxyClient>();
  /** Bytes are passed on without a look, and the client ends with its link. */
  isTunnel = false;
  isClosed = false;

  readonly name: string;
  private hasHadLink = false;
  /** The client has sent all that it will send. */
  private hasEnded = false;
  private isStopping = false;
  /** The proxy is stopping and has dropped input, so it must drop all further input. */
  private dropsInput = false;
  private isPaused = false;
  /** The replies that the connection holds, as they are counted in the proxy's memory. */
  private unreadBytes = 0;

  constructor(
    readonly context: ProxyContext,
    readonly route: Route,
    private readonly connection: Connection,
    /** Whether the client is refused if the server needs no password. */
    readonly needsProtection: boolean,
    private readonly onGone: (client: ProxyClient) => void,
  ) {
    this.name = formatAddress({ host: connection.remoteAddress, port: connection.remotePort });
    this.queue = new CommandQueue(context.memory);
    this.output = new Output(connection, context.memory);
    this.sender = new Sender(this);
    this.replies = new ReplyRouter(this);
    this.upstream = new Upstream(this);
    connection.handler = this;
    connection.setKeepAlive(KEEP_ALIVE_SECONDS);
  }

  /** Whether something waits for a server. */
  get hasCommands(): boolean {
    return !this.queue.isEmpty || (this.isOverLimit && !this.queue.settled.has(this.queue.tail));
  }

  /** An idle client gets a new link only with its next command, so that a new master is not flooded with connections. */
  get needsLink(): boolean {
    const isListening = this.state.isListening || this.trackers.size > 0;
    return !this.hasHadLink || this.hasCommands || isListening || this.session.isOverdue;
  }

  /** Whether the client does not take its replies. */
  get isSlow(): boolean {
    return this.connection.bufferedBytes > 0;
  }

  get isOverLimit(): boolean {
    return exceedsLimits(this.context, this.queue.neededBytes);
  }

  onConnect(): void {}

  onData(chunk: Buffer): void {
    const { queue } = this;
    if (this.isTunnel) {
      this.upstream.link?.output.add(chunk);
    } else if (this.isStopping && (this.dropsInput || !(queue.hasPartial || this.sender.isInTransaction))) {
      this.dropsInput = true;
    } else if (queue.protocolError === null) {
      const { tail } = queue;
      queue.append(chunk);
      this.context.counters.commands += queue.tail - tail;
    }
    this.advance();
  }

  onDrain(): void {
    this.advance();
  }

  onEnd(): void {
    this.hasEnded = true;
    this.advance();
  }

  onClose(): void {
    this.release();
    this.onGone(this);
  }

  onRouteChange(): void {
    if (this.isClosed) return;
    this.upstream.onRouteChange();
    this.advance();
  }

  /** The server sends this client's invalidations to a connection that has ended. */
  onReceiverLost(): void {
    if (this.upstream.link?.isReady === false)
      this.upstream.lose('the receiver of the invalidations was disconnected');
    else this.upstream.leaveAtOnce();
    this.advance();
  }

  advance(): void {
    if (this.isClosed) return;
    const { queue, upstream } = this;
    if (this.isTunnel) upstream.link?.output.flush();
    else if (queue.sent < queue.tail || queue.settled.size > 0) this.sendCommands();
    if (upstream.usableLink === null) upstream.advance();
    else this.hasHadLink = true;
    if (this.isClosed) return;
    const isFull = !this.isTunnel && this.applyLimits();
    this.output.flush();
    if (this.hasEnded || this.isStopping || queue.protocolError !== null) this.closeIfDone();
    if (!this.isClosed) this.applyBackPressure(isFull);
  }

  /** Closes the connection when the commands that have arrived have their replies. An open transaction may be completed. */
  stop(): void {
    this.isStopping = true;
    this.advance();
  }

  /** @param lastReply sent after all others */
  close(lastReply?: Buffer): void {
    if (this.isClosed) return;
    if (lastReply !== undefined) this.output.add(lastReply);
    this.output.flush();
    this.release();
    this.connection.end();
  }

  /** Closes a connection that the proxy cannot continue. */
  abandon(reason: string): void {
    if (!this.isClosed && !this.isTunnel)
      this.context.log.notice(`Closing the client ${this.name}: ${reason}`);
    this.close();
  }

  /** Closes the connection at once, and drops the replies that the client has not taken. */
  destroy(): void {
    this.release();
    this.connection.destroy();
  }

  becomeTunnel(link: ServerLink): void {
    this.session.end(link);
    this.isTunnel = true;
    this.queue.sendRest(link.output);
    link.output.flush();
    this.queue.free();
  }

  /** Whether a command waits whose failure would make later commands run as another user or in another database. */
  waitsToChangeState(): boolean {
    const { queue } = this;
    for (let number = queue.head; number < queue.tail; number++) {
      const kind = queue.kindOf(number);
      if (kind === Kind.Login || kind === Kind.Select || kind === Kind.Reset || kind === Kind.Http)
        return true;
    }
    return false;
  }

  /** Frees the memory that a burst has left. */
  trim(): void {
    if (this.isClosed) return;
    this.queue.trim();
    this.output.trim();
    this.upstream.link?.trim();
    this.session.checkOverdue();
  }

  private sendCommands(): void {
    const { queue, upstream } = this;
    // A command may wait for one that the proxy answers itself.
    for (let head = -1; head !== queue.head && !this.isClosed && !this.isTunnel;) {
      head = queue.head;
      const link = upstream.usableLink;
      if (link !== null) this.sender.send(link);
      if (queue.settled.size > 0 && upstream.lost === null && upstream.link?.isReady !== false)
        this.replies.deliverSettled();
    }
  }

  /** Returns true if the client must wait before it sends more. */
  private applyLimits(): boolean {
    const { queue, upstream, context } = this;
    const limitBytes = context.settings.maxClientBytes;
    if (queue.settled.size > 0 && queue.isEmpty) queue.dropPartial();
    if (queue.neededBytes <= limitBytes && !this.isOverLimit) return queue.entryBytes > MAX_ENTRY_BYTES;
    if (queue.isEmpty && queue.settled.size > 0) return false;
    if (upstream.hasNoServer) {
      upstream.giveUp(`before the commands that wait had reached the proxy's limit of memory`);
      return false;
    }
    const link = upstream.usableLink;
    if (link === null || !this.isOverLimit) return this.isOverLimit;
    // Many clients send a whole pipeline before they read. Such a client would never take its replies if it had to wait.
    if (queue.isEmpty || this.isSlow) this.forget(link);
    return this.isOverLimit && !queue.isEmpty && !(this.isSlow && queue.sent === queue.tail);
  }

  /** Frees the commands that were sent, and sends on a command that is too large to keep. */
  private forget(link: ServerLink): void {
    const { queue, sender } = this;
    queue.forgetSent();
    if (!this.isOverLimit || queue.sent < queue.tail || sender.blockedKind !== null) return;
    if (queue.partialKind !== Kind.ByArguments && kindWithoutArguments(queue.partialKind) === null) {
      queue.protocolError = 'too big request for the proxy';
    } else if (sender.canSendPartial) {
      if (sender.admitsPartial(link)) queue.sendPartial(link.output);
      link.output.flush();
      queue.forgetSent();
    } else {
      queue.settled.set(queue.tail, READ_ONLY_PORT);
    }
  }

  private applyBackPressure(isFull: boolean): void {
    const { connection, upstream, context } = this;
    const { link } = upstream;
    const unreadBytes = connection.bufferedBytes;
    if (unreadBytes !== this.unreadBytes) this.countUnread(unreadBytes);
    const hasTooMuch = unreadBytes > 0 && exceedsLimits(context, unreadBytes);
    // The replies of a server that is being left are fetched while they can be had.
    link?.setPaused(upstream.isLeaving || !link.isReady ? hasTooMuch && link.isReady : unreadBytes > 0);
    const isPaused =
      isFull || (link !== null && link.bufferedBytes > 0) || (hasTooMuch && this.queue.isEmpty);
    if (isPaused === this.isPaused) return;
    this.isPaused = isPaused;
    if (isPaused) connection.pause();
    else connection.resume();
  }

  private countUnread(bytes: number): void {
    this.context.memory.usedBytes += bytes - this.unreadBytes;
    this.unreadBytes = bytes;
  }

  private closeIfDone(): void {
    const { queue, upstream, state } = this;
    const isIdle = queue.isEmpty && upstream.link?.isStreaming !== true;
    // As a server does, the proxy takes a client that has closed its side for gone. A blocked command must not take an element for it.
    const isGone = this.hasEnded && (isIdle || this.isBlocked() || upstream.hasNoServer);
    const expectsMore = !this.dropsInput && (queue.hasPartial || state.transaction !== null);
    if (queue.protocolError !== null && isIdle)
      this.close(errorReply(`ERR Protocol error: ${queue.protocolError}`));
    else if (isGone || (this.isStopping && isIdle && !expectsMore)) this.close();
  }

  private isBlocked(): boolean {
    return this.sender.blockedKind !== null && this.queue.head + 1 === this.queue.sent;
  }

  private release(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.session.end(this.upstream.link);
    this.upstream.close();
    this.queue.free();
    this.output.free();
    this.countUnread(0);
    this.state.endTransaction();
    endTracking(this);
    forgetToldId(this);
  }
}
