/** The open slots of one direction, each with the master at the other end of its move. */
import type { KnownNode } from './node.js';
import { SlotSet, type Slot } from './slots.js';

export class OpenSlotPeers extends Map<Slot, KnownNode> {
  /** @param onChange called for each slot that is opened, closed or gets another peer */
  constructor(private readonly onChange: (slot: Slot) => unknown) {
    super();
  }

  override set(slot: Slot, peer: KnownNode): this {
    super.set(slot, peer);
    this.onChange(slot);
    return this;
  }

  override delete(slot: Slot): boolean {
    const wasOpen = super.delete(slot);
    if (wasOpen) this.onChange(slot);
    return wasOpen;
  }

  byPeer(slots: SlotSet): Map<KnownNode, SlotSet> {
    const shares = new Map<KnownNode, SlotSet>();
    for (const [slot, peer] of this)
      if (slots.has(slot)) shares.getOrInsertComputed(peer, () => new SlotSet()).add(slot);
    return shares;
  }

  override clear(): void {
    for (const slot of this.keys()) this.delete(slot);
  }
}
