import type { MonitoredServer } from './monitored-server.js';

/** Decides which server the clients of one port use. The proxy notifies the clients when that may have changed. */
export interface Route {
  /** Whether the port refuses writes. */
  readonly isReadOnly: boolean;
  /** For a route that may lead to the source of a migration: the one that stays in the group. */
  readonly inGroup?: Route;
  /** Why {@link choose} returns null, as a sentence. */
  readonly problem: string;
  /** The server for a new link; null if there is none at the moment. */
  choose(): MonitoredServer | null;
  /**
   * Tells a client how to treat its link to this server: `use` it, `hold` new commands because a failover has begun, or `leave` when the
   * commands in flight have their replies.
   */
  verdictOn(server: MonitoredServer): 'use' | 'hold' | 'leave';
  /** Whether clients wait only for a failover that has begun a moment ago. */
  readonly isHolding: boolean;
  /** The usable server that has made the cursors with this tag. */
  serverOfCursor(tag: number): MonitoredServer | null;
}
