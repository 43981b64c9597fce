import type { Payload } from '../../base/resp/pubsub-payload.js';
import type { Entry } from '../../data/keyspace/entry.js';

/**
 * Publishes messages to the other nodes of a cluster. The cluster implements it, because the server must not import
 * the cluster.
 */
export interface ClusterMessaging {
  /** With `sharded`, only the nodes of this shard get the message. */
  publish(channel: string, message: Payload, sharded: boolean): void;
  /**
   * The text of a `RANK_NOTICE`. It orders this node's messages for a key or a shard channel among those of other shards.
   * @param key null for any slot of this node
   */
  rankOf(key: string | null): string;
  /** Whether this node's shard neither owns nor imports the slot of a key. */
  isForeign(key: string): boolean;
  /** Whether the key may be an outdated copy, whose expiry would be a false event for a proxy's subscriber. */
  defersExpiry(entry: Entry): boolean;
}
