/**
 * The recent pub/sub messages that a durable group retains, so that a proxy can replay what a subscriber has missed.
 * src/instance/sessions/messages/ implements them, because the server must not import replication.
 */
import { RANK_NOTICE } from '../../base/resp/pubsub-control-lines.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from './clients/client.js';

/** A proxy's connection that has sent SESSION LISTEN. */
export interface Listener {
  /** While paused, the listener gets no message until it sends SESSION REPLAY. */
  isPaused: boolean;
  /** The last backlog position that was sent to the listener. */
  position: string;
  /** The last rank that was sent to the listener. */
  rank: string;
}

/** The notice that the caller must send before a message with this rank; null if the listener needs none. */
export function takeRankNotice(listener: Listener | null, rank: string): string | null {
  if (listener === null || rank === '' || rank === listener.rank) return null;
  listener.rank = rank;
  return RANK_NOTICE + rank;
}

export interface RetainedMessages {
  /** False while no proxy needs retained messages. */
  readonly isOn: boolean;
  /** The rank of the last retained message; empty if it belongs to no slot. */
  readonly rank: string;
  /** Called while {@link isOn}, before PUBLISH or SPUBLISH is propagated. Returns false if the message is not retained. */
  retainPublished(client: Client, request: Request, isSharded: boolean): boolean;
  /** As {@link retainPublished}, for a keyspace event. */
  retainEvent(channel: string, text: string): boolean;
  /** Called before a listener's subscriptions change. */
  beforeChange(client: Client): void;
}
