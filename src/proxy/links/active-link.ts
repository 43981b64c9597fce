/** One link of a client to a server, with the components that live and end with it. Nothing here refers to another link of the client. */
import { sameAddress, type HostAndPort } from '../../client/address.js';
import type { StalledCommand } from '../../failover/detection/stalled-command-file.js';
import { Kind } from '../commands/kinds.js';
import { blameFor } from '../in-flight/poison-commands.js';
import type { LostLink } from '../in-flight/resolve-after-disconnect.js';
import type { MonitoredServer } from '../servers/monitored-server.js';
import type { ProxySession } from '../sessions/proxy-session.js';
import { isListening, type ClientContext } from '../state/client-context.js';
import { inspectorOf, type LinkStatusQuery } from './link-status-query.js';
import { LinkLivenessMonitor } from './link-liveness-monitor.js';
import { ReplyRouter, type RouterEvents } from './reply-router.js';
import { CommandSender, type SenderEvents } from './command-sender.js';
import { ServerLink, type LinkOwner } from './server-link.js';
import type { EndCause, Expectation } from './link-diagnosis.js';

export type ActiveLinkOwner = LinkOwner & SenderEvents & Omit<RouterEvents, 'translateReply'>;

export class ActiveLink {
  readonly link: ServerLink<ReplyRouter>;
  readonly sender: CommandSender;
  readonly inspector: LinkStatusQuery;
  readonly watch: LinkLivenessMonitor;
  private hasCheckedLogin = false;
  private readonly migrationRouteCount: number | null;

  constructor(
    private readonly clientContext: ClientContext,
    private readonly session: ProxySession,
    server: MonitoredServer,
    owner: ActiveLinkOwner,
  ) {
    const { context } = clientContext;
    this.migrationRouteCount = server.context.isSource ? (context.forwarding?.changeCount ?? null) : null;
    const events: RouterEvents = {
      translateReply: (reply) => this.sender.translateReply(reply),
      onRejected: (reply) => owner.onRejected(reply),
      onMismatch: (detail) => owner.onMismatch(detail),
      onProtocolError: (reply) => owner.onProtocolError(reply),
    };
    this.link = new ServerLink(
      clientContext,
      server,
      owner,
      (link) => new ReplyRouter(clientContext, link, session, events),
    );
    this.sender = new CommandSender(clientContext, this.link, session, owner);
    this.inspector = inspectorOf(context, server);
    this.inspector.refresh();
    this.watch = new LinkLivenessMonitor(this.link, this.inspector, () => {
      context.log.notice(`The link of the client ${clientContext.name} to ${server.name} is dead`);
      // Interrupt a blocked pop, because the server may not notice the close, and would give the next element to this link.
      if (this.sender.blockedKind === Kind.BlockingWrite) this.interrupt();
      this.link.giveUp('the link is dead');
      this.link.carrier?.suspect();
      owner.onProgress();
    });
  }

  /** After a refused command nothing more is sent. */
  get isRefused(): boolean {
    return this.link.reader.refused !== null;
  }

  /** Whether the refusal may come from the fence of a migration of whose switch the proxy has not heard. */
  get mayHaveMissedSwitch(): boolean {
    const { forwarding } = this.clientContext.context;
    return this.link.reader.mayHaveMetFence && this.migrationRouteCount === forwarding?.changeCount;
  }

  /** Whether all commands that were sent have their complete replies. */
  get isDrained(): boolean {
    const { queue } = this.clientContext;
    return queue.head === queue.sent && !this.link.isStreaming;
  }

  /** Whether another process has taken the server's address, for example after a reboot that closed no connection. */
  get isOrphaned(): boolean {
    const { link } = this;
    return link.server.incarnation.cursorTag !== link.incarnation.cursorTag;
  }

  /** Sends the commands that can be sent, and gives the client the replies that need no server. */
  sendCommands(mayContinue: () => boolean): void {
    const { queue, replies } = this.clientContext;
    // A command may wait for one that the proxy answers itself.
    for (let head = -1; head !== queue.head && mayContinue();) {
      head = queue.head;
      this.sender.send();
      if (!queue.hasSettled || !mayContinue()) return;
      replies.deliverSettled(queue.sent);
      this.link.reader.inspectNextReply();
    }
  }

  /** Checks whether the client is logged in. Called while a large command arrives and none is in flight. */
  checkLogin(): void {
    const { queue, state } = this.clientContext;
    if (this.hasCheckedLogin || state.login !== null || this.session.isAttached) return;
    this.hasCheckedLogin = true;
    this.sender.ping((reply) => queue.refuseWithoutLogin(reply));
  }

  /** Ends the blocking command with an error, which proves that it has popped nothing. */
  interrupt(): void {
    const { link } = this;
    if (link.clientId === null || this.isOrphaned) return;
    link.reader.hasInterrupted = true;
    link.server.unblock(link.clientId);
  }

  /** Called each second while the client's commands may use the link. */
  tick(): void {
    const { link, sender, watch } = this;
    const { queue } = this.clientContext;
    const isBlocked = sender.blockedKind !== null && queue.head + 1 === queue.sent;
    let expected: Expectation | null = isBlocked ? 'end of block' : 'reply';
    if (this.isDrained && link.writer.nextInternalRequest === null) expected = null;
    watch.tick(expected);
    if (link.isClosed || this.isRefused) return;
    this.session.confirmIfIdle(link);
    if (expected === null && watch.quietTicks > 0 && isListening(this.clientContext)) sender.ping();
  }

  /** Handles a member's report that its server is stuck in a command, which may be one of this link. */
  onStall(server: HostAndPort, { command, clientId, client }: StalledCommand): void {
    const { link, clientContext } = this;
    // The reply with the link's id may be stuck behind the command.
    const isThisLink =
      link.clientId === null ? client.startsWith(`${clientContext.name} `) : link.clientId === clientId;
    if (isThisLink && sameAddress(link.server.address, server))
      link.reader.running = {
        name: command.split('|')[0],
        sentEnd: clientContext.queue.sent,
        slowSinceMs: null,
      };
  }

  /**
   * What is known about the commands in flight when the link ends; null if there are none.
   * @param suspectEnd the commands before this number were in flight when another server was lost
   */
  toLostLink(cause: EndCause, suspectEnd: number): LostLink | null {
    const { link } = this;
    const { queue, context } = this.clientContext;
    // The start of the next command may have been sent and forgotten, whether or not its end has arrived since.
    if (queue.head === queue.sent && queue.isKept(queue.sent)) return null;
    const isBlind = !link.hasNotices && !this.isRefused;
    const blame =
      blameFor(link.reader.running, cause !== 'given up', context.platform.clock.monotonicMs()) ??
      (isBlind ? { end: suspectEnd, name: null } : null);
    return {
      incarnation: this.link.incarnation,
      sentEnd: queue.sent,
      replies: this.link.reader.refused?.replies ?? new Map(),
      discarded: this.sender.discarded,
      marksRefusals: this.session.marksRefusals,
      blame,
      wasInterrupted: link.reader.hasInterrupted,
      migrationRouteCount: this.migrationRouteCount,
    };
  }
}
