/** The components of a client that outlive its links. They know nothing of links, and each link works on them. */
import type { RefusalClassifier } from '../commands/retryable-errors.js';
import type { ProxyContext } from '../context.js';
import { exceedsLimits } from '../resources.js';
import type { AcknowledgedWrites } from '../in-flight/acknowledged-writes.js';
import type { Route } from '../servers/route.js';
import type { ClientReplies } from './client-replies.js';
import type { CommandQueue } from './command-queue.js';
import type { ConnectionState } from './connection-state.js';
import type { TrackingPeer } from './client-tracking.js';
import { isBlocking, Kind } from '../commands/kinds.js';
import { followsPipelinedAdd, streamEndsIn } from '../commands/xread-special-ids.js';
import { argumentsOf } from '../framing/command-scanner.js';
import { BlockedCommand } from './blocked-command.js';

/** The additions for one of a client's lanes to the shards of a cluster (cluster/lanes/shard-connection.ts). */
export interface LaneHooks {
  /** Called for each new link, before it gets the state of the connection. */
  onNewLink(): void;
  /** The command that sets up the fence on a new link, and closes a link that has reached the wrong node. */
  fence(): { readonly command: Buffer; readonly onReply: (reply: Buffer) => void };
  /** Whether the server says with this reply that the slot of a shard channel has moved. */
  isForcedUnsubscription(reply: Buffer): boolean;
  /** Whether the client continues although the server has closed the link for this reason. */
  survivesDisconnect(disconnectReason: string): boolean;
  /** Whether the shard has given all its slots away, and the client's writes with them. */
  readonly hasNoSlots: boolean;
}

export interface ClientContext {
  readonly context: ProxyContext;
  route: Route;
  /** The client's address. */
  readonly name: string;
  /** Whether the client is refused if the server needs no password. */
  readonly needsProtection: boolean;
  readonly queue: CommandQueue;
  readonly state: ConnectionState;
  readonly replies: ClientReplies;
  readonly peer: TrackingPeer;
  readonly refusals: RefusalClassifier;
  readonly writes: AcknowledgedWrites;
  /** Null in the proxy of a group. */
  readonly lane: LaneHooks | null;
}

export function isOverLimit({ context, queue }: ClientContext): boolean {
  return exceedsLimits(context, queue.neededBytes);
}

/** Whether the client has commands that wait for a server. */
export function hasCommands(clientContext: ClientContext): boolean {
  const { queue } = clientContext;
  return !queue.isEmpty || (isOverLimit(clientContext) && !queue.settled.has(queue.tail));
}

/** Whether the client receives unsolicited messages from a server. */
export function isListening({ state, peer }: ClientContext): boolean {
  return state.isSubscribed || state.isMonitor || peer.isInvolved;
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
