/** The commands whose arguments depend on the server that gets them. */
import { encodeCommand } from '../../base/resp/command-writer.js';
import { withServerCursor } from '../commands/cursors.js';
import { Kind } from '../commands/kinds.js';
import { replyModeIn } from '../commands/reply-mode.js';
import { markerFor, unsubscribedChannelOf } from '../commands/shard-unsubscribe.js';
import { argumentsOf } from '../framing/command-scanner.js';
import type { Conversation } from '../state/conversation.js';
import { withReceiverId, type Place } from '../state/tracking.js';

const REPLY_ON = encodeCommand(['CLIENT', 'REPLY', 'ON']);

/** The rewritten form of a command for a link; null if it is sent unchanged. */
export function rewritten(
  conversation: Conversation,
  link: Place,
  kind: Kind,
  command: Buffer,
): Buffer | null {
  switch (kind) {
    case Kind.Scan:
      return encodeCommand(withServerCursor(argumentsOf(command), link.term.cursorTag));
    case Kind.Tracking: {
      const { peer } = conversation;
      const args = argumentsOf(command);
      const receiver = peer.receiverNamedIn(args);
      if (receiver === null) return null;
      return encodeCommand(withReceiverId(args, receiver === peer ? link : receiver.place));
    }
    case Kind.Subscription: {
      const { lane, state } = conversation;
      // Only cluster nodes end subscriptions by themselves, and never those of a feed.
      const channel = lane === null || state.place !== null ? null : unsubscribedChannelOf(command);
      if (channel === null) return null;
      return encodeCommand(['sunsubscribe', channel, markerFor(channel, state.subscriptions.ssubscribe)]);
    }
    case Kind.ReplyMode:
      return replyModeIn(argumentsOf(command)) === undefined ? null : REPLY_ON;
    case Kind.Eval:
    case Kind.ScriptCall: {
      if (!mustGuard(conversation, link)) return null;
      const args = argumentsOf(command);
      return encodeCommand(args.with(0, `${args[0]}_RO`));
    }
    default:
      return null;
  }
}

/** Whether a link belongs to the replica port and leads to the master, which would accept writes. */
export function mustGuard({ route }: Conversation, { term }: Place): boolean {
  return route.isReadOnly && term.role === 'master';
}
