/**
 * A cluster node's support for ordering pub/sub messages and keyspace events, so that a proxy's subscriber gets them from all masters
 * exactly once and in order.
 *
 * Each message has a rank, which is a range of config epochs: from the epoch at which the node acquired the slot to its current one. The
 * range of a later owner never lies below that of an earlier one, so ranges prove an order only if they do not overlap. Epochs are doubled,
 * which leaves a rank between two owners for the target of a move. An unknown bound is left open.
 *
 * The target of a move may have an outdated copy of a key. So while the message backlog is on, a key of an importing slot expires only
 * through a command that the source has redirected, or after the move.
 */
import type { Payload } from '../../base/resp/pubsub-payload.js';
import { KeyspaceEvents } from '../../base/config/keyspace-events.js';
import type { Entry } from '../../data/keyspace/entry.js';
import { keySlot } from '../../base/resp/key-slot.js';
import type { ClusterMessaging } from '../../engine/server/cluster-messaging.js';
import type { Server } from '../../engine/server/server.js';
import type { ClusterActions } from '../cluster-actions.js';
import { hasSlot, type Slot } from '../view/slots.js';

/** The classes of keyspace events that the expiry of a key, or of a hash's last field, can trigger. */
const EXPIRY_CLASSES = KeyspaceEvents.Expired | KeyspaceEvents.Hash | KeyspaceEvents.Generic;

export class NodeMessaging implements ClusterMessaging {
  constructor(
    private readonly server: Pick<Server, 'keyspace' | 'pubsub'>,
    private readonly actions: ClusterActions,
  ) {}

  publish(channel: string, message: Payload, sharded: boolean): void {
    this.actions.publish(channel, message, sharded);
  }

  rankOf(key: string | null): string {
    const { myself, importingFrom, acquiredAtEpoch, slotGainCount } = this.actions.view;
    const localRank = 2 * Number(myself.configEpoch);
    if (key === null) return `0:${localRank}:${slotGainCount}`;
    const slot = keySlot(key) as Slot;
    const source = importingFrom.get(slot);
    const high = source === undefined ? localRank : 2 * Number(source.configEpoch) + 1;
    const low = source === undefined ? Math.min(localRank, 2 * Number(acquiredAtEpoch.get(slot) ?? 0)) : high;
    return `${low}:${this.hasHeardSourceOf(slot) ? high : Infinity}:${slotGainCount}`;
  }

  isForeign(key: string): boolean {
    const { view } = this.actions;
    const slot = keySlot(key) as Slot;
    return view.ownerOf(slot) !== view.myMaster && !view.importingFrom.has(slot);
  }

  /**
   * Whether a key's expiry waits for the end of its slot's import. Only the source knows which keys it still has, and by the end of the
   * move it has replaced or deleted each outdated copy.
   */
  defersExpiry(entry: Entry): boolean {
    const { importingFrom } = this.actions.view;
    const { pubsub, keyspace } = this.server;
    return (
      importingFrom.size > 0 &&
      pubsub.retained?.isOn === true &&
      (keyspace.notifiedClasses & EXPIRY_CLASSES) !== 0 &&
      importingFrom.has(keySlot(entry.key) as Slot)
    );
  }

  /**
   * Whether the source of a move has itself claimed the slot on the bus. If only an operator has named the source, the epoch at which it
   * acquired the slot is unknown.
   */
  private hasHeardSourceOf(slot: Slot): boolean {
    const { view, openSlots } = this.actions;
    const source = view.importingFrom.get(slot);
    if (source !== undefined) return hasSlot(source.lastClaims, slot);
    for (const [node, slots] of openSlots.formerSources)
      if (node.isMaster && slots.has(slot) && !hasSlot(node.lastClaims, slot)) return false;
    return true;
  }
}
