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
import { SlotSet } from '../view/slots.js';

export class EndedImports {
  /** The nodes of the sources' shards, with the imported slots that they may still claim. */
  private readonly claims = new Map<KnownNode, SlotSet>();

  constructor(private readonly view: ClusterView) {}

  /** The nodes that may still claim imported slots, with these slots. */
  get claimants(): ReadonlyMap<KnownNode, SlotSet> {
    return this.claims;
  }

  /** An import was opened again, or is about to end. */
  get hasReopened(): boolean {
    return this.among(SlotSet.of(this.view.importingFrom.keys())).size > 0;
  }

  add(slots: SlotSet, source: KnownNode): void {
    if (slots.size === 0) return;
    for (const node of [source, ...source.replicas]) {
      if (node !== source && !node.isUsable) continue;
      const claimed = this.claims.get(node) ?? new SlotSet();
      claimed.addAll(slots);
      this.claims.set(node, claimed);
    }
    this.view.changedMoves.addAll(slots);
  }

  /** Those of the slots that some node may still claim. */
  among(slots: SlotSet): SlotSet {
    const claimed = new SlotSet();
    for (const each of this.claims.values()) claimed.addAll(each);
    return claimed.intersection(slots);
  }

  /** The slots get another state or owner, so their import has ended. */
  forget(slots: SlotSet): void {
    if (this.claims.size === 0) return;
    const ended = this.among(slots);
    for (const node of this.claims.keys()) this.release(node, ended);
    for (const slot of this.view.importingFrom.keys())
      if (ended.has(slot)) this.view.importingFrom.delete(slot);
    this.view.changedMoves.addAll(ended);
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
    for (const slot of outbid) view.importingFrom.set(slot, claimant);
    this.add(outbid, claimant);
    return outbid.size;
  }

  /**
   * Forgets the claims that the sender has given up, and takes the slots whose imports were opened again. Returns the number
   * of slots for which this node needs a new epoch.
   * @param bitmap the slots in the sender's own message; those of its master if it is a replica
   */
  takeReleased(sender: KnownNode, bitmap: Uint8Array): number {
    const { view } = this;
    const claims = this.claims.get(sender);
    if (claims === undefined) return 0;
    const released = sender.master === view.myself ? claims.copy() : claims.difference(new SlotSet(bitmap));
    // Two nodes have two connections, so an earlier message with the claim and the same epoch may still arrive.
    const isOutranked = sender.isMaster && sender.configEpoch > view.myself.configEpoch;
    // A new epoch could take a migrating slot back from its target. The claims stay known until the migrations have ended.
    if (isOutranked && view.migratingTo.size > 0) released.deleteAll(view.myself.slots);
    this.release(sender, released);
    view.changedMoves.addAll(released.difference(this.among(released)));
    let count = isOutranked ? released.intersection(view.myself.slots).size : 0;
    for (const slot of view.importingFrom.keys()) {
      if (!released.has(slot) || (view.ownerOf(slot) ?? sender) !== sender) continue;
      view.importingFrom.delete(slot);
      view.setOwner(slot, view.myself);
      count++;
    }
    return count;
  }

  private release(node: KnownNode, slots: SlotSet): void {
    const claimed = this.claims.get(node);
    claimed?.deleteAll(slots);
    if (claimed?.size === 0) this.claims.delete(node);
  }
}
