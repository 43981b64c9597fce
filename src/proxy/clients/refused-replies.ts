/**
 * The replies on a link from the first refusal on, such as READONLY. The client does not get them, because the refused command is
 * sent again. They tell which of the later commands of a pipeline have run.
 */
import { Kind } from '../commands/kinds.js';
import type { Refusal } from '../commands/refusals.js';
import { exceedsLimits } from '../context.js';
import type { ProxyClient } from './proxy-client.js';

export class RefusedReplies {
  /** By the number of the command. */
  readonly replies = new Map<number, Buffer>();
  /** The command that the next reply belongs to. */
  next: number;
  private totalBytes = 0;

  constructor(
    private readonly client: ProxyClient,
    readonly refusal: Refusal,
    /** The first error. */
    readonly text: string,
  ) {
    this.next = client.queue.head;
  }

  /** Ends the link when no further reply can be taken. */
  add(reply: Buffer): void {
    const { queue, context, upstream } = this.client;
    this.replies.set(this.next++, Buffer.from(reply));
    this.totalBytes += reply.length;
    while (queue.settled.has(this.next)) this.next++;
    const isComplete = this.next >= queue.sent || !isAwaited(queue.kindOf(this.next));
    if (isComplete || exceedsLimits(context, this.totalBytes)) upstream.lose(this.text);
  }
}

/** These commands have several replies, or may have none for a long time. They can be sent again in any case. */
function isAwaited(kind: Kind): boolean {
  return kind !== Kind.Subscription && kind !== Kind.BlockingRead && kind !== Kind.Wait;
}
