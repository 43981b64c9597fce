/** Pure decisions about a link: whether a silent one is dead, and whether its server has ended it on purpose. */

/** A server's view of one link, which the proxy requests on its control connection. */
export type LinkStatus =
  /** The link's command is blocked or paused, or its reply is held back. `isQueued`: it waits because of overload. */
  | { readonly is: 'waiting'; readonly isQueued?: boolean }
  /** The server has nothing to do for the link. `input` changes when it receives bytes. */
  | { readonly is: 'open'; readonly input: string }
  | { readonly is: 'gone' }
  | { readonly is: 'dismissed'; readonly reason: string }
  /** The server responds, but does not support or permit the query. */
  | { readonly is: 'hidden' }
  /** The server does not respond, or is busy. */
  | { readonly is: 'no answer' };

/** The checks in a row, one each second, that have found no reason for the silence of a link. */
export interface Suspicion {
  readonly strikes: number;
  readonly input: string | null;
}

export const NO_SUSPICION: Suspicion = { strikes: 0, input: null };

/** The reason why a link should have heard from its server. */
export type Expectation = 'setup' | 'reply' | 'end of block';

const STRIKES_WHEN_SEEN = 3;
/**
 * How many unexplained checks close a link whose status the server does not reveal. A pause then looks like a dead link, but a link's setup
 * can be repeated without harm.
 */
const STRIKES_WHEN_HIDDEN: Readonly<Record<Expectation, number>> = {
  setup: 4,
  reply: 15,
  'end of block': Infinity,
};

/** Judges a silent link. A slow command keeps the server from responding at all, so it never counts against a link. */
export function judgeSilence(
  before: Suspicion,
  linkStatus: LinkStatus,
  expected: Expectation,
): Suspicion | 'dead' {
  if (linkStatus.is === 'waiting' || linkStatus.is === 'no answer') return NO_SUSPICION;
  const input = linkStatus.is === 'open' ? linkStatus.input : null;
  const strikes = input === before.input ? before.strikes + 1 : 1;
  const limit = linkStatus.is === 'hidden' ? STRIKES_WHEN_HIDDEN[expected] : STRIKES_WHEN_SEEN;
  return strikes >= limit ? 'dead' : { strikes, input };
}

/** How a link has ended. `closed` and `reset` come from the server's side. */
export type EndCause = 'closed' | 'reset' | 'given up';

/** The proxy's knowledge of a link that the other side has ended, while the server has kept its process and its role. */
export interface Disconnect {
  readonly cause: EndCause;
  /** The client receives unsolicited messages. */
  readonly wasListening: boolean;
  /** The client has left output unread in the last seconds. */
  readonly wasSlow: boolean;
  /** The link had no command in flight, not even one of the proxy, and no reply since the last check. */
  readonly wasIdle: boolean;
  /** How many links in a row have ended during the same command, without a refusal. */
  readonly repeats: number;
}

export interface ServerEvidence {
  readonly linkStatus: LinkStatus;
  /** Redis and Valkey close connections only on purpose. A Vedette master also does so to make a proxy resume. */
  readonly isStock: boolean;
  /** The proxy's control connection has survived. Sentinels disconnect all clients of a server, including that one. */
  readonly hasSparedProxy: boolean;
  /** The statistics of a stock server show that it has just disconnected somebody. */
  readonly hasDisconnected: boolean;
  /** The server remembers which connections it has ended on purpose. */
  readonly isExact: boolean;
}

const MAX_REPEATS = 3;

/** Why the client must be disconnected too; null if the link broke by accident, and is reopened. */
export function deliberateCloseReason(disconnect: Disconnect, evidence: ServerEvidence): string | null {
  const { linkStatus } = evidence;
  if (linkStatus.is === 'dismissed') return linkStatus.reason;
  if (evidence.isExact || !evidence.hasSparedProxy) return null;
  if (disconnect.wasListening && disconnect.wasSlow) return 'the client does not take its messages';
  if (disconnect.cause === 'closed' && disconnect.wasIdle && !disconnect.wasListening) return 'it was idle';
  if (!evidence.isStock) return null;
  if (evidence.hasDisconnected) return 'it has disconnected clients';
  if (disconnect.repeats >= MAX_REPEATS) return 'it ends each connection that has this command';
  return disconnect.cause === 'closed' && disconnect.wasListening ? 'it has dropped a subscriber' : null;
}
