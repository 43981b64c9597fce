/**
 * Sends a client's commands on one link. Most go as they are. Some depend on the server that gets them, and are changed each time
 * that they are sent: cursors, timeouts, ids of clients, and the EXEC of a transaction that must not run.
 */
import { isWord } from '../../base/resp/ascii.js';
import { encodeCommand } from '../../base/resp/command-writer.js';
import { PROXY_PING } from '../../base/resp/well-known-names.js';
import { cursorTagOf } from '../commands/scan-cursors.js';
import { changesConnection, Effect, effectOf, isBlocking, Kind } from '../commands/kinds.js';
import { argumentsOf } from '../framing/command-scanner.js';
import { isErrorReply } from '../framing/reply-scanner.js';
import { listen } from '../messages/resubscription.js';
import {
  encodeReply,
  NO_REPLY,
  READ_ONLY_PORT,
  RESERVED_COMMAND,
  STREAM_END_LOST,
  SUBSCRIPTION_IN_TRANSACTION,
  TRANSACTION_FAILED,
  TRANSACTION_NOT_KEPT,
} from '../proxy-replies.js';
import type { MonitoredServer } from '../servers/monitored-server.js';
import type { ProxySession } from '../sessions/proxy-session.js';
import type { BlockedCommand } from '../state/blocked-command.js';
import { type ClientContext, blockedCommandOf } from '../state/client-context.js';
import { idInHello } from '../state/state-recorder.js';
import type { ReplyHandler } from './link-writer.js';
import { mustGuard, rewritten } from './command-rewriting.js';
import type { ServerLink } from './server-link.js';
import { requestStreamEnds } from './xread-id-query.js';
import { WritesWithoutSession } from './writes-without-session.js';

const DISCARD = encodeCommand(['DISCARD']);
const HELLO = encodeCommand(['HELLO']);
const PING = encodeCommand(['PING']);
const MARKED_PING = encodeCommand(['PING', PROXY_PING]);
/** A partial command is sent only in large pieces, because small ones would cost more in system calls than they save. */
const AHEAD_FACTOR = 2;

/** Why the next EXEC must not run. */
type Abort = 'watch lost' | 'failed' | 'not kept';

export interface SenderEvents {
  /**
   * Stops sending on this link.
   * @param next the server for the next link; null if the route may choose
   */
  leave(next: MonitoredServer | null): void;
  becomeTunnel(): void;
  abandon(reason: string): void;
}

export class CommandSender {
  /** The state at the server after the commands that were sent. */
  isInTransaction = false;
  readonly unrecordedWrites = new WritesWithoutSession();
  /** The transaction has a write that no session will count. */
  private queuesWrite = false;
  /** The number of the first write since the client's last WAIT, or of an earlier one; -1 before the first. */
  private firstWrite = -1;
  /** The blocked XREAD whose stream ids this link has requested. */
  private resolvedXread: BlockedCommand | null = null;
  /** The commands up to this kind are sent without inspection. */
  private readonly lastPlainKind: Kind;
  private abort: Abort | null = null;
  /** The transactions for which DISCARD was sent, by the number of their EXEC. */
  private readonly aborted = new Map<number, Abort>();
  /** The transaction has a subscription, whose replies do not fit into the reply to EXEC. */
  private queuesSubscription = false;
  /** Whether the link's id is still to be requested. A server reveals it only after the login. */
  private wantsId = false;

  constructor(
    private readonly clientContext: ClientContext,
    private readonly link: ServerLink,
    private readonly session: ProxySession,
    private readonly events: SenderEvents,
  ) {
    this.lastPlainKind = clientContext.route.isReadOnly ? Kind.Read : Kind.Other;
  }

  /** Null unless a blocking command is in flight. */
  get blockedKind(): Kind | null {
    const { queue, state } = this.clientContext;
    const number = state.blocking?.number ?? -1;
    return number >= queue.head && number < queue.sent ? queue.kindOf(number) : null;
  }

  get hasWritten(): boolean {
    return this.firstWrite >= 0;
  }

  /** Whether the client has the reply to a write of this link that no WAIT has followed. */
  get hasUnconfirmedWrites(): boolean {
    const { queue, state } = this.clientContext;
    return this.firstWrite > state.lastWait && this.firstWrite < queue.head;
  }

  /** The numbers of the EXECs in flight that were replaced by DISCARD. */
  get discarded(): ReadonlySet<number> {
    return new Set(this.aborted.keys());
  }

  /** Whether the command that has arrived in part may be sent before its end is there. */
  get canSendPartial(): boolean {
    const { queue, route } = this.clientContext;
    return (
      queue.sent === queue.tail &&
      this.blockedKind === null &&
      !this.awaitsDiscard &&
      (!route.isReadOnly || queue.partialKind === Kind.Read)
    );
  }

  /** Whether sending waits for the reply to DISCARD. If the user may not call it, the server would queue the later commands. */
  private get awaitsDiscard(): boolean {
    return this.aborted.size > 0;
  }

  /** Adopts the connection state that the link has received in its setup. */
  adoptState(): void {
    const { transaction, isWatching } = this.clientContext.state;
    this.isInTransaction = transaction !== null;
    this.queuesSubscription = transaction?.commands.some(({ kind }) => kind === Kind.Subscription) === true;
    this.queuesWrite = transaction !== null && transaction.effect !== Effect.None;
    if (transaction?.hasFailed === true) this.abort = 'failed';
    else if (transaction?.isKept === false) this.abort = 'not kept';
    else this.abort = isWatching ? 'watch lost' : null;
    this.wantsId = this.link.clientId === null;
  }

  /** Writes the commands that can be sent. No other code sends a client's complete commands to a server. */
  send(): void {
    const { link, session } = this;
    const { queue, state } = this.clientContext;
    // The server may have refused MULTI or DISCARD.
    if (queue.head === queue.sent) this.isInTransaction = state.transaction !== null;
    // Commands after a blocking one wait here. A server would not execute them either, and so their outcome is known if the link breaks.
    while (queue.sent < queue.tail && (state.blocking === null || this.blockedKind === null)) {
      if (this.resolvedXread?.needsStreamEnds === true || this.awaitsDiscard) break;
      if (this.wantsId && queue.kindOf(queue.sent) !== Kind.Login) this.requestId();
      if (!session.prepare(link)) break;
      const first = queue.sent;
      link.writer.sendUpTo(this.endOfPlainCommands());
      session.onSent(first);
      if (queue.sent === queue.tail || !this.sendNext()) break;
    }
    link.writer.flush();
  }

  /** Sends what has arrived of the last command, unless the session makes it wait. */
  sendPartial(): void {
    const { link, session } = this;
    const { queue } = this.clientContext;
    if (this.wantsId) this.requestId();
    if (session.prepare(link) && session.admits(link, queue.partialKind, this.isInTransaction))
      link.writer.sendPartial();
    link.writer.flush();
  }

  /** Sends what has arrived of a large write, so that the two transfers overlap. The server does nothing before its end, and the bytes are kept. */
  sendAhead(): void {
    const { queue, context } = this.clientContext;
    if (queue.sent < queue.tail || queue.unsentPartialBytes < AHEAD_FACTOR * context.knobs.sharedBufferBytes)
      return;
    const isPlainWrite =
      queue.partialKind === Kind.Write && !queue.hasSettled && queue.protocolError === null;
    if (isPlainWrite && this.session.isAttached && this.canSendPartial && this.link.bufferedBytes === 0)
      this.sendPartial();
  }

  /** Sends a PING, so that a dead link is detected. No command may be in flight. */
  ping(onReply?: ReplyHandler): void {
    const { queue, state } = this.clientContext;
    // The PING would be queued, be shown to a monitor, or use up CLIENT CACHING.
    if (state.transaction !== null || state.isMonitor || state.caching?.number === queue.sent) return;
    if (queue.isInsideCommand || !queue.isEmpty) return;
    this.link.writer.request(this.link.server.isVedette ? MARKED_PING : PING, onReply);
    this.link.writer.flush();
  }

  /** The reply for the client, given the server's reply to the oldest command. */
  translateReply(reply: Buffer): Buffer {
    const { state, queue } = this.clientContext;
    const abort = this.aborted.get(queue.head);
    if (abort === undefined) return reply;
    this.aborted.delete(queue.head);
    // The user may lack the permission for DISCARD. Then only the end of the link ends the transaction.
    if (isErrorReply(reply)) this.events.leave(null);
    if (abort === 'failed' || state.transaction?.hasFailed === true) return TRANSACTION_FAILED;
    if (abort === 'not kept') return TRANSACTION_NOT_KEPT;
    return encodeReply(state.protocol === 2 ? '*-1' : '_');
  }

  /** The proxy needs the link's client id to interrupt a blocked command and to query the link. HELLO returns it without any permission. */
  private requestId(): void {
    const { link } = this;
    const { queue, state } = this.clientContext;
    if (this.isInTransaction || queue.isInsideCommand || state.caching?.number === queue.sent) return;
    this.wantsId = false;
    if (link.clientId === null) link.writer.request(HELLO, (reply) => (link.clientId ??= idInHello(reply)));
  }

  private endOfPlainCommands(): number {
    const { queue } = this.clientContext;
    const lastPlainKind = this.session.admitsWrites ? this.lastPlainKind : Kind.Read;
    const { hasSettled } = queue;
    let number = queue.sent;
    for (; number < queue.tail; number++) {
      const kind = queue.kindOf(number);
      if (kind > lastPlainKind || (hasSettled && queue.settled.has(number))) break;
      if (kind !== Kind.Read) this.recordWrite(number, kind);
    }
    return number;
  }

  private recordWrite(number: number, kind: Kind): void {
    if (this.firstWrite <= this.clientContext.state.lastWait) this.firstWrite = number;
    // At a stock server an unknown command may be the write of a module.
    if (
      this.session.isAttached ||
      kind === Kind.Publish ||
      (kind === Kind.Other && this.link.server.isVedette)
    )
      return;
    if (this.isInTransaction) this.queuesWrite = true;
    else this.unrecordedWrites.onSent(number);
  }

  /** Returns false if no further command can be sent now. */
  private sendNext(): boolean {
    const { queue } = this.clientContext;
    const number = queue.sent;
    const kind = queue.kindOf(number);
    // Redis 8 does not answer a failed login while earlier replies are unwritten.
    if ((kind === Kind.Monitor || kind === Kind.Login) && queue.head < number) return false;
    const reply = queue.settled.get(number) ?? this.localReplyTo(kind);
    if (reply === null) return this.sendUnsettled(kind);
    queue.settle(number, reply);
    queue.skip();
    if (isErrorReply(reply) && kind !== Kind.Exec) {
      // The server does not see this error, and would run the transaction without the command.
      if (this.isInTransaction) this.abort = 'failed';
    } else if (reply.length > 0 && (this.isInTransaction || changesConnection(kind))) {
      // The command ran on an earlier link. Only a new link gets the connection state that it has set.
      this.events.leave(null);
      return false;
    }
    return true;
  }

  private localReplyTo(kind: Kind): Buffer | null {
    const { queue, route, state } = this.clientContext;
    // A server does not reply to a second MONITOR.
    if (kind === Kind.Empty || (kind === Kind.Monitor && state.isMonitor && !this.isInTransaction))
      return NO_REPLY;
    if (kind === Kind.Reserved) return RESERVED_COMMAND;
    if (route.isReadOnly && this.isRefusedOnReplicaPort(kind)) return READ_ONLY_PORT;
    // The transaction's EXEC would turn the link into a tunnel, in which the replica port cannot refuse writes.
    if (route.isReadOnly && kind === Kind.Subscription && this.isInTransaction)
      return SUBSCRIPTION_IN_TRANSACTION;
    if (state.blocking?.number === queue.sent && state.blocking.hasLostPosition) return STREAM_END_LOST;
    if (kind !== Kind.Wait || this.isInTransaction) return null;
    // A server confirms only the writes that it has. Those of an earlier link may be lost.
    const mayBeLost = state.doubtedIncarnation !== null && state.doubtedIncarnation !== this.link.incarnation;
    const isUnconfirmed = mayBeLost || (state.hasWrittenElsewhere && !this.hasWritten);
    state.hasWrittenElsewhere = false;
    if (!isUnconfirmed) return null;
    return encodeReply(isWord(argumentsOf(queue.bytesOf(queue.sent))[0], 'wait') ? ':0' : '*2\r\n:0\r\n:0');
  }

  private isRefusedOnReplicaPort(kind: Kind): boolean {
    if (
      kind === Kind.Write ||
      kind === Kind.BlockingWrite ||
      kind === Kind.Publish ||
      kind === Kind.ScriptFlush
    )
      return true;
    const mayWrite = effectOf(kind) === Effect.Outside || kind === Kind.Tunnel;
    return mayWrite && mustGuard(this.clientContext, this.link);
  }

  private sendUnsettled(kind: Kind): boolean {
    const { link, session, clientContext } = this;
    const { queue } = clientContext;
    if (kind === Kind.Http || kind === Kind.Tunnel || this.executesSubscription(kind)) {
      if (queue.head < queue.sent || link.writer.nextInternalRequest !== null) return false;
      if (kind === Kind.Http || this.abort !== null)
        this.events.abandon('it has sent a command that the proxy cannot pass on');
      else this.events.becomeTunnel();
      return false;
    }
    if (kind === Kind.Scan && this.movesToServerOfCursor()) return false;
    if (!session.admits(link, kind, this.isInTransaction)) return false;
    if (effectOf(kind) !== Effect.None) this.recordWrite(queue.sent, kind);
    if (kind === Kind.Subscription && !this.isInTransaction) listen(clientContext, link);
    if (kind === Kind.Login) this.wantsId = link.clientId === null;
    let replacement: Buffer | null;
    if (isBlocking(kind) && !this.isInTransaction) {
      const nowMs = clientContext.context.platform.clock.monotonicMs();
      const blocked = blockedCommandOf(clientContext, queue.sent, nowMs);
      if (blocked.needsStreamEnds) {
        requestStreamEnds(clientContext, link, (this.resolvedXread = blocked));
        return false;
      }
      replacement = blocked.send(queue.bytesOf(queue.sent), nowMs);
    } else {
      replacement =
        this.followTransaction(kind) ?? rewritten(clientContext, link, kind, queue.bytesOf(queue.sent));
    }
    if (replacement === null) link.writer.sendUpTo(queue.sent + 1);
    else link.writer.sendRewritten(replacement);
    session.onSent(queue.sent - 1);
    return true;
  }

  private executesSubscription(kind: Kind): boolean {
    const { queue, state } = this.clientContext;
    if (kind !== Kind.Exec || !this.isInTransaction || !this.queuesSubscription || this.abort !== null)
      return false;
    return queue.head < queue.sent || state.transaction?.hasFailed !== true;
  }

  private movesToServerOfCursor(): boolean {
    const { queue, route } = this.clientContext;
    if (!route.isReadOnly || this.isInTransaction) return false;
    const tag = cursorTagOf(argumentsOf(queue.bytesOf(queue.sent)));
    const server = tag === this.link.incarnation.cursorTag ? null : route.serverOfCursor(tag);
    if (server !== null) this.events.leave(server);
    return server !== null;
  }

  /** Tracks the transaction state. Returns DISCARD to replace an EXEC that must not run. */
  private followTransaction(kind: Kind): Buffer | null {
    const { abort, isInTransaction } = this;
    const ends = kind === Kind.Reset || (isInTransaction && (kind === Kind.Exec || kind === Kind.Discard));
    if (kind === Kind.Subscription && isInTransaction) this.queuesSubscription = true;
    if (kind === Kind.Multi) this.isInTransaction = true;
    if (kind === Kind.Exec && this.queuesWrite && abort === null && !this.session.isAttached)
      this.unrecordedWrites.onSent(this.clientContext.queue.sent);
    if (ends) this.isInTransaction = this.queuesSubscription = this.queuesWrite = false;
    if (ends || (kind === Kind.Unwatch && !isInTransaction)) this.abort = null;
    if (kind !== Kind.Exec || !isInTransaction || abort === null) return null;
    this.aborted.set(this.clientContext.queue.sent, abort);
    return DISCARD;
  }
}
