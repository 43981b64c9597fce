/** Gives a new link the subscriptions of its client, with the messages that the client has missed, or ends the client. */
import type { ProxyContext } from '../context.js';
import { errorTextOf, isErrorReply } from '../framing/reply-scanner.js';
import type { ServerLink } from '../links/server-link.js';
import type { ClientContext } from '../state/client-context.js';
import { INVALIDATION_CHANNEL } from '../state/client-tracking.js';

const GAP = 'NOMESSAGES ';

/** The reason in the log for closing a subscriber. */
export function missedMessages(cause: string): string {
  return `it may have missed messages, because ${cause}`;
}

/** Whether a subscriber that may have missed messages is closed. Applications do not expect a durable server to lose any. */
export function closesAtGap({ settings }: ProxyContext, isDurable: boolean): boolean {
  return isDurable || settings.closeSubscribers;
}

/** Requests message positions, before the first subscription of a link. */
export function listen({ state }: ClientContext, link: ServerLink): void {
  if (state.messagePosition === null || link.isListener || !link.server.isVedette) return;
  link.isListener = true;
  link.writer.request(['SESSION', 'LISTEN']);
}

interface Setup {
  request(command: readonly string[], onReply: (reply: Buffer) => void): void;
  requireSuccess(command: readonly string[], onReply: () => void): void;
  abandon(reason: string): void;
}

export function resubscribe({ context, state }: ClientContext, link: ServerLink, setup: Setup): void {
  const { messagePosition, isSubscribed, subscriptions } = state;
  const { name, isDurable, isVedette } = link.server;
  const resumes = isSubscribed && messagePosition?.isKnown === true;
  messagePosition?.onNewLink(resumes);
  if (!isSubscribed) return;
  const refuse = (cause: string): void => setup.abandon(missedMessages(cause));
  const refuseGap = (): void => refuse('its last server has kept none for it');
  // A receiver of invalidations is told to drop its cache, which covers the gap.
  const { subscribe, psubscribe, ssubscribe } = subscriptions;
  const onlyInvalidates =
    subscribe.size + psubscribe.size + ssubscribe.size === 1 && subscribe.has(INVALIDATION_CHANNEL);
  if (!resumes && (onlyInvalidates ? isDurable : closesAtGap(context, isDurable))) return refuseGap();
  // The server may have become durable since the proxy last checked. It then sends a position before it confirms a subscription.
  const checkMode = (): void => {
    if (!resumes && messagePosition?.isKnown === true) refuseGap();
  };
  link.isListener = resumes || (messagePosition !== null && isVedette);
  if (link.isListener) {
    setup.request(['SESSION', 'LISTEN', ...(resumes ? ['PAUSED'] : [])], (reply) => {
      if (resumes && isErrorReply(reply)) refuse(`${name} keeps none`);
    });
  }
  for (const [command, channels] of Object.entries(subscriptions)) {
    for (const channel of channels) setup.requireSuccess([command, channel], checkMode);
  }
  if (resumes) {
    setup.request(messagePosition.replayCommand, (reply) => {
      if (isErrorReply(reply))
        refuse(`${name} cannot send them again: ${errorTextOf(reply).replace(GAP, '')}`);
    });
  }
}
