/**
 * Publishes messages to the other nodes of a cluster. The cluster implements it, because the server must not import
 * the cluster.
 */
export interface ClusterMessaging {
  /** Sends a message to the other nodes, or with `sharded` to those of this shard only. */
  publish(channel: string, message: string, sharded: boolean): void;
  /**
   * Orders this node's messages for the slot of a key or a shard channel among those of its other owners. It is twice the config epoch
   * of the owner, and one more while this node imports the slot.
   * @param key null for any slot of this node
   */
  rankOf(key: string | null): number;
  /** Changes when this node gets slots. The greatest config epoch does not. */
  gainCount(): number;
}
