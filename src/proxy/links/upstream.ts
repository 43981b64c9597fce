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
 * be resent, or fails it with an unknown outcome (in-flight/fates.ts). Before the link carries new commands, the setup verifies that the
 * master has the client's acknowledged writes, and restores the state of the connection.
 */
import type { Timer } from '../../base/platform/platform.js';
import { Effect, effectOf, Kind } from '../commands/kinds.js';
import { errorTextOf } from '../framing/reply-scanner.js';
import { failUpTo, settleInFlight, type LostLink, type SessionReport } from '../in-flight/settlement.js';
import { StrandedCommands } from '../in-flight/stranded-commands.js';
import { noMaster } from '../own-replies.js';
import type { WatchedServer } from '../servers/watched-server.js';
import { ProxySession } from '../sessions/proxy-session.js';
import { noteWaitForServer } from '../state/blocked-command.js';
import { hasCommands, isListening, isOverLimit, type Conversation } from '../state/conversation.js';
import { Drain } from './drain.js';
import { Inquiry } from './inquiry.js';
import { Leg, type LegOwner } from './leg.js';
import { LinkSetup, type SetupOwner } from './link-setup.js';
import { Patience } from './patience.js';
import { UnsentWrites } from './unsent-writes.js';
import type { EndCause } from './verdicts.js';

type LinkState =
  | { readonly phase: 'unlinked'; readonly leg: null }
  /** The link has ended. Its server confirms its role, and reveals whether it closed the link on purpose. */
  | { readonly phase: 'inquiring'; readonly leg: null; readonly inquiry: Inquiry }
  | { readonly phase: 'resting'; readonly leg: null; readonly timer: Timer }
  /** The link connects, settles the commands of the previous one, and restores the state of the connection. */
  | { readonly phase: 'preparing'; readonly leg: Leg }
  | { readonly phase: 'ready'; readonly leg: Leg }
  /** No new command is sent. A `leaving` link closes after its last reply; a `holding` one may become ready again. */
  | { readonly phase: 'holding' | 'leaving'; readonly leg: Leg; readonly drain: Drain }
  /** Bytes are forwarded uninspected, and the client is closed with its link. */
  | { readonly phase: 'tunnel'; readonly leg: Leg }
  | { readonly phase: 'closed'; readonly leg: null };

const UNLINKED: LinkState = { phase: 'unlinked', leg: null };
const CONFIRMATION_DELAY_MS = 10;
const NO_IDENTITY = 'its login, database or another part of its state is in doubt';

export interface UpstreamOwner {
  /** Whether the client is not reading its replies. */
  readonly isSlow: boolean;
  /** Whether the client has closed its side. */
  readonly hasEnded: boolean;
  /** Whether the client had waited so long before closing that it has probably timed out. */
  readonly hasGivenUp: boolean;
  /** Called at the end of each event that does not come from the client. */
  advance(): void;
  /** @param lastReply sent after all others */
  close(lastReply?: Buffer): void;
  /** Fails all commands and disconnects the client, because replies and commands are out of step. */
  onMismatch(detail: string): void;
}

export class Upstream implements LegOwner, SetupOwner {
  /** The commands before this number were in flight when a server was lost. */
  suspectEnd = 0;
  private state: LinkState = UNLINKED;
  /** The link while the phase is `ready`, cached for the hot path. */
  private readyLeg: Leg | null = null;
  /** The last link, until its commands in flight are settled. */
  lost: LostLink | null = null;
  private stranded: StrandedCommands | null = null;
  /** The server for the next link, if the route permits it. */
  private preferred: WatchedServer | null = null;
  /** Why the last link has ended. */
  private problem = '';
  private hasBeenReady = false;
  /** The other clients have waited long enough for the unsent bytes in this client's link. */
  private isLinkOverdue = false;
  private confirmation: Timer | null = null;
  private readonly session: ProxySession;
  private readonly patience: Patience;
  private readonly unsentWrites: UnsentWrites;
  private readonly maySend = (): boolean => this.usableLeg !== null;
  /** An idle client that has written gets a link, so that a loss of its writes is noticed. */
  private readonly returnIdle = (): void => {
    if (this.state.phase === 'unlinked') this.connect();
  };

  constructor(
    private readonly conversation: Conversation,
    private readonly owner: UpstreamOwner,
  ) {
    const { context } = conversation;
    this.session = new ProxySession(conversation);
    this.unsentWrites = UnsentWrites.of(conversation.route, context.platform.timers);
    this.patience = new Patience(context, (limitMs) => {
      this.giveUp(`within ${limitMs} ms`);
      owner.advance();
    });
  }

  get phase(): LinkState['phase'] {
    return this.state.phase;
  }

  get leg(): Leg | null {
    return this.state.leg;
  }

  get hasLostCommands(): boolean {
    return this.lost !== null;
  }

  /** The link on which new commands can be sent; null if they have to wait. */
  get usableLeg(): Leg | null {
    const { readyLeg } = this;
    return readyLeg === null || readyLeg.isRefused ? null : readyLeg;
  }

  /** Whether commands wait for a master, and not just for a connection or the end of a short hold. */
  get hasNoServer(): boolean {
    const { route } = this.conversation;
    const isLinked = this.state.leg !== null && this.state.phase !== 'preparing';
    return !isLinked && !route.isHolding && (this.patience.attempts > 1 || route.choose() === null);
  }

  /** Sends what can be sent, and takes the next step towards a usable link. */
  advance(): void {
    const { queue, replies, writes } = this.conversation;
    this.noteAcknowledged();
    if (this.stranded !== null && this.mustDrop(this.stranded)) return this.owner.close();
    if (this.owner.hasEnded && !queue.isEmpty) this.state.leg?.link.announceEnd();
    if ((queue.sent < queue.tail || queue.hasSettled) && !this.unsentWrites.holds(this.owner))
      this.usableLeg?.sendCommands(this.maySend);
    if (this.owner.hasEnded) this.trackUnsentWrites();
    const leg = this.usableLeg;
    if (leg !== null) {
      if (queue.hasPartial) leg.sender.sendAhead();
      if (leg.link.receivedBytes > this.conversation.context.knobs.proxyUnconfirmedBytes)
        this.confirmSoon(leg);
      return;
    }
    if (this.state.phase === 'tunnel') return this.state.leg.link.writer.flush();
    if (this.state.leg?.isDrained === true && this.state.phase !== 'preparing') writes.askForOffset();
    if (this.lost === null && this.state.phase !== 'preparing') replies.deliverSettled(Infinity);
    if (this.state.phase === 'leaving' && this.state.leg.isDrained) this.lose('the client has left it');
    const { phase } = this.state;
    if (phase !== 'closed') noteWaitForServer(this.conversation);
    if (phase === 'closed' || phase === 'leaving') return;
    if (hasCommands(this.conversation)) this.patience.startWaiting(queue.head);
    else this.patience.stopWaiting();
    if (phase === 'unlinked' && this.needsLink) this.connect();
  }

  /** Called each second. */
  tick(): void {
    const { state } = this;
    state.leg?.link.trim();
    this.conversation.writes.tick();
    if (state.leg?.isOrphaned === true) this.lose('it has restarted');
    else if (state.phase === 'preparing') state.leg.watch.tick('setup');
    else if (state.phase === 'inquiring') state.inquiry.advance();
    else if (state.leg === null) this.awaitReturn();
    else if (state.phase !== 'tunnel') state.leg.tick();
  }

  onRouteChange(): void {
    const { state } = this;
    if (state.phase === 'resting') this.enter(UNLINKED);
    if (state.phase === 'inquiring') state.inquiry.advance();
    if (state.leg === null) return;
    const verdict = this.conversation.route.verdictOn(state.leg.link.server);
    if (state.leg.isOrphaned) this.lose('it has restarted');
    else if (state.phase !== 'preparing' && state.phase !== 'tunnel') this.obey(verdict);
    else if (verdict === 'leave') this.lose('it is not the right server any more');
  }

  /** Called when the connection that receives this client's invalidations has ended. */
  onReceiverLost(): void {
    if (this.state.phase === 'preparing') this.lose('the receiver of the invalidations was disconnected');
    else this.leave(null);
  }

  /**
   * Fails all waiting commands with an error.
   * @param limit the limit that was reached
   */
  giveUp(limit: string): void {
    const { conversation } = this;
    const { queue, route, context, replies } = conversation;
    const problem = context.outage ?? (route.choose() === null ? route.problem : this.problem);
    // Drop a link that is being prepared, because these errors change the state that it has restored.
    this.lose('it does not answer');
    this.settle(null);
    if (this.state.phase === 'closed') return;
    const error = noMaster(limit, problem === '' ? 'The master does not answer.' : problem);
    const fail = (end: number): void => {
      const { count, keepsIdentity } = failUpTo(conversation, end, error);
      context.counters.expiredCommands += count;
      replies.deliverSettled(Infinity);
      if (!keepsIdentity) this.abandon(NO_IDENTITY);
    };
    this.patience.reset();
    fail(queue.tail);
    // An incomplete command fails only if it is too large by itself. A small one may be a MULTI or SELECT that later commands rely on.
    if (this.phase !== 'closed' && queue.hasPartial && isOverLimit(conversation)) fail(queue.tail + 1);
  }

  close(): void {
    const { leg } = this.state;
    this.noteAcknowledged();
    if (leg !== null) this.session.end(leg.link);
    leg?.link.close();
    this.unsentWrites.remove(this.owner);
    this.confirmation?.cancel();
    this.enter({ phase: 'closed', leg: null });
    this.patience.reset();
  }

  // The following methods handle the events of a link's components.

  onConnected(): void {
    const { leg } = this.state;
    if (leg !== null) new LinkSetup(this.conversation, leg.link, this.session, this).start();
  }

  onProgress(): void {
    this.owner.advance();
  }

  onReady(): void {
    const { leg } = this.state;
    if (leg === null) return;
    const { peer, route } = this.conversation;
    this.enter({ phase: 'ready', leg });
    this.hasBeenReady = true;
    this.patience.onLinkReady();
    leg.sender.takeOverState();
    peer.onLinkReady(leg.link);
    this.obey(route.verdictOn(leg.link.server));
  }

  onRejected(reply: Buffer): void {
    const { queue } = this.conversation;
    if (queue.head === 0) return this.owner.close(reply);
    queue.rewind();
    this.lose(errorTextOf(reply));
  }

  onProtocolError(reply: Buffer): void {
    this.owner.close(reply);
  }

  onMismatch(detail: string): void {
    const { leg } = this.state;
    if (leg !== null) this.owner.onMismatch(`${leg.link.server.name}: ${detail}`);
  }

  /** Handles the end of a link. Its commands in flight are settled when the next link is connected. */
  onEnded(cause: EndCause, reason: string): void {
    const { leg, phase } = this.state;
    if (leg === null) return;
    const { conversation } = this;
    const { queue, replies, peer, state } = conversation;
    const { link } = leg;
    if (phase === 'tunnel') return this.owner.close();
    if (link.isStreaming || this.isShutdownInFlight()) return this.abandon(`${link.server.name}: ${reason}`);
    if (state.isMonitor)
      return this.abandon(`its MONITOR would miss commands. ${link.server.name}: ${reason}`);
    if (peer.hasUnknownTrackers)
      return this.abandon('the trackers that redirect to it do not use this proxy');
    this.noteAcknowledged();
    replies.output.flush();
    replies.restartCommand();
    if (phase !== 'preparing') this.lost = leg.remains(cause, this.suspectEnd);
    if (this.stranded?.areAnswered !== false)
      this.stranded = StrandedCommands.on(leg, phase === 'preparing', queue);
    state.hasWrittenElsewhere ||= leg.sender.hasWritten;
    if (leg.sender.hasUnconfirmedWrites) state.doubtedTerm ??= link.term;
    this.problem = `${link.server.name}: ${reason.replace(/\.$/, '')}.`;
    this.patience.onLinkLost(queue.head);
    const mayBeOnPurpose = cause !== 'given up' && phase === 'ready' && !leg.isRefused;
    const ending = {
      cause,
      wasListening: isListening(conversation),
      wasSlow: leg.watch.wasSlow || this.owner.isSlow,
      wasIdle: leg.watch.wasIdle && leg.isDrained && link.writer.nextOwnRequest === null,
      repeats: leg.isDrained ? 0 : this.patience.attempts,
    };
    const inquiry = new Inquiry(conversation, leg, mayBeOnPurpose ? ending : null, (purpose) => {
      this.onInquired(link.server, purpose);
    });
    queue.rewind();
    this.session.onLinkEnded();
    link.close();
    this.enter({ phase: 'inquiring', leg: null, inquiry });
    peer.onLinkLost();
    inquiry.advance();
  }

  /**
   * Stops sending on this link.
   * @param next the server for the next link; null if the route may choose
   */
  leave(next: WatchedServer | null): void {
    this.preferred = next;
    this.obey('leave');
  }

  retryAt(next: WatchedServer | null, reason: string): void {
    this.preferred = next;
    this.lose(reason);
  }

  becomeTunnel(): void {
    const { leg } = this.state;
    if (leg === null) return;
    const { queue, replies } = this.conversation;
    this.session.end(leg.link);
    this.enter({ phase: 'tunnel', leg });
    leg.link.tunnelTo(replies.output);
    leg.link.writer.beginTunnel();
    leg.link.writer.flush();
    queue.free();
  }

  /**
   * Settles the commands that were in flight on the lost link.
   * @param session null if no master has reported their outcome
   */
  settle(session: SessionReport | null): void {
    const { conversation, lost } = this;
    const source = session ?? lost;
    if (source === null) return;
    this.lost = null;
    const nextTerm = this.state.leg?.link.term ?? null;
    if (lost !== null && lost.term !== nextTerm && lost.replies.size === 0) this.suspectEnd = lost.sentEnd;
    const keepsIdentity = settleInFlight(conversation, { link: lost, session, nextTerm });
    conversation.replies.settledCursorTag = source.term.cursorTag;
    conversation.replies.deliverSettled(Infinity);
    if (!keepsIdentity) this.abandon(NO_IDENTITY);
  }

  refuseClient(reply: Buffer): void {
    this.owner.close(reply);
  }

  /** Closes a client that the proxy cannot continue. */
  abandon(reason: string): void {
    const { context, name } = this.conversation;
    if (this.state.phase !== 'closed') context.log.notice(`Closing the client ${name}: ${reason}`);
    this.owner.close();
  }

  /** An idle client gets a new link only with its next command, so that a new master is not flooded with connections. */
  private get needsLink(): boolean {
    const { conversation } = this;
    if (!this.hasBeenReady || this.lost !== null) return true;
    return hasCommands(conversation) || isListening(conversation);
  }

  /**
   * Whether to drop a half-closed client's stranded commands. The decision waits for a usable link, because a client that still reads gets
   * the replies to the commands that have run.
   */
  private mustDrop(stranded: StrandedCommands): boolean {
    const leg = this.usableLeg;
    if (stranded.areAnswered) this.stranded = null;
    return this.owner.hasEnded && leg !== null && stranded.wouldMoveWith(leg);
  }

  private trackUnsentWrites(): void {
    const isBackedUp = !this.isLinkOverdue && (this.readyLeg?.link.bufferedBytes ?? 0) > 0;
    const isHolding =
      this.hasAbandonedWrites || (isBackedUp && this.hasWritesFrom(this.conversation.queue.head));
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
      this.owner.hasGivenUp &&
      this.state.phase !== 'closed' &&
      this.hasWritesFrom(this.conversation.queue.sent)
    );
  }

  private hasWritesFrom(first: number): boolean {
    const { queue } = this.conversation;
    let number = first;
    while (number < queue.tail && effectOf(queue.kindOf(number)) === Effect.None) number++;
    return number < queue.tail;
  }

  private awaitReturn(): void {
    const { context, route, writes, lane } = this.conversation;
    const master = lane?.hasNoSlots === true ? null : route.choose();
    if (this.session.hasWrites || (master !== null && writes.areInDoubtAt(master)))
      context.idleReturns.add(this.returnIdle);
  }

  private noteAcknowledged(): void {
    const { leg } = this.state;
    if (leg === null) return;
    const { queue, route, writes } = this.conversation;
    const hasUnrecorded = leg.sender.unrecordedWrites.takeAnswered(queue.head);
    if ((this.session.takeNewWrites() || hasUnrecorded) && !route.isReadOnly) writes.note(leg.link);
  }

  /**
   * Confirms the received replies after a short delay. A client that has all its replies probably sends its next command soon, and a
   * confirmation sent with it costs no extra write.
   */
  private confirmSoon({ link, isDrained }: Leg): void {
    if (!isDrained) return this.session.confirmIfIdle(link);
    if (!this.session.isAttached) return;
    this.confirmation ??= this.conversation.context.platform.timers.after(CONFIRMATION_DELAY_MS, () => {
      const leg = this.usableLeg;
      this.confirmation = null;
      if (leg !== null) this.session.confirmIfIdle(leg.link);
    });
  }

  private enter(next: LinkState): void {
    const { state } = this;
    this.state = next;
    this.readyLeg = next.phase === 'ready' ? next.leg : null;
    this.conversation.context.idleReturns.remove(this.returnIdle);
    if (state.phase === 'inquiring') state.inquiry.cancel();
    else if (state.phase === 'resting') state.timer.cancel();
    else if (state.phase === 'holding' || state.phase === 'leaving') state.drain.cancel();
  }

  private connect(): void {
    const { conversation, preferred } = this;
    const { route } = conversation;
    const server = preferred !== null && route.verdictOn(preferred) === 'use' ? preferred : route.choose();
    if (server === null) return;
    this.preferred = null;
    this.enter({ phase: 'preparing', leg: new Leg(conversation, this.session, server, this) });
  }

  private lose(reason: string): void {
    this.onEnded('given up', reason);
  }

  private onInquired(server: WatchedServer, purpose: string | null): void {
    const { context, route, lane } = this.conversation;
    if (purpose !== null && lane?.outlasts(purpose) !== true)
      return this.abandon(`${server.name} closed its connection: ${purpose}`);
    const delayMs = route.verdictOn(server) === 'leave' ? 0 : this.patience.retryDelayMs;
    if (delayMs === 0 && !this.needsLink) return this.enter(UNLINKED);
    const wake = (): void => {
      this.enter(UNLINKED);
      this.owner.advance();
    };
    this.enter({ phase: 'resting', leg: null, timer: context.platform.timers.after(delayMs, wake) });
  }

  private obey(verdict: 'use' | 'hold' | 'leave'): void {
    const { state } = this;
    if (state.phase !== 'ready' && state.phase !== 'holding') return;
    const { leg } = state;
    if (verdict === 'use') {
      if (!leg.isRefused) this.patience.onHoldEnded();
      return this.enter({ phase: 'ready', leg });
    }
    if (verdict === 'hold' && state.phase === 'holding') return;
    const drain = new Drain(this.conversation, leg, verdict === 'leave', this.owner);
    this.enter({ phase: verdict === 'hold' ? 'holding' : 'leaving', leg, drain });
    drain.step();
  }

  private isShutdownInFlight(): boolean {
    const { queue } = this.conversation;
    for (let number = queue.head; number < queue.sent; number++) {
      if (queue.kindOf(number) === Kind.Shutdown) return true;
    }
    return false;
  }
}
