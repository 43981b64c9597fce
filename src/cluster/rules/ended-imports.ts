/**
 * The end of an import: the target has taken the slot, and the source's shard may still claim it. The target's new epoch is meant
 * to win. But the source may take a greater one just then, for other slots, and a replica that replaces the source always does.
 * In Redis the target then loses the slot and deletes its keys, which the source does not have any more.
 *
 * Here the target goes back to importing, so the source sends clients to it with ASK as before. It ends the import again
 * when the source has given up its claim. It does not simply outbid the source: a master that has been replaced without
 * knowing it would take back all its slots.
 */
import type { Epoch } from '../../failover/epoch.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';
import { SlotSet, type Slot } from '../view/slots.js';

export class EndedImports {
  /** The nodes of the sources' shards, with the imported slots that they may still claim. */
  private readonly claims = new Map<KnownNode, SlotSet>();

  constructor(private readonly view: ClusterView) {}

  add(slot: Slot, source: KnownNode): void {
    this.addClaim(slot, source);
    for (const replica of source.replicas) if (replica.isUsable) this.addClaim(slot, replica);
    this.view.onMoveChange(slot);
  }

  /** A node that may still claim an imported slot; null: there is none. */
  claimantOf(slot: Slot): KnownNode | null {
    for (const [node, slots] of this.claims) if (slots.has(slot)) return node;
    return null;
  }

  /** The slot gets another state or owner, so its import has ended. */
  forget(slot: Slot): void {
    if (this.claimantOf(slot) === null) return;
    for (const [node, slots] of this.claims)
      if (slots.delete(slot) && slots.size === 0) this.claims.delete(node);
    this.view.importingFrom.delete(slot);
    this.view.onMoveChange(slot);
  }

  /** This node is not a master any more. */
  clear(): void {
    this.claims.clear();
  }

  /** Opens the imports again whose slots these claims would take back. Returns their number. */
  reopenOutbid(claimant: KnownNode, epoch: Epoch, bitmap: Uint8Array): number {
    const { view } = this;
    const claims = this.claims.get(claimant);
    if (claims === undefined || epoch <= view.myself.configEpoch) return 0;
    const outbid = claims.intersection(new SlotSet(bitmap)).intersection(view.myself.slots);
    view.setOwnerOfAll(outbid, claimant);
    for (const slot of outbid) {
      view.importingFrom.set(slot, claimant);
      this.add(slot, claimant);
    }
    return outbid.size;
  }

  /**
   * Forgets the claims that the sender has given up, and takes the slots whose imports were opened again. Returns the number
   * of taken slots.
   * @param bitmap the slots in the sender's own message; those of its master if it is a replica
   */
  takeReleased(sender: KnownNode, bitmap: Uint8Array): number {
    const { view } = this;
    const claims = this.claims.get(sender);
    if (claims === undefined) return 0;
    const released = sender.master === view.myself ? claims.copy() : claims.difference(new SlotSet(bitmap));
    claims.deleteAll(released);
    if (claims.size === 0) this.claims.delete(sender);
    let count = 0;
    for (const slot of released) {
      if ((view.ownerOf(slot) ?? sender) === sender && view.importingFrom.delete(slot)) {
        view.setOwner(slot, view.myself);
        count++;
      }
      if (this.claimantOf(slot) === null) view.onMoveChange(slot);
    }
    return count;
  }

  private addClaim(slot: Slot, node: KnownNode): void {
    const slots = this.claims.get(node) ?? new SlotSet();
    slots.add(slot);
    this.claims.set(node, slots);
  }
}
