/**
 * The time between the two last steps of a move key by key: the target has been told that the slot is its own, and the
 * source still claims it. The target's new epoch is meant to win. But the source may take a greater one just then, for
 * other slots. In Redis the target then loses the slot and deletes its keys, which the source does not have any more.
 *
 * Here the target goes back to importing, so the source sends clients to it with ASK as before. It ends the import again
 * when the source has given up its claim. It does not simply outbid the source: a master that has been replaced without
 * knowing it would take back all its slots.
 */
import type { Epoch } from '../../failover/epoch.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';
import { hasSlot, type Slot } from '../view/slots.js';

export class EndedImports {
  /** Imported slots, with the sources that may still claim them. */
  private readonly sources = new Map<Slot, KnownNode>();

  constructor(private readonly view: ClusterView) {}

  add(slot: Slot, source: KnownNode): void {
    this.sources.set(slot, source);
  }

  /** An operator gives another order about the slot, for which the import has ended. */
  forget(slot: Slot): void {
    if (this.sources.delete(slot)) this.view.importingFrom.delete(slot);
  }

  /** Opens the imports again whose slots these claims would take back. Returns their number. */
  reopenOutbid(claimant: KnownNode, epoch: Epoch, bitmap: Uint8Array): number {
    const { view } = this;
    if (epoch <= view.myself.configEpoch) return 0;
    let count = 0;
    for (const [slot, source] of this.sources) {
      if (source !== claimant || !hasSlot(bitmap, slot) || view.ownerOf(slot) !== view.myself) continue;
      view.setOwner(slot, source);
      view.importingFrom.set(slot, source);
      count++;
    }
    return count;
  }

  /**
   * Forgets the slots that their source does not claim any more, and takes those whose imports were opened again. Returns
   * the number of taken slots.
   * @param bitmap the slots in the sender's own message; those of its master if it is a replica
   */
  takeReleased(sender: KnownNode, bitmap: Uint8Array): number {
    const { view } = this;
    let count = 0;
    for (const [slot, source] of this.sources) {
      if (source !== sender || (sender.isMaster && hasSlot(bitmap, slot))) continue;
      this.sources.delete(slot);
      const hasOtherOwner = (view.ownerOf(slot) ?? source) !== source;
      if (hasOtherOwner || !view.importingFrom.delete(slot)) continue;
      view.setOwner(slot, view.myself);
      count++;
    }
    return count;
  }
}
