/** Resolves `$` and `+` in a blocking XREAD (commands/stream-ends.ts), on the link of a client of a group's proxy. */
import { isLastingRefusal, refusalOf } from '../commands/refusals.js';
import { resolveStreamEnds, type EndAsker } from '../commands/stream-ends.js';
import { errorTextOf } from '../framing/reply-scanner.js';
import type { BlockedCommand } from '../state/blocked-command.js';
import type { Conversation } from '../state/conversation.js';
import type { ServerLink } from './server-link.js';

/** The id lookups are sent with the earlier commands of a pipeline, because one of those may make another client add the awaited entry. */
export function askForStreamEnds({ context }: Conversation, link: ServerLink, blocked: BlockedCommand): void {
  const asker: EndAsker = {
    isVedette: link.server.isVedette,
    waitedMs: () =>
      blocked.followsOwnEntry ? 0 : context.platform.clock.monotonicMs() - blocked.startedAtMs,
    ask: (questions, then) => {
      const replies: Buffer[] = [];
      const onReply = (reply: Buffer): void => {
        if (refusalOf(reply) !== null && !isLastingRefusal(reply, link.server.report))
          link.giveUp(errorTextOf(reply));
        else if (replies.push(Buffer.from(reply)) === questions.length) then(replies);
      };
      for (const { args } of questions) link.writer.request(args, onReply);
      link.writer.flush();
    },
  };
  resolveStreamEnds(blocked.args ?? [], asker, (resolved) => {
    blocked.args = resolved;
    blocked.needsStreamEnds = false;
  });
}
