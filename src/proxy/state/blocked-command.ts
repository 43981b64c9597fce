/** A client's blocking command. It outlives links, so that another link goes on with the same wait. */
import { encodeCommand } from '../../base/resp/command-writer.js';
import { isBlocking, Kind } from '../commands/kinds.js';
import { followsPipelinedAdd, hasOpenEnd, streamEndsIn } from '../commands/xread-special-ids.js';
import { withRemainingTimeout } from '../commands/timeouts.js';
import { argumentsOf } from '../framing/command-scanner.js';
import type { ClientContext } from './client-context.js';

export class BlockedCommand {
  /** An XREAD whose `$` or `+` the proxy has to resolve before it is sent. */
  needsStreamEnds = false;
  /** Whether an earlier command in flight may add to one of the XREAD's streams. */
  followsPipelinedAdd = false;
  /** The arguments of an XREAD, with the ids that are known; null for other commands. */
  args: readonly string[] | null = null;
  private wasSent = false;

  constructor(
    readonly number: number,
    readonly startedAtMs: number,
  ) {}

  /** Whether the command would miss entries on another link. */
  get hasLostPosition(): boolean {
    return this.wasSent && this.args !== null && hasOpenEnd(this.args);
  }

  /** The form in which the command is sent now; null if it is sent unchanged. */
  send(command: Buffer, nowMs: number): Buffer | null {
    this.wasSent = true;
    if (this.args === null && nowMs === this.startedAtMs) return null;
    return encodeCommand(withRemainingTimeout(this.args ?? argumentsOf(command), nowMs - this.startedAtMs));
  }
}

/** The record of a blocking command outside a transaction. Its time begins with the first call. */
export function blockedCommandOf(
  { queue, state, lane }: ClientContext,
  number: number,
  nowMs: number,
): BlockedCommand {
  if (state.blocking?.number === number) return state.blocking;
  const blocked = (state.blocking = new BlockedCommand(number, nowMs));
  const args = queue.kindOf(number) === Kind.BlockingRead ? argumentsOf(queue.bytesOf(number)) : [];
  if (streamEndsIn(args).length === 0) return blocked;
  blocked.args = args;
  // In a cluster the router has already resolved the stream ids.
  blocked.needsStreamEnds = lane === null;
  blocked.followsPipelinedAdd = followsPipelinedAdd(queue, number, args);
  return blocked;
}

/** Called while a client has no usable link. The time of a blocking command also runs while it waits for a server. */
export function startBlockingTimeout(clientContext: ClientContext): void {
  const { queue, state, context } = clientContext;
  if (!queue.isEmpty && state.transaction === null && isBlocking(queue.kindOf(queue.head)))
    blockedCommandOf(clientContext, queue.head, context.platform.clock.monotonicMs());
}
