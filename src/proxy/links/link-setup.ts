/**
 * Prepares a new link for a client, in steps: check the server's protected mode, log in, settle the commands that were in flight, verify
 * that the server has the client's writes, and restore the state of the connection. A step that has nothing to do takes no time.
 */
import { PROXY_PING } from '../../base/resp/well-known-names.js';
import { isLastingRefusal, refusalOf } from '../commands/retryable-errors.js';
import { errorTextOf, isErrorReply } from '../framing/reply-scanner.js';
import { resubscribe } from '../messages/resubscription.js';
import { PROTECTED } from '../proxy-replies.js';
import type { SessionReport } from '../in-flight/resolve-after-disconnect.js';
import type { MonitoredServer } from '../servers/monitored-server.js';
import type { ProxySession } from '../sessions/proxy-session.js';
import { isListening, type ClientContext } from '../state/client-context.js';
import { idInHello } from '../state/state-recorder.js';
import { withReceiverId } from '../state/client-tracking.js';
import type { ReplyHandler } from './link-writer.js';
import { rewritten } from './command-rewriting.js';
import type { ServerLink } from './server-link.js';

/**
 * The errors after which a request is retried: the server is running a script, or its durable group has not confirmed the response in time.
 */
const RETRYABLE_ERRORS = /^(?:BUSY|UNCONFIRMED) /;

export interface SetupOwner {
  readonly hasLostCommands: boolean;
  /** The commands before this number were in flight when a server was lost. */
  readonly suspectEnd: number;
  /** Settles the commands that were in flight on the previous link. */
  settle(session: SessionReport | null): void;
  onMismatch(detail: string): void;
  onReady(): void;
  /** Called at the end of an event that does not come from the link. */
  onProgress(): void;
  /**
   * Closes the link and retries.
   * @param next the server for the next link; null if the route may choose
   */
  retryAt(next: MonitoredServer | null, reason: string): void;
  refuseClient(reply: Buffer): void;
  abandon(reason: string): void;
}

export class LinkSetup {
  private pendingReplies = 0;
  private hasRequestedFence = false;
  private afterReplies: () => void = () => undefined;
  /** The command that frees the client's earlier session. */
  private releaseCommand: readonly string[] | null = null;

  constructor(
    private readonly clientContext: ClientContext,
    private readonly link: ServerLink,
    private readonly session: ProxySession,
    private readonly owner: SetupOwner,
  ) {}

  /** Ends with `onReady` of the owner, or with the end of the link. */
  start(): void {
    this.session.dropUnlessOnSideOf(this.link.server);
    this.step(
      () => this.checkProtection(),
      () => this.logInAndRecover(),
    );
  }

  private logInAndRecover(): void {
    const recover = (): void =>
      this.step(
        () => this.recover(),
        () => this.verifyWrites(),
      );
    if (this.session.resumeCommand === null) return this.step(() => this.logIn(), recover);
    // SESSION RESUME is pipelined with the login, which saves a round trip. A refused login closes the link before the response is read.
    this.logIn();
    recover();
  }

  /**
   * The only code that learns which commands in flight have run. Without a session the server cannot know, so any command that was sent may
   * have run.
   */
  private recover(): void {
    const { link, session, owner } = this;
    const { resumeCommand } = session;
    if (resumeCommand === null) {
      // Get the link's id first. The server may have closed the last link because of one of these commands, before sending the id that is
      // needed to find that out.
      if (owner.hasLostCommands) this.request(['HELLO'], (reply) => this.recordId(reply));
      return owner.settle(null);
    }
    // A node of another shard would not know the session.
    this.requestFence();
    this.request(resumeCommand, (reply) => {
      const report = session.readOutcome(link, reply);
      if (report !== null && 'mismatch' in report) return owner.onMismatch(report.mismatch);
      if (report?.writes === 'lost')
        return owner.abandon(`${link.server.name} lacks writes that it got replies for`);
      if (report?.writes === 'kept') this.clientContext.writes.moveTo(link);
      owner.settle(report);
      if (report !== null && !link.isClosed) this.releaseCommand = session.release(report);
    });
  }

  private verifyWrites(): void {
    const { link } = this;
    const { writes, lane } = this.clientContext;
    if (lane?.hasNoSlots === true) writes.forget();
    let isWaiting = false;
    writes.verifyAt(link, (hasWrites) => {
      if (link.isClosed) return;
      if (hasWrites) {
        writes.follow(link);
        this.restore();
      } else {
        this.owner.abandon(`${link.server.name} may lack writes that it got replies for`);
      }
      if (isWaiting) this.owner.onProgress();
    });
    isWaiting = true;
  }

  private restore(): void {
    this.step(
      () => this.restoreIdentity(),
      () =>
        this.step(
          () => this.restoreActivity(),
          () => this.owner.onReady(),
        ),
    );
  }

  /** Calls `then` when all commands that `send` sends have their replies. */
  private step(send: () => void, then: () => void): void {
    this.afterReplies = then;
    send();
    if (this.link.isClosed) return;
    if (this.pendingReplies === 0) then();
    else this.link.writer.flush();
  }

  private request(command: readonly string[] | Buffer, onReply: ReplyHandler): void {
    this.link.writer.request(command, this.awaited(onReply));
  }

  /** Makes the current step wait for a reply. */
  private awaited(onReply: ReplyHandler): ReplyHandler {
    this.pendingReplies++;
    return (reply) => {
      const isTemporary =
        (refusalOf(reply) !== null && !isLastingRefusal(reply, this.link.server.report)) ||
        (isErrorReply(reply) && RETRYABLE_ERRORS.test(errorTextOf(reply)));
      if (isTemporary) this.link.giveUp(errorTextOf(reply));
      else onReply(reply);
      if (--this.pendingReplies === 0 && !this.link.isClosed) this.afterReplies();
    };
  }

  /**
   * Sends a command that restores state, and disconnects the client if it fails, because the client must not continue with a different
   * state than it has set. On a new connection the client gets the server's error itself.
   */
  private requireSuccess(args: readonly string[], onReply?: (reply: Buffer) => void): void {
    this.request(args, (reply) => {
      if (isErrorReply(reply))
        this.owner.abandon(`${this.link.server.name} refuses its ${args[0]}: ${errorTextOf(reply)}`);
      else onReply?.(reply);
    });
  }

  /** The proxy enforces protected mode, because the server sees only the proxy's address. */
  private checkProtection(): void {
    if (!this.clientContext.needsProtection) return;
    this.request(this.link.server.isVedette ? ['PING', PROXY_PING] : ['PING'], (reply) => {
      if (!errorTextOf(reply).startsWith('NOAUTH')) this.owner.refuseClient(PROTECTED);
    });
  }

  private logIn(): void {
    const { login } = this.clientContext.state;
    if (login !== null)
      this.requireSuccess(['AUTH', ...(this.link.server.context.settings.renewLogin?.(login) ?? login)]);
  }

  /** Requests the server's notices about slow commands. No step waits for the reply, so a new client loses no round trip. */
  private requestNotices(): void {
    const { link, owner } = this;
    const { name, queue, route } = this.clientContext;
    if (!link.server.isVedette) return;
    const suspects = Math.max(0, owner.suspectEnd - queue.head);
    link.hasNotices = true;
    link.writer.request(
      ['SESSION', 'WATCH', name, String(suspects), ...(route.isReadOnly ? [] : ['MASTER'])],
      (reply) => {
        link.hasNotices = !isErrorReply(reply);
      },
    );
    link.writer.flush();
  }

  private requestFence(): void {
    const fence = this.hasRequestedFence ? undefined : this.clientContext.lane?.fence();
    this.hasRequestedFence = true;
    if (fence !== undefined) this.request(fence.command, fence.onReply);
  }

  private restoreIdentity(): void {
    this.requestNotices();
    this.clientContext.lane?.onNewLink();
    this.requestFence();
    if (this.releaseCommand !== null) this.request(this.releaseCommand, () => undefined);
    const { clientContext } = this;
    const { protocol, name, database, settings, transaction } = clientContext.state;
    const recordId = (reply: Buffer): void => this.recordId(reply);
    if (protocol !== 2 || name !== '')
      this.requireSuccess(['HELLO', String(protocol), ...(name === '' ? [] : ['SETNAME', name])], recordId);
    // Other links ask for their id together with their first command.
    else if (transaction !== null || isListening(clientContext)) this.request(['HELLO'], recordId);
    if (database !== '0') this.requireSuccess(['SELECT', database]);
    // A server of another version may refuse a setting. That is ignored, because these settings change no reply.
    for (const args of settings.values()) this.request(args, () => undefined);
  }

  private recordId(hello: Buffer): void {
    this.link.clientId = idInHello(hello);
  }

  private restoreActivity(): void {
    const { link, session } = this;
    const { state, queue } = this.clientContext;
    const { transaction, caching } = state;
    // Open the session now, because SESSION OPEN cannot be sent later before the next write.
    if ((transaction !== null || caching?.number === queue.head) && session.mayOpen(link))
      link.writer.openSession(this.awaited((reply) => session.onOpened(link, reply)));
    this.restoreTracking();
    if (link.isClosed) return;
    resubscribe(this.clientContext, link, {
      request: (command, onReply) => this.request(command, onReply),
      requireSuccess: (command, onReply) => this.requireSuccess(command, onReply),
      abandon: (reason) => this.owner.abandon(reason),
    });
    if (!link.isClosed) this.restoreTransaction();
  }

  private restoreTracking(): void {
    const { link, owner } = this;
    const { peer, state, queue } = this.clientContext;
    if (peer.tracking === null) return;
    const { receiver, commands } = peer.tracking;
    if (receiver === 'unknown' || receiver?.isClosed === true)
      return owner.abandon('the receiver of its invalidations is not connected to this proxy');
    const endpoint = receiver === null || receiver === peer ? link : receiver.endpoint;
    if (endpoint?.incarnation !== link.incarnation)
      return owner.retryAt(
        endpoint?.server ?? null,
        'the receiver of the invalidations is not connected yet',
      );
    for (const args of commands) this.requireSuccess(withReceiverId(args, endpoint));
    const { caching, transaction } = state;
    if (caching?.number === (transaction?.firstNumber ?? queue.head)) this.requireSuccess(caching.args);
  }

  private restoreTransaction(): void {
    const { clientContext, link } = this;
    const { transaction } = clientContext.state;
    if (transaction === null) return;
    this.requireSuccess(['MULTI']);
    if (!transaction.isKept || transaction.hasFailed) return;
    // If the server permanently refuses one of the queued commands, it refuses the EXEC too.
    for (const { kind, bytes } of transaction.commands) {
      this.request(rewritten(clientContext, link, kind, bytes) ?? bytes, () => undefined);
    }
  }
}
