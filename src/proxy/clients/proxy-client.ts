/**
 * One client of a proxy in front of a group: enforces its memory limits and closes it. It outlives its links to servers.
 *
 * Every event ends with {@link ProxyClient.advance}, which sends what can be sent and applies back-pressure: the proxy does not read from a
 * server while the client does not read its replies, nor from a client while the server does not accept its commands.
 */
import type { HostAndPort } from '../../client/address.js';
import type { StalledCommand } from '../../failover/detection/stalled-command-file.js';
import type { Connection } from '../../base/platform/platform.js';
import { OBSERVER_NAME } from '../../base/resp/well-known-names.js';
import { Kind, kindWithoutArguments } from '../commands/kinds.js';
import { RefusalClassifier } from '../commands/retryable-errors.js';
import type { ProxyContext } from '../context.js';
import { exceedsLimits } from '../resources.js';
import { argumentsOf } from '../framing/command-scanner.js';
import { AcknowledgedWrites } from '../in-flight/acknowledged-writes.js';
import type { ActiveLink } from '../links/active-link.js';
import { Upstream, type UpstreamOwner } from '../links/upstream.js';
import { PubSubBacklogPosition } from '../messages/pubsub-backlog-position.js';
import { errorReply, READ_ONLY_PORT } from '../proxy-replies.js';
import type { Route } from '../servers/route.js';
import { ClientReplies } from '../state/client-replies.js';
import { ConnectionState } from '../state/connection-state.js';
import { isOverLimit, type ClientContext } from '../state/client-context.js';
import { StateRecorder } from '../state/state-recorder.js';
import { TrackingPeer } from '../state/client-tracking.js';
import { AcceptedClient } from './accepted-client.js';

/** The memory limit for the queue entries of commands whose bytes were already freed: about seven million commands. */
const MAX_ENTRY_BYTES = 64 * 1024 * 1024;
/** A client that has left replies unread for so many ticks may be stuck in its own write. */
const STUCK_TICKS = 2;
/**
 * How much more input is read while the server accepts none, because a client's close is seen only after its input
 * (links/unsent-writes.ts).
 */
const READ_AHEAD_BYTES = 256 * 1024;

export class ProxyClient extends AcceptedClient implements UpstreamOwner {
  private readonly clientContext: ClientContext;
  private readonly upstream: Upstream;
  private awaitsFirstCommand = true;
  private slowTicks = 0;
  /** The input since the link was last drained. */
  private readAheadBytes = 0;

  constructor(
    context: ProxyContext,
    route: Route,
    connection: Connection,
    needsProtection: boolean,
    onGone: (client: AcceptedClient) => void,
  ) {
    super(context, connection, onGone);
    const { queue, name } = this;
    const state = new ConnectionState();
    // Only the master port tracks a message position, because a replica delivers messages that a failover may undo.
    if (!route.isReadOnly) state.messagePosition = new PubSubBacklogPosition();
    const peer = new TrackingPeer(context.clientsById, state, {
      push: (message) => replies.push(message),
      onReceiverLost: () => {
        this.upstream.onReceiverLost();
        this.advance();
      },
    });
    const recorder = new StateRecorder(context, queue, state, peer);
    const replies = new ClientReplies(queue, state, recorder, this.output, () => {
      this.hasEnded = true;
      this.close();
    });
    const refusals = new RefusalClassifier((digest) => context.scripts.find(digest, context.platform.hash));
    this.clientContext = {
      context,
      route,
      name,
      needsProtection,
      queue,
      state,
      replies,
      peer,
      refusals,
      writes: new AcknowledgedWrites(),
      lane: null,
    };
    this.upstream = new Upstream(this.clientContext, this);
  }

  get usesSource(): boolean {
    return this.upstream.activeLink?.link.server.context.isSource === true;
  }

  onInput(chunk: Buffer): void {
    if (this.isClosed) return;
    const { queue, upstream } = this;
    this.readAheadBytes += chunk.length;
    if (upstream.phase === 'tunnel') {
      upstream.activeLink?.link.writer.continueTunnel(chunk);
    } else if (this.isStopping && (this.dropsInput || !(queue.hasPartial || this.isInTransaction))) {
      this.dropsInput = true;
    } else if (queue.protocolError === null) {
      this.processCommands(chunk);
      if (this.awaitsFirstCommand && !queue.isEmpty) this.keepObserverInGroup();
    }
    this.advance();
  }

  override onDrain(): void {
    this.slowTicks = 0;
    this.advance();
  }

  onRouteChange(): void {
    if (this.isClosed) return;
    this.upstream.onRouteChange();
    this.advance();
  }

  advance(): void {
    if (this.isClosed) return;
    const { queue, upstream } = this;
    upstream.advance();
    if (this.isClosed) return;
    const isFull = upstream.phase !== 'tunnel' && this.applyLimits();
    this.output.flush();
    this.latencyTimer.onRepliesSent();
    if (this.hasEnded || this.isStopping || queue.protocolError !== null) this.closeIfDone();
    if (!this.isClosed) this.applyBackPressure(isFull);
  }

  tick(): void {
    if (this.isClosed) return;
    if (this.isSlow) this.slowTicks++;
    this.queue.trim();
    this.output.trim();
    if (this.queue.takeUploadProgress()) this.upstream.usableLink?.sender.ping();
    this.upstream.tick();
    if (this.upstream.activeLink?.watch.isQueued === true && this.hasAbandonedReads) this.close();
    this.advance();
  }

  onStall(server: HostAndPort, stall: StalledCommand): void {
    this.upstream.activeLink?.onStall(server, stall);
  }

  private get isOverLimit(): boolean {
    return isOverLimit(this.clientContext);
  }

  private get isInTransaction(): boolean {
    return (
      this.clientContext.state.transaction !== null ||
      this.upstream.activeLink?.sender.isInTransaction === true
    );
  }

  /** Vedette's own commands are not forwarded to the source of a migration, because they use this address to find the group. */
  private keepObserverInGroup(): void {
    const { queue, clientContext } = this;
    const { inGroup } = clientContext.route;
    this.awaitsFirstCommand = false;
    if (inGroup === undefined || queue.kindOf(queue.head) !== Kind.Login) return;
    if (argumentsOf(queue.bytesOf(queue.head)).at(-1) !== OBSERVER_NAME) return;
    clientContext.route = inGroup;
    this.upstream.onRouteChange();
  }

  /** Returns true if the client must wait before it sends more. */
  private applyLimits(): boolean {
    const { queue, upstream, context } = this;
    const limitBytes = context.settings.maxClientBytes;
    if (queue.hasSettled && queue.isEmpty) queue.dropPartial();
    if (queue.needsLogin) upstream.usableLink?.checkLogin();
    if (queue.neededBytes <= limitBytes && !this.isOverLimit) return queue.entryBytes > MAX_ENTRY_BYTES;
    if (queue.isEmpty && queue.hasSettled) return false;
    if (upstream.hasNoServer) {
      upstream.giveUp(`before the commands that wait had reached the proxy's limit of memory`);
      return false;
    }
    const activeLink = upstream.usableLink;
    if (activeLink === null || !this.isOverLimit) return this.isOverLimit;
    // Many clients send an entire pipeline before they read. Such a client would never read its replies if it had to wait.
    if (queue.isEmpty || this.isSlow) this.forget(activeLink);
    return this.isOverLimit && !queue.isEmpty && !(this.isSlow && queue.sent === queue.tail);
  }

  /** Frees the commands that were sent, and streams a command that is too large to keep. */
  private forget({ sender }: ActiveLink): void {
    const { queue } = this;
    queue.forgetSent();
    if (!this.isOverLimit || queue.sent < queue.tail || sender.blockedKind !== null) return;
    if (queue.partialKind !== Kind.ByArguments && kindWithoutArguments(queue.partialKind) === null) {
      queue.protocolError = 'too big request for the proxy';
    } else if (sender.canSendPartial) {
      sender.sendPartial();
      queue.forgetSent();
    } else {
      queue.settle(queue.tail, READ_ONLY_PORT);
    }
  }

  private applyBackPressure(isFull: boolean): void {
    const { connection, upstream, context } = this;
    const { phase, activeLink } = upstream;
    const unreadBytes = connection.bufferedBytes;
    if (unreadBytes !== this.unreadBytes) this.countUnread(unreadBytes);
    const hasTooMuch = unreadBytes > 0 && exceedsLimits(context, unreadBytes);
    // Keep reading from a server that is being left, to get its replies while they are available.
    const isDraining = unreadBytes > 0 && (phase === 'holding' || phase === 'leaving');
    const mayPause = isDraining ? hasTooMuch : unreadBytes > 0 && phase !== 'preparing';
    activeLink?.link.setPaused(mayPause && !(isFull && this.mustReadAhead));
    const unsentBytes = activeLink === null ? 0 : activeLink.link.bufferedBytes;
    if (unsentBytes === 0) this.readAheadBytes = 0;
    const isBackedUp = this.readAheadBytes > READ_AHEAD_BYTES || exceedsLimits(context, unsentBytes);
    this.setPaused(isFull || isBackedUp || (hasTooMuch && this.queue.isEmpty));
  }

  /**
   * Whether to buffer replies because the queued commands wait for a later one, such as that of a blocking command. A client that reads
   * only after its entire pipeline would otherwise deadlock. Half of the proxy's memory stays reserved for the other clients.
   */
  private get mustReadAhead(): boolean {
    const { memory, settings } = this.context;
    return this.slowTicks >= STUCK_TICKS && 2 * memory.usedBytes < settings.maxTotalBytes;
  }

  private closeIfDone(): void {
    const { queue, upstream } = this;
    const { activeLink } = upstream;
    const isIdle = queue.isEmpty && activeLink?.link.isStreaming !== true;
    const isBlocked =
      activeLink !== null && activeLink.sender.blockedKind !== null && queue.head + 1 === queue.sent;
    // Like a server, the proxy treats a client that has closed its side as gone, so that a blocked command does not pop an element for it.
    const isGone = this.hasEnded && (isIdle || isBlocked || upstream.hasNoServer);
    const expectsMore =
      !this.dropsInput && (queue.hasPartial || this.clientContext.state.transaction !== null);
    if (queue.protocolError !== null && isIdle)
      this.close(errorReply(`ERR Protocol error: ${queue.protocolError}`));
    else if (isGone || (this.isStopping && isIdle && !expectsMore)) this.close();
  }

  protected releaseRoute(): void {
    this.upstream.close();
    this.clientContext.state.endTransaction();
    this.clientContext.peer.close();
  }
}
