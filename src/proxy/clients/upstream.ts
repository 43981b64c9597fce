/** Keeps one client linked to the server that its route names: connects, waits, leaves a server, and gives up at the limits. */
import type { Timer } from '../../platform/platform.js';
import { Kind } from '../commands/kinds.js';
import { errorTextOf } from '../framing/reply-scanner.js';
import { noMaster } from '../own-replies.js';
import type { WatchedServer } from '../servers/watched-server.js';
import { failUpTo, settleInFlight, type LostLink } from './in-flight.js';
import { LinkSetup } from './link-setup.js';
import type { ProxyClient } from './proxy-client.js';
import { ServerLink } from './server-link.js';
import { flushCache } from './tracking.js';

/** The delays between attempts that bring no progress. The first attempt is made at once. */
const FIRST_RETRY_MS = 5;
const LAST_RETRY_MS = 250;
/** A link that has lasted this long was no failed attempt, even if no command got its reply. */
const STABLE_MS = 1000;
/** While a client holds or leaves, its link is looked at this often. */
const DRAIN_STEP_MS = 50;
/** A server that is left has this long for each of the outstanding replies. */
const DRAIN_PATIENCE_MS = 1000;

export class Upstream {
  link: ServerLink | null = null;
  /** The last link, until its commands in flight are settled. */
  lost: LostLink | null = null;
  /** Whether the proxy has asked the server to end this client's blocking command. */
  hasInterrupted = false;
  /** The route's decision about a link that is ready. */
  private verdict: 'use' | 'hold' | 'leave' = 'use';
  private preferred: WatchedServer | null = null;
  /** The server of a link that has ended must confirm its role before it gets another one. */
  private suspect: WatchedServer | null = null;
  private rechecked: WatchedServer | null = null;
  private problem = '';

  private attempts = 0;
  private retry: Timer | null = null;
  private headAtLoss = -1;
  private readyAtMs = Infinity;
  private waitingSinceMs: number | null = null;
  private deadline: Timer | null = null;
  private drain: Timer | null = null;
  private drainedHead = 0;
  private drainedAtMs = 0;

  constructor(private readonly client: ProxyClient) {}

  /** The link on which new commands can be sent; null if they have to wait. */
  get usableLink(): ServerLink | null {
    const { link } = this;
    return link !== null && link.isReady && this.verdict === 'use' && this.client.replies.refused === null
      ? link
      : null;
  }

  get isLeaving(): boolean {
    return this.verdict !== 'use';
  }

  /** Whether commands wait for a master, and not just for a connection or the end of a short hold. */
  get hasNoServer(): boolean {
    const { route } = this.client;
    return this.link?.isReady !== true && !route.isHolding && (this.attempts > 1 || route.choose() === null);
  }

  /** The tag of the server whose replies the client is getting. */
  get cursorTag(): number {
    return (this.lost ?? this.link)?.term.cursorTag ?? 0;
  }

  /** Takes the next step for a client that has no usable link. */
  advance(): void {
    const { client, link } = this;
    if (link?.isReady === true) {
      if (this.verdict !== 'leave' || client.queue.head < client.queue.sent || link.isStreaming) return;
      this.lose('the client has left it');
    }
    if (client.isClosed) return;
    if (client.hasCommands) this.startWaiting();
    if (this.link === null && (client.needsLink || this.lost !== null)) this.connect();
  }

  onRouteChange(): void {
    const { link, client } = this;
    this.retry?.cancel();
    this.retry = null;
    if (link === null) return;
    const verdict = client.route.verdictOn(link.server);
    if (link.isReady) this.setVerdict(verdict);
    else if (verdict === 'leave') this.lose('it is not the right server any more');
  }

  /** Goes to another server when the commands in flight have their replies. */
  moveTo(server: WatchedServer): void {
    this.preferred = server;
    this.setVerdict('leave');
  }

  loseAndMoveTo(server: WatchedServer | null, reason: string): void {
    this.preferred = server;
    this.lose(reason);
  }

  /** Sends nothing more on this link. */
  leaveAtOnce(): void {
    if (this.link?.isReady === true) this.setVerdict('leave');
  }

  onReady(): void {
    const { client, link } = this;
    if (link === null) return;
    link.isReady = true;
    this.readyAtMs = this.nowMs();
    this.deadline?.cancel();
    this.deadline = null;
    client.sender.onLinkReady();
    flushCache(client);
    this.setVerdict(client.route.verdictOn(link.server));
  }

  /** The server does not accept the connection, and has executed nothing. */
  onRejected(reply: Buffer): void {
    const { client } = this;
    if (client.queue.head === 0) {
      client.close(reply);
      return;
    }
    client.queue.rewind();
    this.lose(errorTextOf(reply));
  }

  /** Ends the link. Its commands in flight are settled when the next link is there. */
  lose(reason: string): void {
    const { client, link } = this;
    if (link === null) return;
    const { queue } = client;
    if (client.isTunnel || link.isStreaming || this.isShutdownInFlight()) {
      client.abandon(`${link.server.name}: ${reason}`);
      return;
    }
    client.output.flush();
    const refused = client.replies.onLinkEnded();
    if (link.isReady && (queue.head < queue.sent || !queue.isKept(queue.tail))) {
      this.lost = { term: link.term, sentEnd: queue.sent, refused };
    }
    queue.rewind();
    this.problem = `${link.server.name}: ${reason.replace(/\.$/, '')}.`;
    this.suspect = link.server;
    this.endLink();
    this.delayNextAttempt();
    for (const tracker of client.trackers) if (tracker !== client) tracker.onReceiverLost();
  }

  /** Settles the commands that were in flight. @param notRunFrom see {@link settleInFlight} */
  settle(notRunFrom: number): void {
    const { client, lost } = this;
    if (lost === null) return;
    settleInFlight(client, lost, notRunFrom, this.link?.term ?? null);
    client.replies.deliverSettled();
    this.lost = null;
  }

  /** Answers all commands that wait with an error. @param limit the limit that was reached */
  giveUp(limit: string): void {
    const { client } = this;
    const { queue, route, context } = client;
    const problem = route.choose() === null ? route.problem : this.problem;
    // A link that is being prepared has got a state that these errors change.
    this.lose('it does not answer');
    this.settle(this.lost?.sentEnd ?? 0);
    const changesState = client.waitsToChangeState();
    const error = noMaster(limit, problem === '' ? 'The master does not answer.' : problem);
    context.counters.expiredCommands += failUpTo(
      client,
      queue.tail + (queue.hasPartial && client.isOverLimit ? 1 : 0),
      error,
    );
    client.replies.deliverSettled();
    this.stopWaiting();
    this.attempts = 0;
    if (changesState) client.abandon('no master has taken its login or its choice of a database');
  }

  close(): void {
    this.endLink();
    this.stopWaiting();
    this.retry?.cancel();
  }

  private connect(): void {
    const { client, preferred } = this;
    if (this.retry !== null) return;
    const server =
      preferred !== null && client.route.verdictOn(preferred) === 'use' ? preferred : client.route.choose();
    if (server === null) return;
    if (server === this.suspect) {
      this.recheck(server);
      return;
    }
    this.preferred = null;
    const link: ServerLink = new ServerLink(client, server, () => {
      new LinkSetup(client, link).start();
      client.advance();
    });
    this.link = link;
  }

  private recheck(server: WatchedServer): void {
    if (this.rechecked === server) return;
    this.rechecked = server;
    server.recheck(() => {
      if (this.rechecked === server) this.rechecked = null;
      if (this.suspect === server) this.suspect = null;
      this.client.advance();
    });
  }

  private endLink(): void {
    this.client.session.onLinkEnded();
    this.link?.close();
    this.link = null;
    this.verdict = 'use';
    this.hasInterrupted = false;
    this.drain?.cancel();
    this.drain = null;
  }

  private isShutdownInFlight(): boolean {
    const { queue } = this.client;
    for (let number = queue.head; number < queue.sent; number++) {
      if (queue.kindOf(number) === Kind.Shutdown) return true;
    }
    return false;
  }

  private delayNextAttempt(): void {
    const { queue, context } = this.client;
    if (queue.head !== this.headAtLoss || this.nowMs() - this.readyAtMs > STABLE_MS) {
      this.attempts = 0;
      if (this.readyAtMs !== Infinity) this.stopWaiting();
    }
    this.headAtLoss = queue.head;
    this.readyAtMs = Infinity;
    if (this.attempts++ === 0) return;
    const delayMs = Math.min(LAST_RETRY_MS, FIRST_RETRY_MS * 2 ** (this.attempts - 2));
    this.retry = context.platform.timers.after(delayMs, () => {
      this.retry = null;
      this.client.advance();
    });
  }

  private startWaiting(): void {
    if (this.deadline !== null) return;
    const { platform, settings } = this.client.context;
    this.waitingSinceMs ??= this.nowMs();
    const remainingMs = Math.max(0, this.waitingSinceMs + settings.maxWaitMs - this.nowMs());
    this.deadline = platform.timers.after(remainingMs, () => {
      this.giveUp(`within ${settings.maxWaitMs} ms`);
      this.client.advance();
    });
  }

  private stopWaiting(): void {
    this.waitingSinceMs = null;
    this.deadline?.cancel();
    this.deadline = null;
  }

  private setVerdict(verdict: 'use' | 'hold' | 'leave'): void {
    if (this.verdict === verdict || this.verdict === 'leave') return;
    this.verdict = verdict;
    this.drain?.cancel();
    this.drain = null;
    if (verdict === 'use') return;
    const { client } = this;
    this.drainedHead = client.queue.head;
    this.drainedAtMs = this.nowMs();
    this.drain = client.context.platform.timers.every(DRAIN_STEP_MS, () => {
      this.continueDraining();
      client.advance();
    });
    this.continueDraining();
  }

  /** Ends a blocking command, which would keep the client at the server. Gives up a server that does not answer. */
  private continueDraining(): void {
    const { client, link } = this;
    if (link === null) return;
    const { queue, sender } = client;
    const { blockedKind } = sender;
    // The command may not have reached the server yet, so this is repeated.
    if (blockedKind === Kind.BlockingWrite && link.clientId !== null) {
      this.hasInterrupted = true;
      link.server.unblock(link.clientId);
    }
    if (queue.head !== this.drainedHead || client.isSlow) {
      this.drainedHead = queue.head;
      this.drainedAtMs = this.nowMs();
    }
    if (this.verdict !== 'leave' || (queue.head === queue.sent && !link.isStreaming)) return;
    const isOnlyReading =
      blockedKind !== null && blockedKind !== Kind.BlockingWrite && queue.head + 1 === queue.sent;
    if (
      isOnlyReading ||
      client.isTunnel ||
      link.server.isSilent ||
      this.nowMs() - this.drainedAtMs > DRAIN_PATIENCE_MS
    ) {
      this.lose('the client has left it');
    }
  }

  private nowMs(): number {
    return this.client.context.platform.clock.monotonicMs();
  }
}
