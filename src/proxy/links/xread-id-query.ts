/** Resolves `$` and `+` in a blocking XREAD (commands/xread-special-ids.ts), on the link of a client of a group's proxy. */
import { isLastingRefusal, refusalOf } from '../commands/retryable-errors.js';
import { resolveStreamEnds, type StreamEndRequester } from '../commands/xread-special-ids.js';
import { errorTextOf } from '../framing/reply-scanner.js';
import type { BlockedCommand } from '../state/blocked-command.js';
import type { ClientContext } from '../state/client-context.js';
import type { ServerLink } from './server-link.js';

/** The id lookups are sent with the earlier commands of a pipeline, because one of those may make another client add the awaited entry. */
export function requestStreamEnds(
  { context }: ClientContext,
  link: ServerLink,
  blocked: BlockedCommand,
): void {
  const requester: StreamEndRequester = {
    isVedette: link.server.isVedette,
    waitedMs: () =>
      blocked.followsPipelinedAdd ? 0 : context.platform.clock.monotonicMs() - blocked.startedAtMs,
    request: (requests, then) => {
      const replies: Buffer[] = [];
      const onReply = (reply: Buffer): void => {
        if (refusalOf(reply) !== null && !isLastingRefusal(reply, link.server.report))
          link.giveUp(errorTextOf(reply));
        else if (replies.push(Buffer.from(reply)) === requests.length) then(replies);
      };
      for (const { args } of requests) link.writer.request(args, onReply);
      link.writer.flush();
    },
  };
  resolveStreamEnds(blocked.args ?? [], requester, (resolved) => {
    blocked.args = resolved;
    blocked.needsStreamEnds = false;
  });
}
