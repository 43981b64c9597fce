/**
 * Sends a client's commands on its link. Most go as they are. Some depend on the server that gets them, and are changed here, each time
 * that they are sent: cursors, timeouts, ids of clients, and the EXEC of a transaction that must not run.
 */
import { isWord, toLowerAscii } from '../../resp/ascii.js';
import { encodeCommand } from '../../resp/command-writer.js';
import { cursorTagOf, withServerCursor } from '../commands/cursors.js';
import { Effect, effectOf, isBlocking, Kind } from '../commands/kinds.js';
import { withRemainingTimeout } from '../commands/timeouts.js';
import { argumentsOf } from '../framing/command-scanner.js';
import { isErrorReply } from '../framing/reply-scanner.js';
import {
  encodeReply,
  NO_REPLY,
  READ_ONLY_PORT,
  RESERVED_COMMAND,
  TRANSACTION_FAILED,
  TRANSACTION_NOT_KEPT,
} from '../own-replies.js';
import type { ProxyClient } from './proxy-client.js';
import type { ServerLink } from './server-link.js';
import { idInHello } from './state-changes.js';
import { receiverNamedIn, withReceiverId } from './tracking.js';

const DISCARD = encodeCommand(['DISCARD']);
const REPLY_ON = encodeCommand(['CLIENT', 'REPLY', 'ON']);
const REPLY_MODES: ReadonlySet<string> = new Set(['on', 'off', 'skip']);

/** Why the next EXEC must not run. */
type Abort = 'watch lost' | 'failed' | 'not kept';

export class Sender {
  /** The commands up to this kind are sent without a look. */
  private readonly lastPlainKind: Kind;
  /** The state at the server after the commands that were sent. */
  isInTransaction = false;
  private abort: Abort | null = null;
  /** The transactions for which DISCARD was sent, by the number of their EXEC. */
  private readonly aborted = new Map<number, Abort>();
  /**
   * The last blocking command. Later commands wait in the proxy until it has its reply. A server would not execute them either, and
   * so their outcome is known if the link breaks.
   */
  private blocking: { readonly number: number; readonly startedAtMs: number } | null = null;
  private hasAskedForId = false;
  /** Whether a write was sent on this link, and on an earlier one since the last WAIT. */
  private hasWritten = false;
  private hasWrittenElsewhere = false;

  constructor(private readonly client: ProxyClient) {
    this.lastPlainKind = client.route.isReadOnly ? Kind.Read : Kind.Other;
  }

  /** The kind of the blocking command in flight; null if there is none. */
  get blockedKind(): Kind | null {
    const { queue } = this.client;
    const number = this.blocking?.number ?? -1;
    return number >= queue.head && number < queue.sent ? queue.kindOf(number) : null;
  }

  /** Takes over the state that a new link has got. */
  onLinkReady(): void {
    const { transaction, isWatching } = this.client.state;
    this.isInTransaction = transaction !== null;
    if (transaction?.hasFailed === true) this.abort = 'failed';
    else if (transaction?.isKept === false) this.abort = 'not kept';
    else this.abort = isWatching ? 'watch lost' : null;
    this.aborted.clear();
    this.hasAskedForId = false;
    this.hasWrittenElsewhere ||= this.hasWritten;
    this.hasWritten = false;
  }

  /** Writes the commands that can be sent. This is the only place where a client's whole commands go to a server. */
  send(link: ServerLink): void {
    const { queue, session } = this.client;
    while (queue.sent < queue.tail && (this.blocking === null || this.blockedKind === null)) {
      if (!session.prepare(link)) break;
      queue.sendUpTo(this.endOfPlainCommands(), link.output);
      session.noteSent();
      if (queue.sent === queue.tail || !this.sendNext(link)) break;
    }
    link.output.flush();
  }

  /** Whether the command that has arrived in part may be sent before its end is there. */
  get canSendPartial(): boolean {
    const { queue, route } = this.client;
    return (
      queue.sent === queue.tail &&
      this.blockedKind === null &&
      (!route.isReadOnly || queue.partialKind === Kind.Read)
    );
  }

  /** Returns false if the session lets such a command wait. */
  admitsPartial(link: ServerLink): boolean {
    const { queue, session } = this.client;
    return session.prepare(link) && session.admits(link, queue.partialKind, this.isInTransaction);
  }

  /** The reply for the client, given the server's reply to a command. */
  replyInPlaceOf(reply: Buffer, number = this.client.queue.head): Buffer {
    const { state, upstream } = this.client;
    const abort = this.aborted.get(number);
    if (abort === undefined) return reply;
    this.aborted.delete(number);
    // The user may lack the permission for DISCARD. Then only the end of the link ends the transaction.
    if (isErrorReply(reply)) upstream.leaveAtOnce();
    if (abort === 'failed' || state.transaction?.hasFailed === true) return TRANSACTION_FAILED;
    if (abort === 'not kept') return TRANSACTION_NOT_KEPT;
    return encodeReply(state.protocol === 2 ? '*-1' : '_');
  }

  /** The form of a command for this link; null if it goes as it is. */
  rewritten(link: ServerLink, kind: Kind, command: Buffer): Buffer | null {
    const { client } = this;
    switch (kind) {
      case Kind.Scan:
        return encodeCommand(withServerCursor(argumentsOf(command), link.term.cursorTag));
      case Kind.Tracking: {
        const args = argumentsOf(command);
        return encodeCommand(withReceiverId(args, receiverNamedIn(client, args)));
      }
      case Kind.ReplyMode: {
        const args = argumentsOf(command);
        return args.length === 3 && REPLY_MODES.has(toLowerAscii(args[2])) ? REPLY_ON : null;
      }
      case Kind.Eval:
      case Kind.ScriptCall: {
        if (!this.mustGuard(link)) return null;
        const args = argumentsOf(command);
        return encodeCommand(args.with(0, `${args[0]}_RO`));
      }
      default:
        return null;
    }
  }

  private endOfPlainCommands(): number {
    const { queue, session } = this.client;
    const lastPlainKind = session.admitsWrites ? this.lastPlainKind : Kind.Read;
    const hasSettled = queue.settled.size > 0;
    let number = queue.sent;
    for (; number < queue.tail; number++) {
      const kind = queue.kindOf(number);
      if (kind > lastPlainKind || (hasSettled && queue.settled.has(number))) break;
      if (kind !== Kind.Read) this.hasWritten = true;
    }
    return number;
  }

  /** Returns false if the command has to wait. */
  private sendNext(link: ServerLink): boolean {
    const { client } = this;
    const { queue } = client;
    const number = queue.sent;
    const kind = queue.kindOf(number);
    if (kind === Kind.Monitor && queue.head < number) return false;
    const reply = queue.settled.get(number) ?? this.ownReplyTo(link, kind);
    if (reply === null) return this.sendUnsettled(link, kind);
    queue.settled.set(number, reply);
    // The server does not see this error, and would run the transaction without the command.
    if (this.isInTransaction && isErrorReply(reply)) this.abort = 'failed';
    queue.skip();
    return true;
  }

  private ownReplyTo(link: ServerLink, kind: Kind): Buffer | null {
    const { queue, route, state } = this.client;
    // A server does not reply to a second MONITOR.
    if (kind === Kind.Empty || (kind === Kind.Monitor && state.isMonitor)) return NO_REPLY;
    if (kind === Kind.Reserved) return RESERVED_COMMAND;
    if (route.isReadOnly && this.isRefusedOnReplicaPort(link, kind)) return READ_ONLY_PORT;
    if (kind !== Kind.Wait || this.isInTransaction) return null;
    // A server would confirm the writes of this link, which are none. The writes of the earlier link may be lost.
    const isUnconfirmed = this.hasWrittenElsewhere && !this.hasWritten;
    this.hasWrittenElsewhere = false;
    if (!isUnconfirmed) return null;
    return encodeReply(isWord(argumentsOf(queue.bytesOf(queue.sent))[0], 'wait') ? ':0' : '*2\r\n:0\r\n:0');
  }

  private isRefusedOnReplicaPort(link: ServerLink, kind: Kind): boolean {
    if (kind === Kind.Write || kind === Kind.BlockingWrite || kind === Kind.Publish) return true;
    return (effectOf(kind) === Effect.Outside || kind === Kind.Tunnel) && this.mustGuard(link);
  }

  /** Whether the link belongs to the replica port and leads to the master, which would accept writes. */
  private mustGuard(link: ServerLink): boolean {
    return this.client.route.isReadOnly && link.term.role === 'master';
  }

  private sendUnsettled(link: ServerLink, kind: Kind): boolean {
    const { client } = this;
    const { queue } = client;
    if (kind === Kind.Http || this.beginsTunnel(kind)) {
      if (queue.head < queue.sent || link.nextOwnRequest !== null) return false;
      if (kind === Kind.Http || this.abort !== null)
        client.abandon('it has sent a command that the proxy cannot pass on');
      else client.becomeTunnel(link);
      return false;
    }
    if (kind === Kind.Scan && this.movesToServerOfCursor(link)) return false;
    if (!client.session.admits(link, kind, this.isInTransaction)) return false;
    if (effectOf(kind) !== Effect.None) this.hasWritten = true;
    const replacement =
      isBlocking(kind) && !this.isInTransaction
        ? this.beginBlocking(link, kind)
        : (this.followTransaction(kind) ?? this.rewritten(link, kind, queue.bytesOf(queue.sent)));
    if (replacement === null) {
      queue.sendUpTo(queue.sent + 1, link.output);
    } else {
      link.output.add(replacement);
      queue.skip();
    }
    client.session.noteSent();
    return true;
  }

  /** Within a transaction, the replies of these commands do not fit into the reply to EXEC. */
  private beginsTunnel(kind: Kind): boolean {
    return kind === Kind.Tunnel || (kind === Kind.Subscription && this.isInTransaction);
  }

  private movesToServerOfCursor(link: ServerLink): boolean {
    const { queue, route, upstream } = this.client;
    if (!route.isReadOnly || this.isInTransaction) return false;
    const tag = cursorTagOf(argumentsOf(queue.bytesOf(queue.sent)));
    const server = tag === link.term.cursorTag ? null : route.serverOfCursor(tag);
    if (server !== null) upstream.moveTo(server);
    return server !== null;
  }

  /** Returns DISCARD in the place of an EXEC that must not run. */
  private followTransaction(kind: Kind): Buffer | null {
    const { abort, isInTransaction } = this;
    const endsTransaction =
      kind === Kind.Reset || (isInTransaction && (kind === Kind.Exec || kind === Kind.Discard));
    if (kind === Kind.Multi) this.isInTransaction = true;
    if (endsTransaction) this.isInTransaction = false;
    if (endsTransaction || (kind === Kind.Unwatch && !isInTransaction)) this.abort = null;
    if (kind !== Kind.Exec || !isInTransaction || abort === null) return null;
    this.aborted.set(this.client.queue.sent, abort);
    return DISCARD;
  }

  /** Returns the command with the rest of its timeout, if it is sent again. */
  private beginBlocking(link: ServerLink, kind: Kind): Buffer | null {
    const { queue, context } = this.client;
    if (kind === Kind.BlockingWrite && link.clientId === null && !this.hasAskedForId) {
      // CLIENT UNBLOCK needs the id. HELLO tells it, and needs no permission.
      this.hasAskedForId = true;
      link.request(['HELLO'], (reply) => (link.clientId = idInHello(reply)));
    }
    const nowMs = context.platform.clock.monotonicMs();
    if (this.blocking?.number !== queue.sent) {
      this.blocking = { number: queue.sent, startedAtMs: nowMs };
      return null;
    }
    const args = argumentsOf(queue.bytesOf(queue.sent));
    return encodeCommand(withRemainingTimeout(args, nowMs - this.blocking.startedAtMs));
  }
}
