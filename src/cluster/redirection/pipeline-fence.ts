/**
 * Preserves the order of a proxy's pipeline across a redirection. The proxy resends the redirected command, and the commands after it must
 * not run first. So a redirection closes the connection's fence, and commands with keys are refused until SESSION FENCE reopens it.
 *
 * Each such error ends with the connection's secret token (`mark`). A script does not know the token, so it cannot forge a redirection that
 * the proxy follows.
 */
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';

const FENCED = 'TRYAGAIN An earlier command was redirected';
const REDIRECTION = /^(?:MOVED|ASK|TRYAGAIN|CLUSTERDOWN) /;

export function refusalByFence({ fence }: Client, command: Command, request: Request): string | null {
  if (fence?.isClosed !== true || isSubscription(command)) return null;
  return command.routingKeys.find(request).count > 0 ? FENCED : null;
}

/** The text of a refusal for this client. Closes the fence if the refusal is a redirection. */
export function withFence({ fence }: Client, command: Command | null, text: string): string {
  if (fence === null || !REDIRECTION.test(text)) return text;
  if (!isSubscription(command)) fence.isClosed = true;
  return `${text} ${fence.mark}`;
}

/** Subscriptions bypass the fence, because a RESP2 subscriber could not send SESSION FENCE to reopen it. */
export function isSubscription(command: Command | null): boolean {
  return command?.name === 'ssubscribe' || command?.name === 'sunsubscribe';
}
