/**
 * Redirects clients that are blocked on keys this node no longer serves, and unsubscribes clients from shard channels
 * it no longer serves. Blocked clients also get an error when the cluster goes down.
 *
 * The check runs at the end of each turn of the event loop in which the view has changed.
 * Reference: Redis Cluster 7.2.
 */
import { keySlot } from '../../base/resp/key-slot.js';
import type { BlockedState } from '../../engine/server/keys/blocking.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { Slot } from '../view/slots.js';
import { withFence } from './pipeline-fence.js';
import { CLUSTER_DOWN, SLOT_NOT_SERVED, type Redirections } from './redirections.js';

export class BlockedClientRedirector {
  private isDue = false;

  constructor(
    private readonly server: Pick<Server, 'blocking' | 'clients' | 'pubsub' | 'scheduleTurnEnd'>,
    private readonly view: ClusterView,
    private readonly redirections: Redirections,
  ) {
    view.observe(() => {
      if (this.isDue) return;
      this.isDue = true;
      server.scheduleTurnEnd();
    });
  }

  /** The server calls this at the end of each turn. */
  readonly check = (): void => {
    if (!this.isDue) return;
    this.isDue = false;
    if (this.server.blocking.blockedClients > 0) this.redirectBlockedClients();
    if (this.server.pubsub.shardChannels.size > 0) this.endSubscriptions();
  };

  private redirectBlockedClients(): void {
    const { clients, blocking } = this.server;
    for (const client of [...clients.all()]) {
      if (client.blocked === null || client.blocked.kind !== 'keys') continue;
      const text = this.refusalFor(client, client.blocked);
      if (text !== null) blocking.unblock(client, withFence(client, client.blocked.command, text));
    }
    // The missing keys of an open slot are created at its target.
    if (this.view.migratingTo.size > 0) this.redirections.onKeysMoved();
  }

  /**
   * The error for a blocked client; null: it stays blocked. While the cluster is down no client stays blocked, even
   * if reads are allowed, because only a write can end the wait.
   */
  private refusalFor(client: Client, { command, keys }: BlockedState): string | null {
    const { view } = this;
    const [key] = keys;
    if (!view.isServing) return CLUSTER_DOWN;
    if (key === undefined) return null;
    const slot = keySlot(key) as Slot;
    const owner = view.ownerOf(slot);
    if (owner === view.myself || view.importingFrom.has(slot)) return null;
    if (owner === null) return SLOT_NOT_SERVED;
    const mayRead = client.isReadOnlyMode && command?.isWrite === false && owner === view.myMaster;
    return mayRead ? null : this.redirections.movedText(slot, owner, client);
  }

  /** Every node of the shard that owns a channel's slot serves the channel. */
  private endSubscriptions(): void {
    const { view, server } = this;
    const { pubsub } = server;
    for (const [channel, subscribers] of [...pubsub.shardChannels]) {
      const owner = view.ownerOf(keySlot(channel) as Slot);
      if (owner !== null && owner === view.myMaster) continue;
      for (const client of [...subscribers])
        if (client.listener === null) pubsub.unsubscribe(client, 'shard', channel);
    }
  }
}
