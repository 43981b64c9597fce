/** Decides what each reply on a link is: the reply to a client's command, to a request of the proxy, a refusal, or a message. */
import { describeTag, NO_TAG, readTag, TAG_BYTES } from '../../base/resp/reply-tags.js';
import { Kind } from '../commands/kinds.js';
import {
  asSimpleError,
  isLastingRefusal,
  isRejection,
  isScriptCall,
  isUnconfirmed,
  refusalOf,
  UNBLOCKED_BY_CLIENT,
} from '../commands/retryable-errors.js';
import { exceedsLimits } from '../resources.js';
import { mayComeFromFence } from '../forwarding/fence-errors.js';
import type { ReplyOutput } from '../framing/output.js';
import { beginningOf, errorTextOf, isErrorReply, ReplyType } from '../framing/reply-scanner.js';
import type { RunningCommand } from '../in-flight/poison-commands.js';
import type { CommandQueue } from '../state/command-queue.js';
import type { ClientContext } from '../state/client-context.js';
import { confirmationIn, isMessage } from '../state/subscriptions.js';
import type { ReplyReader, ServerLink } from './server-link.js';

const MONITOR_LINE = /^\+[0-9]+\.[0-9]+ \[/;
/** Notices about commands start with a character below this digit, and write counts with a digit. */
const ZERO = 48;
const PROTOCOL_ERROR = '-ERR Protocol error';

export interface RouterEvents {
  /** The reply for the client, given the server's reply to the oldest command. */
  translateReply(reply: Buffer): Buffer;
  /** The server does not accept the connection, and has executed nothing. */
  onRejected(reply: Buffer): void;
  /** The server cannot read the client's bytes, and closes the connection after this reply. */
  onProtocolError(reply: Buffer): void;
  /** The next reply is not for the command that the proxy expects. */
  onMismatch(detail: string): void;
}

export interface SessionListener {
  readonly isAttached: boolean;
  readonly marksRefusals: boolean;
  onWriteCount(bytes: Buffer, start: number, end: number): void;
}

/**
 * The replies from the first refusal on, such as READONLY. The client does not get them, because the refused command is sent again.
 * They tell which of the later commands of a pipeline have run.
 */
interface Refused {
  /** The first error. */
  readonly text: string;
  readonly replies: Map<number, Buffer>;
  /** The command that the next reply belongs to. */
  next: number;
  totalBytes: number;
}

export class ReplyRouter implements ReplyReader {
  refused: Refused | null = null;
  /** Whether the proxy has asked the server to end the client's blocking command. */
  hasInterrupted = false;
  /** Whether the refusal may come from the fence of a migration. */
  mayHaveMetFence = false;
  /** The command that the server last reported as running. It may have its reply by now. */
  running: RunningCommand | null = null;
  private readonly queue: CommandQueue;
  private readonly output: ReplyOutput;
  private hasReplied = false;
  /** Whether the replies to ordinary commands go to the client without inspection. */
  private isPlain = false;

  constructor(
    private readonly clientContext: ClientContext,
    private readonly link: ServerLink,
    private readonly session: SessionListener,
    private readonly events: RouterEvents,
  ) {
    this.queue = clientContext.queue;
    this.output = clientContext.replies.output;
  }

  get mayStream(): boolean {
    return !this.expectsInternalReply() && this.clientContext.lane === null;
  }

  /** The hot path. */
  onReply(bytes: Buffer, start: number, end: number): void {
    const { queue } = this;
    const type: ReplyType = bytes[start];
    if (type === ReplyType.Notice) return this.onNotice(bytes, start, end);
    if (
      this.isPlain &&
      type !== ReplyType.Error &&
      type !== ReplyType.Push &&
      type !== ReplyType.BulkError &&
      this.link.writer.nextInternalRequest === null &&
      queue.head < queue.sent &&
      queue.kindOf(queue.head) <= Kind.Other &&
      !queue.hasSettled
    ) {
      this.output.add(bytes, start, end);
      queue.shift();
    } else {
      this.route(bytes.subarray(start, end));
    }
  }

  /** The reply is routed by its start, and the rest follows it. */
  onStartOfReply(start: Buffer): void {
    if (this.refused !== null) return this.link.giveUp(this.refused.text);
    this.clientContext.replies.beginStream();
    if (!this.link.isClosed) this.route(start);
  }

  onMoreOfReply(bytes: Buffer, start: number, end: number): void {
    this.clientContext.replies.continueStream(bytes, start, end);
  }

  onEndOfReply(): void {
    this.clientContext.replies.endStream();
    this.isPlain = false;
  }

  flush(): void {
    this.output.flush();
  }

  /** Leaves the fast path for the next reply, because the state may have changed without a reply on this link. */
  inspectNextReply(): void {
    this.isPlain = false;
  }

  private onNotice(bytes: Buffer, start: number, end: number): void {
    const tag = readTag(bytes, start);
    if (tag !== NO_TAG) return this.verifyTag(tag);
    if (bytes[start + 1] >= ZERO) return this.session.onWriteCount(bytes, start, end);
    const line = bytes.latin1Slice(start + 1, end - 2);
    if (this.clientContext.state.messagePosition?.handleNotice(line) === true) return;
    const slowSinceMs = line.startsWith('!') ? this.clientContext.context.platform.clock.monotonicMs() : null;
    this.running = line === '-' ? null : { name: line.slice(1), sentEnd: this.queue.sent, slowSinceMs };
  }

  /** A tag precedes its reply, so a reply for another command never reaches the client. */
  private verifyTag(tag: number): void {
    const { link, queue } = this;
    // Do not count the tag's bytes, so that tags do not make confirmations more frequent.
    link.receivedBytes -= TAG_BYTES;
    if (queue.hasSettled && queue.head < queue.sent) {
      this.clientContext.replies.deliverSettled(queue.sent);
      this.isPlain = false;
      if (link.isClosed) return;
    }
    const { nextInternalRequest, sequence } = link.writer;
    const expected = this.expectsInternalReply()
      ? nextInternalRequest?.command?.tag
      : sequence?.expectedTag(this.refused?.next ?? queue.head);
    if (tag !== expected)
      this.events.onMismatch(
        `the next reply is for ${describeTag(tag)} instead of ${describeTag(expected ?? NO_TAG)}`,
      );
  }

  private expectsInternalReply(): boolean {
    const request = this.link.writer.nextInternalRequest;
    return request !== null && request.before <= (this.refused?.next ?? this.queue.head);
  }

  private route(reply: Buffer): void {
    const { link, queue, events } = this;
    const { replies, state } = this.clientContext;
    // A full server may answer a request of the proxy before it has decided about the connection.
    const mayBeRejection = !this.hasReplied || this.expectsInternalReply();
    this.hasReplied = true;
    if (queue.hasSettled && queue.head < queue.sent) replies.deliverSettled(queue.sent);
    if (link.isClosed) return;
    const isError = isErrorReply(reply);
    if (mayBeRejection && isRejection(reply)) events.onRejected(reply);
    else if (isError && this.replacesAllReplies(reply)) link.giveUp(errorTextOf(reply));
    else if (this.isUnsolicited(reply)) this.passUnsolicited(reply);
    else if (this.expectsInternalReply()) link.writer.completeInternalRequest(reply);
    else if (isError && this.isProtocolError(reply)) events.onProtocolError(reply);
    else if (this.refused !== null) this.addRefused(this.refused, reply);
    else if (queue.head === queue.sent)
      link.giveUp(`it has sent a reply without a command: ${errorTextOf(reply)}`);
    else this.onReplyToCommand(reply, isError);
    this.isPlain = this.refused === null && state.isPlain;
  }

  /**
   * Whether this error stands for all outstanding replies. A master never sends it to a session, so there it can only come from a script.
   */
  private replacesAllReplies(reply: Buffer): boolean {
    if (!isUnconfirmed(reply) || this.session.isAttached) return false;
    return !this.isScriptReply() || !this.queue.bytesOf(this.queue.head).includes('UNCONFIRMED');
  }

  private isProtocolError(reply: Buffer): boolean {
    return beginningOf(reply).startsWith(PROTOCOL_ERROR) && !this.isScriptReply();
  }

  private isScriptReply(): boolean {
    const { queue } = this;
    const number = this.refused?.next ?? queue.head;
    return number < queue.sent && isScriptCall(queue.kindOf(number), queue.bytesOf(number));
  }

  private isUnsolicited(reply: Buffer): boolean {
    const { state, lane } = this.clientContext;
    const type: ReplyType = reply[0];
    if (lane?.isForcedUnsubscription(reply) === true) return true;
    if (type === ReplyType.Push) return confirmationIn(reply) === null;
    if (type === ReplyType.Simple) return state.isMonitor && MONITOR_LINE.test(beginningOf(reply));
    return state.protocol === 2 && state.isSubscribed && isMessage(reply);
  }

  private passUnsolicited(reply: Buffer): void {
    const { state, replies } = this.clientContext;
    state.messagePosition?.count(reply);
    replies.pass(reply);
  }

  private onReplyToCommand(reply: Buffer, isError: boolean): void {
    const { queue } = this;
    const { replies } = this.clientContext;
    if (isError && this.isRefusal(reply)) {
      const text = errorTextOf(asSimpleError(reply));
      this.refused = { text, replies: new Map(), next: queue.head, totalBytes: 0 };
      this.addRefused(this.refused, reply);
      return;
    }
    const confirmation = queue.kindOf(queue.head) === Kind.Subscription ? confirmationIn(reply) : null;
    if (confirmation !== null) replies.confirm(confirmation, reply);
    else replies.respond(this.events.translateReply(asSimpleError(reply)), this.link.incarnation.cursorTag);
  }

  private isRefusal(reply: Buffer): boolean {
    const { route, queue, state, refusals } = this.clientContext;
    const kind = queue.kindOf(queue.head);
    if (
      this.hasInterrupted &&
      kind === Kind.BlockingWrite &&
      beginningOf(reply).startsWith(UNBLOCKED_BY_CLIENT)
    )
      return true;
    this.mayHaveMetFence =
      this.link.server.context.isSource && mayComeFromFence(kind, queue.bytesOf(queue.head), reply, refusals);
    if (this.mayHaveMetFence) return true;
    // On the replica port this is the right answer to a script that writes.
    if (route.isReadOnly && beginningOf(reply).includes('READONLY ')) return false;
    if (isLastingRefusal(reply, this.link.server.report)) return false;
    // A script does not run while it is queued.
    if (state.transaction !== null) return refusalOf(reply) !== null;
    return refusals.refusalTo(kind, queue.bytesOf(queue.head), reply, this.session.marksRefusals) !== null;
  }

  /** Collects a reply after a refusal, and closes the link when no further reply can be expected. */
  private addRefused(refused: Refused, reply: Buffer): void {
    const { queue, context } = this.clientContext;
    refused.replies.set(refused.next++, Buffer.from(reply));
    refused.totalBytes += reply.length;
    while (queue.settled.has(refused.next)) refused.next++;
    const isComplete = refused.next >= queue.sent || !isAwaited(queue.kindOf(refused.next));
    if (isComplete || exceedsLimits(context, refused.totalBytes)) this.link.giveUp(refused.text);
  }
}

/** After a refusal the proxy does not wait for commands that have several replies or may block, because they can be resent anyway. */
function isAwaited(kind: Kind): boolean {
  return kind !== Kind.Subscription && kind !== Kind.BlockingRead && kind !== Kind.Wait;
}
