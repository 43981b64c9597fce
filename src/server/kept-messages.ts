/**
 * The recent messages of a durable group, from which a proxy gets what a subscriber has missed. src/sessions/messages/ implements
 * them, because the server must not import replication.
 */
import type { Request } from '../resp/request.js';
import type { Client } from './clients/client.js';

/** A proxy's connection that has sent SESSION LISTEN. */
export interface Listener {
  /** It gets no message before SESSION REPLAY. */
  isPaused: boolean;
  /** The last place that it was told. */
  place: string;
}

export interface KeptMessages {
  /** False while no proxy needs them. */
  readonly isOn: boolean;
  /** Called while {@link isOn}, before PUBLISH or SPUBLISH is propagated. Returns false if the message is not kept. */
  keepPublished(client: Client, request: Request, isSharded: boolean): boolean;
  /** The same for a keyspace event. @param isDoubtful see `Origin.Doubtful` */
  keepEvent(channel: string, text: string, isDoubtful: boolean): boolean;
  /** Called before a listener's subscriptions change. */
  beforeChange(client: Client): void;
}
