/**
 * A node's part in the messages and keyspace events of a cluster. A proxy's subscriber gets them from all masters, once and in order.
 *
 * The rank of a message is a range: from the config epoch with which the node has taken the slot to its present one. The range of a later
 * holder never lies below that of an earlier one. So ranges that do not overlap prove an order, and others prove nothing. Epochs count
 * twice, which leaves room for the target of a move between two owners.
 *
 * The target of a move may have an outdated copy of a key. So while events are kept, a key of an imported slot expires only by a
 * command that the source has redirected, or after the move.
 *
 * A bound of a rank that the node does not know is left open.
 */
import type { Payload } from '../base/resp/payload.js';
import { KeyspaceEvents } from '../base/config/keyspace-events.js';
import type { Entry } from '../data/keyspace/entry.js';
import { keySlot } from '../base/resp/key-slot.js';
import type { ClusterMessaging } from '../engine/server/cluster-messaging.js';
import type { Server } from '../engine/server/server.js';
import type { ClusterActions } from './cluster-actions.js';
import { hasSlot, type Slot } from './view/slots.js';

/** The classes of the events that the expiry of a key or of a hash's last field makes. */
const EXPIRY_CLASSES = KeyspaceEvents.Expired | KeyspaceEvents.Hash | KeyspaceEvents.Generic;

export class NodeMessaging implements ClusterMessaging {
  constructor(
    private readonly server: Server,
    private readonly actions: ClusterActions,
  ) {}

  publish(channel: string, message: Payload, sharded: boolean): void {
    this.actions.publish(channel, message, sharded);
  }

  rankOf(key: string | null): string {
    const { myself, importingFrom, takenAtEpoch, gainCount } = this.actions.view;
    const own = 2 * Number(myself.configEpoch);
    if (key === null) return `0:${own}:${gainCount}`;
    const slot = keySlot(key) as Slot;
    const source = importingFrom.get(slot);
    const high = source === undefined ? own : 2 * Number(source.configEpoch) + 1;
    const low = source === undefined ? Math.min(own, 2 * Number(takenAtEpoch.get(slot) ?? 0)) : high;
    return `${low}:${this.hasHeardSourceOf(slot) ? high : Infinity}:${gainCount}`;
  }

  isForeign(key: string): boolean {
    const { view } = this.actions;
    const slot = keySlot(key) as Slot;
    return view.ownerOf(slot) !== view.myMaster && !view.importingFrom.has(slot);
  }

  /** Only the source knows which keys it still has. By the end of the move it has replaced or deleted each outdated copy. */
  defersExpiry(entry: Entry): boolean {
    const { importingFrom } = this.actions.view;
    const { pubsub, keyspace } = this.server;
    return (
      importingFrom.size > 0 &&
      pubsub.kept?.isOn === true &&
      (keyspace.notifiedClasses & EXPIRY_CLASSES) !== 0 &&
      importingFrom.has(keySlot(entry.key) as Slot)
    );
  }

  /** False if only an operator has said that the source of a move has the slot. It may have taken the slot with any epoch then. */
  private hasHeardSourceOf(slot: Slot): boolean {
    const { view, openSlots } = this.actions;
    const source = view.importingFrom.get(slot);
    if (source !== undefined) return hasSlot(source.lastClaims, slot);
    for (const [node, slots] of openSlots.formerSources)
      if (node.isMaster && slots.has(slot) && !hasSlot(node.lastClaims, slot)) return false;
    return true;
  }
}
