/**
 * Keeps one client connected to the server that its route names, across broken links and failovers. When a link breaks, the proxy does not
 * know which commands in flight have run. Resending one could run it twice, and failing them all would expose every failover to the
 * application.
 *
 * The invariant is that a command is resent only if it has no effect, or is known not to have run. That knowledge spans two processes. The
 * proxy keeps each command until its reply arrives, and link-writer.ts numbers everything that it sends in a session. The master numbers
 * the same commands, and replicates the last number and the unconfirmed replies together with the writes (src/instance/sessions/). So any
 * later master can report the outcome that matches its own data.
 *
 * A link goes from `preparing` to `ready`. During a failover it may be `holding` new commands, or `leaving` after its outstanding replies.
 * When it ends, this class saves what the link knew as `lost`, and checks whether the server closed it on purpose (`inquiring`); in that
 * case the client is disconnected too. Otherwise a new link follows after a backoff (`resting`).
 *
 * The new link logs in and sends SESSION RESUME (link-setup.ts). `settle` then gives each command in flight its stored reply, queues it to
 * be resent, or fails it with an unknown outcome (in-flight/resend-decisions.ts). Before the link carries new commands, the setup verifies that the
 * master has the client's acknowledged writes, and restores the state of the connection.
 */
import type { Timer } from '../../base/platform/platform.js';
import { Effect, effectOf, Kind } from '../commands/kinds.js';
import { errorTextOf } from '../framing/reply-scanner.js';
import {
  failUpTo,
  settleInFlight,
  type LostLink,
  type SessionReport,
} from '../in-flight/resolve-after-disconnect.js';
import { StrandedCommands } from '../in-flight/stranded-commands.js';
import { noMaster } from '../proxy-replies.js';
import type { MonitoredServer } from '../servers/monitored-server.js';
import { ProxySession } from '../sessions/proxy-session.js';
import {
  hasCommands,
  isListening,
  isOverLimit,
  type ClientContext,
  startBlockingTimeout,
} from '../state/client-context.js';
import { ReplyDrain } from './reply-drain.js';
import { DisconnectCheck } from './disconnect-check.js';
import { ActiveLink, type ActiveLinkOwner } from './active-link.js';
import { LinkSetup, type SetupOwner } from './link-setup.js';
import { RetryPolicy } from './retry-policy.js';
import { UnsentWrites } from './unsent-writes.js';
import type { EndCause } from './link-diagnosis.js';

type LinkState =
  | { readonly phase: 'unlinked'; readonly activeLink: null }
  /** The link has ended. Its server confirms its role, and reveals whether it closed the link on purpose. */
  | { readonly phase: 'inquiring'; readonly activeLink: null; readonly disconnectCheck: DisconnectCheck }
  | { readonly phase: 'resting'; readonly activeLink: null; readonly timer: Timer }
  /** The link connects, settles the commands of the previous one, and restores the state of the connection. */
  | { readonly phase: 'preparing'; readonly activeLink: ActiveLink }
  | { readonly phase: 'ready'; readonly activeLink: ActiveLink }
  /** No new command is sent. A `leaving` link closes after its last reply; a `holding` one may become ready again. */
  | { readonly phase: 'holding' | 'leaving'; readonly activeLink: ActiveLink; readonly drain: ReplyDrain }
  /** Bytes are forwarded uninspected, and the client is closed with its link. */
  | { readonly phase: 'tunnel'; readonly activeLink: ActiveLink }
  | { readonly phase: 'closed'; readonly activeLink: null };

const UNLINKED: LinkState = { phase: 'unlinked', activeLink: null };
const CONFIRMATION_DELAY_MS = 10;
const NO_IDENTITY = 'its login, database or another part of its state is in doubt';

export interface UpstreamOwner {
  /** Whether the client is not reading its replies. */
  readonly isSlow: boolean;
  /** Whether the client has closed its side. */
  readonly hasEnded: boolean;
  /** Whether the client had waited so long before closing that it has probably timed out. */
  readonly hasTimedOut: boolean;
  /** Called at the end of each event that does not come from the client. */
  advance(): void;
  /** @param lastReply sent after all other replies */
  close(lastReply?: Buffer): void;
  /** Fails all commands and disconnects the client, because replies and commands are out of step. */
  onMismatch(detail: string): void;
}

export class Upstream implements ActiveLinkOwner, SetupOwner {
  /** The commands before this number were in flight when a server was lost. */
  suspectEnd = 0;
  private state: LinkState = UNLINKED;
  /** The link while the phase is `ready`, cached for the hot path. */
  private readyLink: ActiveLink | null = null;
  /** The last link, until its commands in flight are settled. */
  lost: LostLink | null = null;
  private stranded: StrandedCommands | null = null;
  /** The server for the next link, if the route permits it. */
  private preferred: MonitoredServer | null = null;
  /** Why the last link has ended. */
  private problem = '';
  private hasBeenReady = false;
  /** The other clients have waited long enough for the unsent bytes in this client's link. */
  private isLinkOverdue = false;
  private confirmation: Timer | null = null;
  private readonly session: ProxySession;
  private readonly retryPolicy: RetryPolicy;
  private readonly unsentWrites: UnsentWrites;
  private readonly maySend = (): boolean => this.usableLink !== null;
  /** An idle client that has written gets a link, so that a loss of its writes is noticed. */
  private readonly reconnectIdle = (): void => {
    if (this.state.phase === 'unlinked') this.connect();
  };

  constructor(
    private readonly clientContext: ClientContext,
    private readonly owner: UpstreamOwner,
  ) {
    const { context } = clientContext;
    this.session = new ProxySession(clientContext);
    this.unsentWrites = UnsentWrites.of(clientContext.route, context.platform.timers);
    this.retryPolicy = new RetryPolicy(context, (limitMs) => {
      this.giveUp(`within ${limitMs} ms`);
      owner.advance();
    });
  }

  get phase(): LinkState['phase'] {
    return this.state.phase;
  }

  get activeLink(): ActiveLink | null {
    return this.state.activeLink;
  }

  get hasLostCommands(): boolean {
    return this.lost !== null;
  }

  /** The link on which new commands can be sent; null if they have to wait. */
  get usableLink(): ActiveLink | null {
    const { readyLink } = this;
    return readyLink === null || readyLink.isRefused ? null : readyLink;
  }

  /** Whether commands wait for a master, and not just for a connection or the end of a short hold. */
  get hasNoServer(): boolean {
    const { route } = this.clientContext;
    const isLinked = this.state.activeLink !== null && this.state.phase !== 'preparing';
    return !isLinked && !route.isHolding && (this.retryPolicy.attempts > 1 || route.choose() === null);
  }

  /** Sends what can be sent, and takes the next step towards a usable link. */
  advance(): void {
    const { queue, replies, writes } = this.clientContext;
    this.recordAcknowledged();
    if (this.stranded !== null && this.mustDrop(this.stranded)) return this.owner.close();
    if (this.owner.hasEnded && !queue.isEmpty) this.state.activeLink?.link.announceEnd();
    if ((queue.sent < queue.tail || queue.hasSettled) && !this.unsentWrites.holds(this.owner))
      this.usableLink?.sendCommands(this.maySend);
    if (this.owner.hasEnded) this.trackUnsentWrites();
    const activeLink = this.usableLink;
    if (activeLink !== null) {
      if (queue.hasPartial) activeLink.sender.sendAhead();
      if (activeLink.link.receivedBytes > this.clientContext.context.knobs.proxyUnconfirmedBytes)
        this.confirmSoon(activeLink);
      return;
    }
    if (this.state.phase === 'tunnel') return this.state.activeLink.link.writer.flush();
    if (this.state.activeLink?.isDrained === true && this.state.phase !== 'preparing') writes.requestOffset();
    if (this.lost === null && this.state.phase !== 'preparing') replies.deliverSettled(Infinity);
    if (this.state.phase === 'leaving' && this.state.activeLink.isDrained)
      this.dropLink('the client has left it');
    const { phase } = this.state;
    if (phase !== 'closed') startBlockingTimeout(this.clientContext);
    if (phase === 'closed' || phase === 'leaving') return;
    if (hasCommands(this.clientContext)) this.retryPolicy.startWaiting(queue.head);
    else this.retryPolicy.stopWaiting();
    if (phase === 'unlinked' && this.needsLink) this.connect();
  }

  /** Called each second. */
  tick(): void {
    const { state } = this;
    state.activeLink?.link.trim();
    this.clientContext.writes.tick();
    if (state.activeLink?.isOrphaned === true) this.dropLink('it has restarted');
    else if (state.phase === 'preparing') state.activeLink.watch.tick('setup');
    else if (state.phase === 'inquiring') state.disconnectCheck.advance();
    else if (state.activeLink === null) this.scheduleIdleReconnect();
    else if (state.phase !== 'tunnel') state.activeLink.tick();
  }

  onRouteChange(): void {
    const { state } = this;
    if (state.phase === 'resting') this.enter(UNLINKED);
    if (state.phase === 'inquiring') state.disconnectCheck.advance();
    if (state.activeLink === null) return;
    const verdict = this.clientContext.route.verdictOn(state.activeLink.link.server);
    if (state.activeLink.isOrphaned) this.dropLink('it has restarted');
    else if (state.phase !== 'preparing' && state.phase !== 'tunnel') this.applyVerdict(verdict);
    else if (verdict === 'leave') this.dropLink('it is not the right server any more');
  }

  /** Called when the connection that receives this client's invalidations has ended. */
  onReceiverLost(): void {
    if (this.state.phase === 'preparing') this.dropLink('the receiver of the invalidations was disconnected');
    else this.leave(null);
  }

  /**
   * Fails all waiting commands with an error.
   * @param limit the limit that was reached
   */
  giveUp(limit: string): void {
    const { clientContext } = this;
    const { queue, route, context, replies } = clientContext;
    const problem = context.outage ?? (route.choose() === null ? route.problem : this.problem);
    // Drop a link that is being prepared, because these errors change the state that it has restored.
    this.dropLink('it does not answer');
    this.settle(null);
    if (this.state.phase === 'closed') return;
    const error = noMaster(limit, problem === '' ? 'The master does not answer.' : problem);
    const fail = (end: number): void => {
      const { count, keepsIdentity } = failUpTo(clientContext, end, error);
      context.counters.expiredCommands += count;
      replies.deliverSettled(Infinity);
      if (!keepsIdentity) this.abandon(NO_IDENTITY);
    };
    this.retryPolicy.reset();
    fail(queue.tail);
    // An incomplete command fails only if it is too large by itself. A small one may be a MULTI or SELECT that later commands rely on.
    if (this.phase !== 'closed' && queue.hasPartial && isOverLimit(clientContext)) fail(queue.tail + 1);
  }

  close(): void {
    const { activeLink } = this.state;
    this.recordAcknowledged();
    if (activeLink !== null) this.session.end(activeLink.link);
    activeLink?.link.close();
    this.unsentWrites.remove(this.owner);
    this.confirmation?.cancel();
    this.enter({ phase: 'closed', activeLink: null });
    this.retryPolicy.reset();
  }

  // The following methods handle the events of a link's components.

  onConnected(): void {
    const { activeLink } = this.state;
    if (activeLink !== null) new LinkSetup(this.clientContext, activeLink.link, this.session, this).start();
  }

  onProgress(): void {
    this.owner.advance();
  }

  onReady(): void {
    const { activeLink } = this.state;
    if (activeLink === null) return;
    const { peer, route } = this.clientContext;
    this.enter({ phase: 'ready', activeLink });
    this.hasBeenReady = true;
    this.retryPolicy.onLinkReady();
    activeLink.sender.adoptState();
    peer.onLinkReady(activeLink.link);
    this.applyVerdict(route.verdictOn(activeLink.link.server));
  }

  onRejected(reply: Buffer): void {
    const { queue } = this.clientContext;
    if (queue.head === 0) return this.owner.close(reply);
    queue.rewind();
    this.dropLink(errorTextOf(reply));
  }

  onProtocolError(reply: Buffer): void {
    this.owner.close(reply);
  }

  onMismatch(detail: string): void {
    const { activeLink } = this.state;
    if (activeLink !== null) this.owner.onMismatch(`${activeLink.link.server.name}: ${detail}`);
  }

  /** The link's commands in flight are settled when the next link is connected. */
  onEnded(cause: EndCause, reason: string): void {
    const { activeLink, phase } = this.state;
    if (activeLink === null) return;
    const { clientContext } = this;
    const { queue, replies, peer, state } = clientContext;
    const { link } = activeLink;
    if (phase === 'tunnel') return this.owner.close();
    if (link.isStreaming || this.isShutdownInFlight()) return this.abandon(`${link.server.name}: ${reason}`);
    if (state.isMonitor)
      return this.abandon(`its MONITOR would miss commands. ${link.server.name}: ${reason}`);
    if (peer.hasUnknownTrackers)
      return this.abandon('the trackers that redirect to it do not use this proxy');
    this.recordAcknowledged();
    replies.output.flush();
    replies.restartCommand();
    if (phase !== 'preparing') this.lost = activeLink.toLostLink(cause, this.suspectEnd);
    if (this.stranded?.haveReplies !== false)
      this.stranded = StrandedCommands.on(activeLink, phase === 'preparing', queue);
    state.hasWrittenElsewhere ||= activeLink.sender.hasWritten;
    if (activeLink.sender.hasUnconfirmedWrites) state.doubtedIncarnation ??= link.incarnation;
    this.problem = `${link.server.name}: ${reason.replace(/\.$/, '')}.`;
    this.retryPolicy.onLinkLost(queue.head);
    const mayBeDeliberate = cause !== 'given up' && phase === 'ready' && !activeLink.isRefused;
    const disconnect = {
      cause,
      wasListening: isListening(clientContext),
      wasSlow: activeLink.watch.wasSlow || this.owner.isSlow,
      wasIdle: activeLink.watch.wasIdle && activeLink.isDrained && link.writer.nextInternalRequest === null,
      repeats: activeLink.isDrained ? 0 : this.retryPolicy.attempts,
    };
    const disconnectCheck = new DisconnectCheck(
      clientContext,
      activeLink,
      mayBeDeliberate ? disconnect : null,
      (disconnectReason) => {
        this.onDisconnectChecked(link.server, disconnectReason);
      },
    );
    queue.rewind();
    this.session.onLinkEnded();
    link.close();
    this.enter({ phase: 'inquiring', activeLink: null, disconnectCheck });
    peer.onLinkLost();
    disconnectCheck.advance();
  }

  /**
   * Stops sending on this link.
   * @param next the server for the next link; null if the route may choose
   */
  leave(next: MonitoredServer | null): void {
    this.preferred = next;
    this.applyVerdict('leave');
  }

  retryAt(next: MonitoredServer | null, reason: string): void {
    this.preferred = next;
    this.dropLink(reason);
  }

  becomeTunnel(): void {
    const { activeLink } = this.state;
    if (activeLink === null) return;
    const { queue, replies } = this.clientContext;
    this.session.end(activeLink.link);
    this.enter({ phase: 'tunnel', activeLink });
    activeLink.link.tunnelTo(replies.output);
    activeLink.link.writer.beginTunnel();
    activeLink.link.writer.flush();
    queue.free();
  }

  /** @param session null if no master has reported the outcome of the lost link's commands */
  settle(session: SessionReport | null): void {
    const { clientContext, lost } = this;
    const source = session ?? lost;
    if (source === null) return;
    this.lost = null;
    const nextIncarnation = this.state.activeLink?.link.incarnation ?? null;
    if (lost !== null && lost.incarnation !== nextIncarnation && lost.replies.size === 0)
      this.suspectEnd = lost.sentEnd;
    const keepsIdentity = settleInFlight(clientContext, { link: lost, session, nextIncarnation });
    clientContext.replies.settledCursorTag = source.incarnation.cursorTag;
    clientContext.replies.deliverSettled(Infinity);
    if (!keepsIdentity) this.abandon(NO_IDENTITY);
  }

  refuseClient(reply: Buffer): void {
    this.owner.close(reply);
  }

  /** Closes a client that the proxy cannot continue. */
  abandon(reason: string): void {
    const { context, name } = this.clientContext;
    if (this.state.phase !== 'closed') context.log.notice(`Closing the client ${name}: ${reason}`);
    this.owner.close();
  }

  /** An idle client gets a new link only with its next command, so that a new master is not flooded with connections. */
  private get needsLink(): boolean {
    const { clientContext } = this;
    if (!this.hasBeenReady || this.lost !== null) return true;
    return hasCommands(clientContext) || isListening(clientContext);
  }

  /**
   * Whether to drop a half-closed client's stranded commands. The decision waits for a usable link, because a client that still reads gets
   * the replies to the commands that have run.
   */
  private mustDrop(stranded: StrandedCommands): boolean {
    const activeLink = this.usableLink;
    if (stranded.haveReplies) this.stranded = null;
    return this.owner.hasEnded && activeLink !== null && stranded.wouldMoveWith(activeLink);
  }

  private trackUnsentWrites(): void {
    const isBackedUp = !this.isLinkOverdue && (this.readyLink?.link.bufferedBytes ?? 0) > 0;
    const isHolding =
      this.hasAbandonedWrites || (isBackedUp && this.hasWritesFrom(this.clientContext.queue.head));
    if (isHolding) this.unsentWrites.add(this.owner, () => this.onWritesOverdue());
    else this.unsentWrites.remove(this.owner);
  }

  /** Only a client that has timed out loses its writes. A fire-and-forget client relies on them. */
  private onWritesOverdue(): void {
    if (this.hasAbandonedWrites) return this.owner.close();
    this.isLinkOverdue = true;
    this.unsentWrites.remove(this.owner);
  }

  private get hasAbandonedWrites(): boolean {
    return (
      this.owner.hasTimedOut &&
      this.state.phase !== 'closed' &&
      this.hasWritesFrom(this.clientContext.queue.sent)
    );
  }

  private hasWritesFrom(first: number): boolean {
    const { queue } = this.clientContext;
    let number = first;
    while (number < queue.tail && effectOf(queue.kindOf(number)) === Effect.None) number++;
    return number < queue.tail;
  }

  private scheduleIdleReconnect(): void {
    const { context, route, writes, lane } = this.clientContext;
    const master = lane?.hasNoSlots === true ? null : route.choose();
    if (this.session.hasWrites || (master !== null && writes.areInDoubtAt(master)))
      context.idleReconnects.add(this.reconnectIdle);
  }

  private recordAcknowledged(): void {
    const { activeLink } = this.state;
    if (activeLink === null) return;
    const { queue, route, writes } = this.clientContext;
    const hasUnrecorded = activeLink.sender.unrecordedWrites.takeAcknowledged(queue.head);
    if ((this.session.takeNewWrites() || hasUnrecorded) && !route.isReadOnly) writes.record(activeLink.link);
  }

  /** A client that has all its replies probably sends its next command soon, and a confirmation sent with it costs no extra write. */
  private confirmSoon({ link, isDrained }: ActiveLink): void {
    if (!isDrained) return this.session.confirmIfIdle(link);
    if (!this.session.isAttached) return;
    this.confirmation ??= this.clientContext.context.platform.timers.after(CONFIRMATION_DELAY_MS, () => {
      const activeLink = this.usableLink;
      this.confirmation = null;
      if (activeLink !== null) this.session.confirmIfIdle(activeLink.link);
    });
  }

  private enter(next: LinkState): void {
    const { state } = this;
    this.state = next;
    this.readyLink = next.phase === 'ready' ? next.activeLink : null;
    this.clientContext.context.idleReconnects.remove(this.reconnectIdle);
    if (state.phase === 'inquiring') state.disconnectCheck.cancel();
    else if (state.phase === 'resting') state.timer.cancel();
    else if (state.phase === 'holding' || state.phase === 'leaving') state.drain.cancel();
  }

  private connect(): void {
    const { clientContext } = this;
    const server = this.nextServer();
    if (server === null) return;
    this.preferred = null;
    this.enter({ phase: 'preparing', activeLink: new ActiveLink(clientContext, this.session, server, this) });
  }

  private nextServer(): MonitoredServer | null {
    const { preferred } = this;
    const { route, context } = this.clientContext;
    // Only the side of a session knows the outcome of its commands, even if a migration has closed that side since.
    const sessionServer = this.lost === null ? null : this.session.server;
    const side = sessionServer && context.forwarding?.sideWith(sessionServer);
    if (side !== null && side !== undefined) return side.choose();
    return preferred !== null && route.verdictOn(preferred) === 'use' ? preferred : route.choose();
  }

  private dropLink(reason: string): void {
    this.onEnded('given up', reason);
  }

  private onDisconnectChecked(server: MonitoredServer, disconnectReason: string | null): void {
    const { context, route, lane } = this.clientContext;
    if (disconnectReason !== null && lane?.survivesDisconnect(disconnectReason) !== true)
      return this.abandon(`${server.name} closed its connection: ${disconnectReason}`);
    const delayMs = route.verdictOn(server) === 'leave' ? 0 : this.retryPolicy.retryDelayMs;
    if (delayMs === 0 && !this.needsLink) return this.enter(UNLINKED);
    const wake = (): void => {
      this.enter(UNLINKED);
      this.owner.advance();
    };
    this.enter({ phase: 'resting', activeLink: null, timer: context.platform.timers.after(delayMs, wake) });
  }

  private applyVerdict(verdict: 'use' | 'hold' | 'leave'): void {
    const { state } = this;
    if (state.phase !== 'ready' && state.phase !== 'holding') return;
    const { activeLink } = state;
    if (verdict === 'use') {
      if (!activeLink.isRefused) this.retryPolicy.onHoldEnded();
      return this.enter({ phase: 'ready', activeLink });
    }
    if (verdict === 'hold' && state.phase === 'holding') return;
    const drain = new ReplyDrain(this.clientContext, activeLink, verdict === 'leave', this.owner);
    this.enter({ phase: verdict === 'hold' ? 'holding' : 'leaving', activeLink, drain });
    drain.step();
  }

  private isShutdownInFlight(): boolean {
    const { queue } = this.clientContext;
    for (let number = queue.head; number < queue.sent; number++) {
      if (queue.kindOf(number) === Kind.Shutdown) return true;
    }
    return false;
  }
}
