/**
 * One client of a proxy before a cluster: its connection, its limits of memory, and its end. Its commands pass the router, the
 * dispatcher and a lane, and their replies the reply order.
 *
 * Every event ends with {@link ClusterClient.advance}, which sends what can be sent and applies back-pressure.
 */
import { formatAddress, sameAddress, type HostAndPort } from '../../client/address.js';
import type { StalledCommand } from '../../failover/stalled-command.js';
import type { Connection, ConnectionHandler } from '../../platform/platform.js';
import { KEEP_ALIVE_SECONDS } from '../clients/proxy-client.js';
import { endsTransaction, Kind } from '../commands/kinds.js';
import { exceedsLimits, SMALL_BYTES, type ProxyContext } from '../context.js';
import { Output } from '../framing/output.js';
import { ReplyType } from '../framing/reply-scanner.js';
import { errorReply } from '../own-replies.js';
import { CommandQueue } from '../state/command-queue.js';
import type { Routing } from './commands/job.js';
import { withHint } from './commands/replies.js';
import type { Lane, LaneOwner } from './lanes/lane.js';
import { Lanes } from './lanes/lanes.js';
import type { ShardMap } from './map/shard-map.js';
import { Dispatcher } from './order/dispatcher.js';
import type { Part } from './order/part.js';
import type { Redirection } from './order/redirections.js';
import { ReplyOrder } from './order/reply-order.js';
import { Router } from './router.js';
import type { VisibleIds } from './visible-ids.js';

export class ClusterClient implements ConnectionHandler, LaneOwner, Routing {
  readonly id: number;
  readonly name: string;
  readonly lanes: Lanes;
  readonly replies: ReplyOrder;
  readonly dispatcher: Dispatcher;
  isClosed = false;

  private readonly queue: CommandQueue;
  private readonly output: Output;
  private readonly router: Router;
  /** The client has sent all that it will send. */
  private hasEnded = false;
  private isStopping = false;
  /** The proxy is stopping and has dropped input, so it must drop all further input. */
  private dropsInput = false;
  private isPaused = false;
  private hasPausedLanes = false;
  private isAdvancing = false;
  /** A reply may have let further commands leave. */
  private hasNews = false;
  /** The replies that the connection holds, as they are counted in the proxy's memory. */
  private unreadBytes = 0;
  /** Since when the client may not send, and has taken no reply. */
  private stuckSinceMs: number | null = null;

  constructor(
    readonly context: ProxyContext,
    readonly map: ShardMap,
    readonly ids: VisibleIds,
    private readonly connection: Connection,
    readonly needsProtection: boolean,
    private readonly onGone: (client: ClusterClient) => void,
  ) {
    const queue = (this.queue = new CommandQueue(context.memory));
    this.name = formatAddress({ host: connection.remoteAddress, port: connection.remotePort });
    this.output = new Output(connection, context.memory);
    this.replies = new ReplyOrder(queue, this.output, context, () => this.advance());
    this.lanes = new Lanes(this, (lane) => this.router.onLaneClosed(lane));
    this.id = ids.add(this.lanes);
    this.dispatcher = new Dispatcher(context, map, queue, this.lanes, this.replies, this.id, () =>
      this.advance(),
    );
    this.router = new Router(this, queue);
    connection.handler = this;
    connection.setKeepAlive(KEEP_ALIVE_SECONDS);
  }

  get isSlow(): boolean {
    return this.connection.bufferedBytes > 0;
  }

  get mark(): string {
    return this.map.mark;
  }

  onConnect(): void {}

  onData(chunk: Buffer): void {
    const { queue } = this;
    if (this.isClosed) return;
    if (this.isStopping && (this.dropsInput || !this.expectsMore)) {
      this.dropsInput = true;
    } else if (queue.protocolError === null) {
      const { tail } = queue;
      queue.append(chunk);
      if (queue.head === tail) this.replies.notePipeline();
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
    for (const lane of this.lanes.all) {
      lane.upstream.onRouteChange();
      this.wake(lane);
    }
    if (this.isClosed) return;
    this.dispatcher.review();
    this.router.listening.review();
    this.advance();
  }

  advance(): void {
    this.hasNews = true;
    if (this.isAdvancing) return;
    this.isAdvancing = true;
    while (this.hasNews && !this.isClosed) {
      this.hasNews = false;
      this.router.advance();
      this.lanes.work();
    }
    this.isAdvancing = false;
    if (this.isClosed) return;
    const { queue } = this;
    this.replies.flush();
    // A command is kept until its reply, because it may be redirected.
    if (queue.isEmpty && queue.neededBytes > Math.max(SMALL_BYTES, this.context.settings.maxClientBytes))
      queue.protocolError = 'too big request for the proxy';
    if (this.hasEnded || this.isStopping || queue.protocolError !== null) this.closeIfDone();
    if (!this.isClosed) this.applyBackPressure();
  }

  /** Called each second: frees the memory that a burst has left, and checks the links. */
  tick(): void {
    if (this.isClosed) return;
    this.queue.trim();
    this.output.trim();
    this.replies.trim();
    for (const lane of this.lanes.all) lane.tick();
    if (this.isClosed) return;
    this.dispatcher.review();
    this.router.tick();
    this.advance();
    this.closeIfStuck();
  }

  noteStall(server: HostAndPort, { command, clientId, client }: StalledCommand): void {
    for (const { upstream, serverId } of this.lanes.all) {
      const { leg } = upstream;
      const isOwn = serverId === null ? client.startsWith(`${this.name} `) : serverId === clientId;
      if (leg !== null && isOwn && sameAddress(leg.link.server.address, server))
        leg.noteStall(command.split('|')[0]);
    }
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

  /** Closes the connection at once, and drops the replies that the client has not taken. */
  destroy(): void {
    this.release();
    this.connection.destroy();
  }

  // The following methods are the events of the lanes.

  onReply(part: Part, bytes: Buffer, start: number, end: number): void {
    this.hasNews = true;
    this.dispatcher.onAnswered();
    if ((bytes[start] as ReplyType) !== ReplyType.Error) this.replies.reply(part.number, bytes, start, end);
    else this.replies.reply(part.number, withHint(bytes.subarray(start, end)));
  }

  onErrandDone(part: Part, lane: Lane, replies: readonly Buffer[]): void {
    this.hasNews = true;
    this.dispatcher.onAnswered();
    part.errand?.onReplies(replies, lane);
  }

  onRedirected(part: Part, lane: Lane, redirection: Redirection): void {
    this.hasNews = true;
    this.dispatcher.onRedirected(part, lane, redirection);
  }

  onMessage(lane: Lane, bytes: Buffer): void {
    this.router.listening.onMessage(lane, bytes);
  }

  onShardChannelsLost(): void {
    this.router.listening.needsRepair = true;
  }

  onShardFull(lane: Lane, error: Buffer): void {
    this.hasNews = true;
    if (!this.dispatcher.leavesFullShard(lane)) this.close(error);
  }

  evades(part: Part, lane: Lane): boolean {
    this.hasNews = true;
    return this.dispatcher.evades(part, lane);
  }

  wake(lane: Lane): void {
    this.lanes.wake(lane);
  }

  isLatest(lane: Lane): boolean {
    return this.lanes.latest === lane;
  }

  flush(): void {
    this.replies.flush();
  }

  private get expectsMore(): boolean {
    const { queue } = this;
    return queue.hasPartial || this.router.transactions.isOpen || this.hasUnreadMulti;
  }

  /** Whether a transaction begins among the commands that the router has not taken. */
  private get hasUnreadMulti(): boolean {
    const { queue } = this;
    for (let number = queue.tail - 1; number >= queue.sent; number--) {
      const kind = queue.kindOf(number);
      if (kind === Kind.Multi || endsTransaction(kind)) return kind === Kind.Multi;
    }
    return false;
  }

  private applyBackPressure(): void {
    const { connection, context, queue, replies } = this;
    const unreadBytes = connection.bufferedBytes;
    if (unreadBytes !== this.unreadBytes) this.countUnread(unreadBytes);
    const isFull = !queue.isEmpty && exceedsLimits(context, queue.neededBytes);
    const hasTooMuch = unreadBytes > 0 && exceedsLimits(context, unreadBytes);
    if (unreadBytes > 0 || replies.heldBytes > SMALL_BYTES || this.hasPausedLanes) this.pauseLanes(isFull);
    const isPaused = isFull || (hasTooMuch && queue.isEmpty);
    if (isPaused === this.isPaused) return;
    this.isPaused = isPaused;
    if (isPaused) connection.pause();
    else connection.resume();
  }

  private pauseLanes(isFull: boolean): void {
    const { context, queue, unreadBytes } = this;
    // Many clients send a whole pipeline before they read. Such a client would never take its replies if it had to wait.
    const mustRead = isFull && context.memory.usedBytes <= context.settings.maxTotalBytes;
    const holdsTooMuch = exceedsLimits(context, this.replies.heldBytes) && this.dispatcher.isOldestInFlight;
    this.hasPausedLanes = false;
    for (const { upstream, awaitedNumber } of this.lanes.all) {
      const isEarly = holdsTooMuch && awaitedNumber > queue.head;
      const isPaused = upstream.phase === 'ready' && (isEarly || (unreadBytes > 0 && !mustRead));
      upstream.leg?.link.setPaused(isPaused);
      this.hasPausedLanes ||= isPaused;
    }
  }

  private countUnread(bytes: number): void {
    this.context.memory.usedBytes += bytes - this.unreadBytes;
    this.unreadBytes = bytes;
    this.stuckSinceMs = null;
  }

  /** A client that reads only after its whole pipeline would wait for ever, and keep the memory that all others need. */
  private closeIfStuck(): void {
    const { platform, settings, memory, log } = this.context;
    if (!this.isPaused || this.unreadBytes === 0 || memory.usedBytes <= settings.maxTotalBytes) {
      this.stuckSinceMs = null;
      return;
    }
    const nowMs = platform.clock.monotonicMs();
    if (nowMs - (this.stuckSinceMs ??= nowMs) < settings.maxWaitMs) return;
    log.notice(
      `Closing the client ${this.name}: it takes no replies, and the proxy is at its limit of memory`,
    );
    this.destroy();
  }

  private closeIfDone(): void {
    const { queue } = this;
    // As a server does, the proxy takes a client that has closed its side for gone. A blocked command must not take an element for it.
    const isGone = this.hasEnded && (queue.isEmpty || this.dispatcher.isBlocked);
    if (queue.protocolError !== null && queue.isEmpty)
      this.close(errorReply(`ERR Protocol error: ${queue.protocolError}`));
    else if (isGone || (this.isStopping && queue.isEmpty && (this.dropsInput || !this.expectsMore)))
      this.close();
  }

  private release(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.ids.delete(this.id);
    this.lanes.release();
    this.dispatcher.close();
    this.router.transactions.free();
    this.replies.free();
    this.queue.free();
    this.output.free();
    this.countUnread(0);
  }
}
