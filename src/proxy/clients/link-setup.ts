/**
 * Prepares a new link for a client, in steps: check the server's protection, log in, settle the commands that were in flight, and
 * make the state of the connection again. A step that has nothing to do takes no time.
 */
import { refusalOf } from '../commands/refusals.js';
import { errorTextOf, isErrorReply } from '../framing/reply-scanner.js';
import { PROTECTED } from '../own-replies.js';
import { OPEN } from '../sessions/proxy-session.js';
import type { ProxyClient } from './proxy-client.js';
import type { ServerLink } from './server-link.js';
import { idInHello } from './state-changes.js';
import { withReceiverId } from './tracking.js';

/** The server runs a script, or the replicas of its durable group have not confirmed the answer in time. */
const ASK_AGAIN = /^(?:BUSY|UNCONFIRMED) /;

export class LinkSetup {
  private pendingReplies = 0;
  private afterReplies: () => void = () => undefined;
  /** The command that frees the client's earlier session. */
  private forgetting: readonly string[] | null = null;

  constructor(
    private readonly client: ProxyClient,
    private readonly link: ServerLink,
  ) {}

  /** Ends with `onReady` of the client's upstream, or with the end of the link. */
  start(): void {
    this.step(
      () => this.checkProtection(),
      () =>
        this.step(
          () => this.logIn(),
          () =>
            this.step(
              () => this.recover(),
              () => this.restore(),
            ),
        ),
    );
  }

  /**
   * The one place that learns which commands in flight have run. Without a session the server cannot tell, so any command that was
   * sent may have run.
   */
  private recover(): void {
    const { client, link } = this;
    const { session, upstream } = client;
    const { question } = session;
    if (question === null) return upstream.settle(upstream.lost?.sentEnd ?? 0);
    this.ask(question, (reply) => (this.forgetting = session.onOutcome(link, reply)));
  }

  private restore(): void {
    this.step(
      () => this.restoreIdentity(),
      () =>
        this.step(
          () => this.restoreActivity(),
          () => this.client.upstream.onReady(),
        ),
    );
  }

  /** Calls `then` when all commands that `send` sends have their replies. */
  private step(send: () => void, then: () => void): void {
    this.afterReplies = then;
    send();
    if (this.link.isClosed) return;
    if (this.pendingReplies === 0) then();
    else this.link.output.flush();
  }

  private ask(command: readonly string[] | Buffer, onReply: (reply: Buffer) => void): void {
    this.pendingReplies++;
    this.link.request(command, (reply) => {
      const isTemporary =
        refusalOf(reply) !== null || (isErrorReply(reply) && ASK_AGAIN.test(errorTextOf(reply)));
      if (isTemporary) this.client.upstream.lose(errorTextOf(reply));
      else onReply(reply);
      if (--this.pendingReplies === 0 && !this.link.isClosed) this.afterReplies();
    });
  }

  /** A client must not go on with another state than it has set. On a new connection it gets the server's error itself. */
  private demand(args: readonly string[], onReply?: (reply: Buffer) => void): void {
    this.ask(args, (reply) => {
      if (isErrorReply(reply))
        this.client.abandon(`${this.link.server.name} refuses its ${args[0]}: ${errorTextOf(reply)}`);
      else onReply?.(reply);
    });
  }

  /** The server takes the proxy for the client, so its own protected mode may not apply. */
  private checkProtection(): void {
    if (!this.client.needsProtection) return;
    this.ask(['PING'], (reply) => {
      if (!errorTextOf(reply).startsWith('NOAUTH')) this.client.close(PROTECTED);
    });
  }

  private logIn(): void {
    const { login } = this.client.state;
    if (login !== null) this.demand(['AUTH', ...login]);
  }

  private restoreIdentity(): void {
    if (this.forgetting !== null) this.ask(this.forgetting, () => undefined);
    const { protocol, name, database, settings, toldId } = this.client.state;
    if (protocol !== 2 || name !== '' || toldId !== null) {
      const hello = ['HELLO', String(protocol), ...(name === '' ? [] : ['SETNAME', name])];
      this.demand(hello, (reply) => (this.link.clientId = idInHello(reply)));
    }
    if (database !== '0') this.demand(['SELECT', database]);
    // A server of another version may refuse a setting. That is ignored, because these settings change no reply.
    for (const args of settings.values()) this.ask(args, () => undefined);
  }

  private restoreActivity(): void {
    const { client, link } = this;
    const { subscriptions, isMonitor, transaction, caching } = client.state;
    // Later there is no place for SESSION OPEN before the next write.
    const opens =
      (transaction !== null || caching?.number === client.queue.head) && client.session.mayOpen(link);
    if (opens) this.ask(OPEN, (reply) => client.session.onOpened(link, reply, this.pendingReplies - 1));
    this.restoreTracking();
    if (isMonitor) this.demand(['MONITOR']);
    for (const [command, channels] of Object.entries(subscriptions)) {
      for (const channel of channels) this.demand([command, channel]);
    }
    this.restoreTransaction();
  }

  private restoreTracking(): void {
    const { client, link } = this;
    const { tracking, caching, transaction } = client.state;
    if (tracking === null) return;
    const { receiver } = tracking;
    if (receiver === 'unknown' || receiver?.isClosed === true) {
      client.abandon('the receiver of its invalidations is not connected to this proxy');
      return;
    }
    const receiverLink = receiver?.upstream.link;
    if (
      receiver !== null &&
      receiver !== client &&
      (receiverLink?.isReady !== true || receiverLink.term !== link.term)
    ) {
      client.upstream.loseAndMoveTo(
        receiverLink?.server ?? null,
        'the receiver of the invalidations is not connected yet',
      );
      return;
    }
    for (const args of tracking.commands) this.demand(withReceiverId(args, receiver));
    if (caching?.number === (transaction?.firstNumber ?? client.queue.head)) this.demand(caching.args);
  }

  private restoreTransaction(): void {
    const { state, sender } = this.client;
    const { transaction } = state;
    if (transaction === null) return;
    this.demand(['MULTI']);
    if (!transaction.isKept || transaction.hasFailed) return;
    // If the server refuses one of them for good, it refuses the EXEC too.
    for (const { kind, bytes } of transaction.commands) {
      this.ask(sender.rewritten(this.link, kind, bytes) ?? bytes, () => undefined);
    }
  }
}
