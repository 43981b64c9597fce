/**
 * Decides what each reply of a server is: the reply to a client's command, to a request of the proxy, or a message that nobody has
 * asked for. Gives the client its replies in the order of its commands.
 */
import { Kind } from '../commands/kinds.js';
import { isRejection, refusalOf, type Refusal } from '../commands/refusals.js';
import { beginningOf, errorTextOf, isErrorReply, ReplyType } from '../framing/reply-scanner.js';
import type { ProxyClient } from './proxy-client.js';
import { RefusedReplies } from './refused-replies.js';
import type { ServerLink } from './server-link.js';
import { applyReply } from './state-changes.js';
import { confirmationIn, Confirmations, isMessage } from './subscriptions.js';

const MONITOR_LINE = /^\+[0-9]+\.[0-9]+ \[/;
const UNBLOCKED_BY_PROXY = '-UNBLOCKED client unblocked via CLIENT UNBLOCK';
const PROTOCOL_ERROR = '-ERR Protocol error';

export class ReplyRouter {
  /** Set from the first refusal on the present link. */
  refused: RefusedReplies | null = null;
  readonly confirmations: Confirmations;
  /** Whether the replies to ordinary commands go to the client without a look. */
  private isPlain = false;
  /** Whether the client gets the reply that is being streamed. */
  private passesStream = false;
  private pushesAfterStream: Buffer[] = [];

  constructor(private readonly client: ProxyClient) {
    this.confirmations = new Confirmations(client.state);
  }

  /** The hot path. */
  onReply(link: ServerLink, bytes: Buffer, start: number, end: number): void {
    const { queue, output } = this.client;
    const type: ReplyType = bytes[start];
    if (type === ReplyType.WriteCount) return this.client.session.noteWrites(bytes, start, end);
    if (
      this.isPlain &&
      type !== ReplyType.Error &&
      type !== ReplyType.Push &&
      link.nextOwnRequest === null &&
      queue.head < queue.sent &&
      queue.kindOf(queue.head) <= Kind.Other &&
      queue.settled.size === 0
    ) {
      output.add(bytes, start, end);
      queue.shift();
    } else {
      this.route(link, bytes.subarray(start, end));
    }
  }

  /** A reply is too large to wait for its end. It is routed by its start, and the rest follows it. */
  onStartOfReply(link: ServerLink, start: Buffer): void {
    if (this.refused !== null) {
      this.client.upstream.lose(this.refused.text);
      return;
    }
    this.deliverSettled();
    link.isStreaming = true;
    this.passesStream = false;
    this.route(link, start);
  }

  onMoreOfReply(bytes: Buffer, start: number, end: number): void {
    if (this.passesStream) this.client.output.add(bytes, start, end);
  }

  onEndOfReply(): void {
    for (const bytes of this.pushesAfterStream.splice(0)) this.pass(bytes);
  }

  /** Returns the replies since a refusal on the link that has ended, if there was one. */
  onLinkEnded(): RefusedReplies | null {
    const { refused } = this;
    this.refused = null;
    this.isPlain = false;
    this.confirmations.onLinkEnded();
    return refused;
  }

  /** Sends the client a message of the proxy, between two replies. */
  push(bytes: Buffer): void {
    const { client } = this;
    if (client.upstream.link?.isStreaming === true) {
      this.pushesAfterStream.push(bytes);
    } else {
      client.output.add(bytes);
      client.output.flush();
    }
  }

  expectsOwnReply(link: ServerLink): boolean {
    const next = this.refused?.next ?? this.client.queue.head;
    return link.nextOwnRequest !== null && (!link.isReady || link.nextOwnRequest.before <= next);
  }

  /** Gives the client the replies that are decided and whose turn has come. */
  deliverSettled(): void {
    const { client } = this;
    const { queue } = client;
    while (!queue.isEmpty && !client.isClosed && client.upstream.link?.isStreaming !== true) {
      const reply = queue.settled.get(queue.head);
      if (reply === undefined) return;
      queue.settled.delete(queue.head);
      this.answer(reply);
    }
  }

  /** Answers the oldest command. The reply must stay unchanged until the client's output is flushed. */
  answer(reply: Buffer): void {
    const { client } = this;
    const { queue, state } = client;
    const kind = queue.kindOf(queue.head);
    const wasMuted = state.replyMode !== 'on';
    if (state.replyMode === 'skip' && kind !== Kind.Empty) state.replyMode = 'on';
    const wasInTransaction = state.transaction !== null;
    const forClient = applyReply(client, reply);
    const setsMode = (kind === Kind.ReplyMode && !wasInTransaction) || kind === Kind.Reset;
    const isMuted = setsMode && !isErrorReply(reply) ? state.replyMode !== 'on' : wasMuted;
    if (!isMuted) this.pass(forClient);
    this.finishCommand();
    if (kind === Kind.Quit) client.close();
  }

  private route(link: ServerLink, reply: Buffer): void {
    const { client } = this;
    const { queue, upstream } = client;
    const isFirst = !link.hasReplied;
    link.hasReplied = true;
    if (queue.settled.size > 0 && link.isReady) this.deliverSettled();
    if (client.isClosed) return;
    if (isFirst && isRejection(reply)) upstream.onRejected(reply);
    else if (this.isUnasked(reply)) this.pass(reply);
    else if (this.expectsOwnReply(link)) link.answerOwnRequest(reply);
    else if (isErrorReply(reply) && beginningOf(reply).startsWith(PROTOCOL_ERROR)) client.close(reply);
    else if (this.refused !== null) this.refused.add(reply);
    else if (queue.head === queue.sent)
      upstream.lose(`it has sent a reply without a command: ${errorTextOf(reply)}`);
    else this.onReplyToCommand(reply);
    this.isPlain = link.isReady && this.refused === null && client.state.isPlain;
  }

  private isUnasked(reply: Buffer): boolean {
    const { state } = this.client;
    const type: ReplyType = reply[0];
    if (type === ReplyType.Push) return confirmationIn(reply) === null;
    if (type === ReplyType.Simple) return state.isMonitor && MONITOR_LINE.test(beginningOf(reply));
    return state.protocol === 2 && state.isSubscribed && isMessage(reply);
  }

  private onReplyToCommand(reply: Buffer): void {
    const { client } = this;
    const { queue } = client;
    const refusal = isErrorReply(reply) ? this.refusalIn(reply) : null;
    if (refusal !== null) {
      this.isPlain = false;
      this.refused = new RefusedReplies(client, refusal, errorTextOf(reply));
      this.refused.add(reply);
      return;
    }
    const confirmation = queue.kindOf(queue.head) === Kind.Subscription ? confirmationIn(reply) : null;
    if (confirmation === null) {
      this.answer(client.sender.replyInPlaceOf(reply));
      return;
    }
    const { isNew, isLast } = this.confirmations.add(confirmation, queue.bytesOf(queue.head));
    if (isNew) this.pass(reply);
    if (!isLast) return;
    if (client.state.replyMode === 'skip') client.state.replyMode = 'on';
    this.finishCommand();
  }

  private refusalIn(reply: Buffer): Refusal | null {
    const { route, upstream } = this.client;
    if (upstream.hasInterrupted && beginningOf(reply).startsWith(UNBLOCKED_BY_PROXY)) return 'not yet';
    // On the replica port this is the right answer to a script that writes.
    if (route.isReadOnly && beginningOf(reply).includes('READONLY ')) return null;
    return refusalOf(reply);
  }

  private finishCommand(): void {
    const { queue, state } = this.client;
    queue.shift();
    this.confirmations.onCommandEnded();
    this.isPlain &&= state.isPlain;
  }

  private pass(bytes: Buffer): void {
    this.passesStream = true;
    if (bytes.length > 0) this.client.output.add(bytes);
  }
}
