/**
 * One client of a cluster proxy: enforces its memory limits and closes it. Its commands pass through the router, the dispatcher and a lane,
 * and `ReplyOrder` puts their replies back in order.
 *
 * Every event ends with {@link ClusterClient.advance}, which sends what can be sent and applies back-pressure.
 */
import type { HostAndPort } from '../../client/address.js';
import type { StalledCommand } from '../../failover/detection/stalled-command-file.js';
import type { Connection } from '../../base/platform/platform.js';
import { AcceptedClient } from '../clients/accepted-client.js';
import { endsTransaction, Kind } from '../commands/kinds.js';
import type { ProxyContext } from '../context.js';
import { exceedsLimits } from '../resources.js';
import { ReplyType } from '../framing/reply-scanner.js';
import { errorReply } from '../proxy-replies.js';
import type { RoutingContext } from './commands/multi-step-command.js';
import { withHint } from './commands/replies.js';
import type { ShardConnection, LaneOwner } from './lanes/shard-connection.js';
import { ShardConnections } from './lanes/shard-connections.js';
import type { ShardMap } from './map/shard-map.js';
import { Dispatcher } from './order/dispatcher.js';
import type { Part } from './order/command-part.js';
import type { Redirection } from './order/redirections.js';
import { ReplyOrder } from './order/reply-order.js';
import { Router } from './router.js';
import type { ClientIdMapping } from './client-id-mapping.js';

export class ClusterClient extends AcceptedClient implements LaneOwner, RoutingContext {
  readonly id: number;
  readonly lanes: ShardConnections;
  readonly replies: ReplyOrder;
  readonly dispatcher: Dispatcher;

  private readonly router: Router;
  private hasPausedLanes = false;
  private isAdvancing = false;
  /** A reply may have unblocked further commands. */
  private mayHaveWork = false;
  /** Since when the client has been paused without reading any reply. */
  private stuckSinceMs: number | null = null;
  /** The oversized command whose reply releases this client's turn in {@link OversizedCommands}; null if it has no turn. */
  private oversizedNumber: number | null = null;

  constructor(
    context: ProxyContext,
    readonly map: ShardMap,
    readonly ids: ClientIdMapping,
    connection: Connection,
    readonly needsProtection: boolean,
    onGone: (client: AcceptedClient) => void,
  ) {
    super(context, connection, onGone);
    const { queue } = this;
    this.replies = new ReplyOrder(queue, this.output, context, this);
    this.lanes = new ShardConnections(this, (lane) => this.router.onLaneClosed(lane));
    this.id = ids.add(this.lanes);
    this.dispatcher = new Dispatcher(context, map, queue, this.lanes, this.replies, this.id, () =>
      this.advance(),
    );
    this.router = new Router(this, queue);
  }

  get mark(): string {
    return this.map.mark;
  }

  get hasFeeds(): boolean {
    return this.router.pushes.hasFeeds;
  }

  abandon(reason: string): void {
    if (!this.isClosed) this.context.log.notice(`Closing the client ${this.name}: ${reason}`);
    this.close();
  }

  onInput(chunk: Buffer): void {
    const { queue } = this;
    if (this.isClosed) return;
    if (this.isStopping && (this.dropsInput || !this.expectsMore)) {
      this.dropsInput = true;
    } else if (queue.protocolError === null) {
      const { tail } = queue;
      this.processCommands(chunk);
      if (queue.head === tail) this.replies.markPipeline();
    }
    this.advance();
  }

  onRouteChange(): void {
    for (const lane of this.lanes.all) {
      lane.upstream.onRouteChange();
      this.wake(lane);
    }
    if (this.isClosed) return;
    this.dispatcher.reconcile();
    this.router.pushes.reconcile();
    this.advance();
  }

  override onEnd(): void {
    super.onEnd();
    // Each lane notifies its shard that the client has closed its side.
    for (const lane of this.lanes.all) this.lanes.wake(lane);
    this.advance();
  }

  advance(): void {
    this.mayHaveWork = true;
    if (this.isAdvancing) return;
    this.isAdvancing = true;
    while (this.mayHaveWork && !this.isClosed) {
      this.mayHaveWork = false;
      this.router.advance();
      this.lanes.work();
    }
    this.isAdvancing = false;
    if (this.isClosed) return;
    const { queue } = this;
    this.replies.flush();
    this.latencyTimer.onRepliesSent();
    const mustWait = !this.admitsInput();
    if (this.hasEnded || this.isStopping || queue.protocolError !== null) this.closeIfDone();
    if (!this.isClosed) this.applyBackPressure(mustWait);
  }

  tick(): void {
    if (this.isClosed) return;
    this.queue.trim();
    this.output.trim();
    this.replies.trim();
    if (this.queue.takeUploadProgress()) this.lanes.latest?.upstream.usableLink?.sender.ping();
    for (const lane of this.lanes.all) lane.tick();
    if (
      this.hasAbandonedReads &&
      this.lanes.all.some(({ upstream }) => upstream.activeLink?.watch.isQueued === true)
    )
      this.close();
    if (this.isClosed) return;
    this.dispatcher.reconcile();
    this.router.tick();
    this.advance();
    this.closeIfStuck();
    this.endOverdueUpload();
  }

  onStall(server: HostAndPort, stall: StalledCommand): void {
    for (const { upstream } of this.lanes.all) upstream.activeLink?.onStall(server, stall);
  }

  // The following methods are the events of the lanes.

  onReply(part: Part, bytes: Buffer, start: number, end: number): void {
    this.mayHaveWork = true;
    this.dispatcher.onReplied();
    if ((bytes[start] as ReplyType) !== ReplyType.Error) this.replies.reply(part.number, bytes, start, end);
    else this.replies.reply(part.number, withHint(bytes.subarray(start, end)));
  }

  onSubrequestDone(part: Part, lane: ShardConnection, replies: readonly Buffer[]): void {
    this.mayHaveWork = true;
    this.dispatcher.onReplied();
    part.subrequest?.onReplies(replies, lane);
  }

  onRedirected(part: Part, lane: ShardConnection, redirection: Redirection): void {
    this.mayHaveWork = true;
    this.dispatcher.onRedirected(part, lane, redirection);
  }

  onMessage(lane: ShardConnection, bytes: Buffer): void {
    this.mayHaveWork = true;
    this.router.pushes.onMessage(lane, bytes);
  }

  onShardChannelsLost(): void {
    this.router.pushes.needsRepair = true;
  }

  onShardFull(lane: ShardConnection, error: Buffer): void {
    this.mayHaveWork = true;
    if (!this.dispatcher.leavesFullShard(lane)) this.close(error);
  }

  reroutes(part: Part, lane: ShardConnection): boolean {
    this.mayHaveWork = true;
    return this.dispatcher.reroutes(part, lane);
  }

  wake(lane: ShardConnection): void {
    this.lanes.wake(lane);
  }

  isLatest(lane: ShardConnection): boolean {
    return this.lanes.latest === lane;
  }

  flush(): void {
    this.replies.flush();
  }

  private get expectsMore(): boolean {
    const { queue } = this;
    return queue.hasPartial || this.router.transactions.isOpen || this.hasUnreadMulti;
  }

  private get hasUnreadMulti(): boolean {
    const { queue } = this;
    for (let number = queue.tail - 1; number >= queue.sent; number--) {
      const kind = queue.kindOf(number);
      if (kind === Kind.Multi || endsTransaction(kind)) return kind === Kind.Multi;
    }
    return false;
  }

  /** Returns false while an oversized command or transaction waits for that of another client. */
  private admitsInput(): boolean {
    const { queue, context, oversizedNumber } = this;
    const usualBytes = Math.max(context.knobs.proxyGuaranteedBytes, context.settings.maxClientBytes);
    const commandBytes = queue.isEmpty ? queue.neededBytes : 0;
    const transactionBytes = this.router.transactions.sizeBytes;
    if (oversizedNumber !== null && queue.head > oversizedNumber && transactionBytes <= usualBytes)
      this.releaseOversized();
    if (Math.max(commandBytes, transactionBytes) <= usualBytes) return true;
    if (commandBytes > context.oversized.limitBytes) queue.protocolError = 'too big request for the proxy';
    this.oversizedNumber = queue.tail;
    return context.oversized.admit(this);
  }

  private releaseOversized(): void {
    this.oversizedNumber = null;
    this.context.oversized.release(this);
  }

  private endOverdueUpload(): void {
    const { oversized, settings } = this.context;
    if (oversized.delayCausedMs(this) <= settings.maxWaitMs) return;
    // A command in flight may block for ever, and must get its reply.
    if (this.queue.isEmpty) this.abandon('other clients wait for the end of its large command');
    else this.releaseOversized();
  }

  private applyBackPressure(mustWait: boolean): void {
    const { connection, context, queue, replies } = this;
    const unreadBytes = connection.bufferedBytes;
    if (unreadBytes !== this.unreadBytes) this.countUnread(unreadBytes);
    const isFull = !queue.isEmpty && exceedsLimits(context, queue.neededBytes);
    const hasTooMuch = unreadBytes > 0 && exceedsLimits(context, unreadBytes);
    if (unreadBytes > 0 || replies.heldBytes > this.context.knobs.proxyGuaranteedBytes || this.hasPausedLanes)
      this.pauseLanes(isFull);
    this.setPaused(mustWait || isFull || (hasTooMuch && queue.isEmpty));
  }

  private pauseLanes(isFull: boolean): void {
    const { context, queue, unreadBytes } = this;
    // Many clients send an entire pipeline before they read. Such a client would never read its replies if it had to wait.
    const mustRead = isFull && context.memory.usedBytes <= context.settings.maxTotalBytes;
    const holdsTooMuch = exceedsLimits(context, this.replies.heldBytes) && this.dispatcher.isOldestInFlight;
    this.hasPausedLanes = false;
    for (const { upstream, awaitedNumber } of this.lanes.all) {
      const isEarly = holdsTooMuch && awaitedNumber > queue.head;
      const isPaused = upstream.phase === 'ready' && (isEarly || (unreadBytes > 0 && !mustRead));
      upstream.activeLink?.link.setPaused(isPaused);
      this.hasPausedLanes ||= isPaused;
    }
  }

  protected override countUnread(bytes: number): void {
    super.countUnread(bytes);
    this.stuckSinceMs = null;
  }

  /**
   * Closes a deadlocked client. One that reads only after its entire pipeline would wait forever, and hold the memory that all others need.
   */
  private closeIfStuck(): void {
    const { platform, settings, memory, log } = this.context;
    if (!this.isPaused || this.unreadBytes === 0 || memory.usedBytes <= settings.maxTotalBytes) {
      this.stuckSinceMs = null;
      return;
    }
    const nowMs = platform.clock.monotonicMs();
    if (nowMs - (this.stuckSinceMs ??= nowMs) < settings.maxWaitMs) return;
    log.notice(
      `Closing the client ${this.name}: it is not reading its replies, and the proxy is at its memory limit`,
    );
    this.destroy();
  }

  private closeIfDone(): void {
    const { queue } = this;
    // Like a server, the proxy treats a client that has closed its side as gone, so that a blocked command does not pop an element for it.
    const isGone = this.hasEnded && (queue.isEmpty || this.dispatcher.isBlocked);
    if (queue.protocolError !== null && queue.isEmpty)
      this.close(errorReply(`ERR Protocol error: ${queue.protocolError}`));
    else if (isGone || (this.isStopping && queue.isEmpty && (this.dropsInput || !this.expectsMore)))
      this.close();
  }

  protected releaseRoute(): void {
    this.releaseOversized();
    this.ids.delete(this.id);
    this.lanes.release();
    this.dispatcher.close();
    this.router.transactions.free();
    this.replies.free();
  }
}
