/** The commands whose arguments depend on the server that gets them. */
import { encodeCommand } from '../../base/resp/command-writer.js';
import { withServerCursor } from '../commands/scan-cursors.js';
import { Kind } from '../commands/kinds.js';
import { replyModeIn } from '../commands/reply-mode.js';
import { markerFor, unsubscribedChannelOf } from '../commands/shard-unsubscribe.js';
import { argumentsOf } from '../framing/command-scanner.js';
import type { ClientContext } from '../state/client-context.js';
import { withReceiverId, type LinkEndpoint } from '../state/client-tracking.js';

const REPLY_ON = encodeCommand(['CLIENT', 'REPLY', 'ON']);

/** Null if the command is sent unchanged. */
export function rewritten(
  clientContext: ClientContext,
  link: LinkEndpoint,
  kind: Kind,
  command: Buffer,
): Buffer | null {
  switch (kind) {
    case Kind.Scan:
      return encodeCommand(withServerCursor(argumentsOf(command), link.incarnation.cursorTag));
    case Kind.Tracking: {
      const { peer } = clientContext;
      const args = argumentsOf(command);
      const receiver = peer.receiverNamedIn(args);
      if (receiver === null) return null;
      return encodeCommand(withReceiverId(args, receiver === peer ? link : receiver.endpoint));
    }
    case Kind.Subscription: {
      const { lane, state } = clientContext;
      // Only cluster nodes end subscriptions by themselves, and never those of a feed.
      const channel = lane === null || state.messagePosition !== null ? null : unsubscribedChannelOf(command);
      if (channel === null) return null;
      return encodeCommand(['sunsubscribe', channel, markerFor(channel, state.subscriptions.ssubscribe)]);
    }
    case Kind.ReplyMode:
      return replyModeIn(argumentsOf(command)) === undefined ? null : REPLY_ON;
    case Kind.Eval:
    case Kind.ScriptCall: {
      if (!mustGuard(clientContext, link)) return null;
      const args = argumentsOf(command);
      return encodeCommand(args.with(0, `${args[0]}_RO`));
    }
    default:
      return null;
  }
}

/** Whether a link belongs to the replica port and leads to the master, which would accept writes. */
export function mustGuard({ route }: ClientContext, { incarnation }: LinkEndpoint): boolean {
  return route.isReadOnly && incarnation.role === 'master';
}
