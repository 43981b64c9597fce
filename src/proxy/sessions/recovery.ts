/** Settles the commands in flight with the master's record of their session. The remaining ones are sent again. */
import type { LostLink } from '../clients/in-flight.js';
import type { ProxyClient } from '../clients/proxy-client.js';
import { Effect, effectOf, Kind } from '../commands/kinds.js';
import { isNotExecuted, refusalOf } from '../commands/refusals.js';
import { beginningOf, ReplyScanner, ReplyType } from '../framing/reply-scanner.js';

export interface KnownOutcome {
  /** The commands from this number in the queue on have not run. */
  readonly executedEnd: number;
  /** The output of the oldest commands in the queue. */
  readonly replies: readonly Buffer[];
}

/**
 * @param own the link that had the session, for the case that its commands were settled before, by another master's answer
 * @param known null if the master does not know the session
 */
export function settleByOutcome(client: ProxyClient, own: LostLink, known: KnownOutcome | null): void {
  const { queue, upstream, sender } = client;
  const sentEnd = Math.max(own.sentEnd, upstream.lost?.sentEnd ?? 0);
  upstream.lost = { ...(upstream.lost ?? own), sentEnd };
  if (known === null) return upstream.settle(own.sentEnd);
  const executedEnd = Math.min(known.executedEnd, own.sentEnd);
  const replies = known.replies.slice(0, Math.max(0, executedEnd - queue.head)).map(withoutPushes);
  const notRunFrom = queue.head + replies.length < executedEnd ? executedEnd : endOfExecuted(client, replies);
  for (let number = queue.head; number < notRunFrom; number++) {
    const reply = replies.at(number - queue.head) ?? null;
    // A subscription has a reply for each channel, and is made again anyway.
    if (reply === null || queue.settled.has(number) || queue.kindOf(number) === Kind.Subscription) continue;
    queue.settled.set(number, sender.replyInPlaceOf(Buffer.from(reply), number));
  }
  upstream.settle(notRunFrom);
}

/** A refused command is sent again with all that follow it, unless one of those has had an effect. */
function endOfExecuted({ queue }: ProxyClient, replies: readonly (Buffer | null)[]): number {
  let end = replies.length;
  for (let index = replies.length - 1; index >= 0; index--) {
    const reply = replies[index];
    if (reply === null) continue;
    const kind = queue.kindOf(queue.head + index);
    const text = beginningOf(reply);
    const mayHaveEffect = kind === Kind.Exec || effectOf(kind) !== Effect.None;
    if (refusalOf(reply) !== null || text.startsWith('-UNBLOCKED ')) end = index;
    else if (mayHaveEffect && !isNotExecuted(reply) && text !== '+QUEUED\r\n') break;
  }
  return queue.head + end;
}

/** The reply among a command's output. Messages that were written with it are lost like all others in the gap. */
function withoutPushes(output: Buffer): Buffer | null {
  const scanner = new ReplyScanner();
  for (let at = 0, end; at < output.length && (end = scanner.scan(output, at, output.length)) > 0; at = end) {
    if ((output[at] as ReplyType) !== ReplyType.Push) return output.subarray(at, end);
  }
  return null;
}
