/**
 * Tracks imported slots that the source's shard may still claim. The target's new epoch is meant to win, but the source may raise its own
 * at the same time for other slots, and a replica that replaces the source always does. In Redis the target then loses the slot and deletes
 * its keys, which the source no longer has.
 *
 * Here the target returns to the importing state, so the source redirects clients to it with ASK as before. It completes the import again
 * when the source has dropped its claim. It does not simply outbid the source, because a master that was replaced without noticing would
 * take back all its slots.
 */
import type { Epoch } from '../../failover/epoch.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';
import { SlotSet } from '../view/slots.js';

export class CompletedSlotImports {
  /** The nodes of the sources' shards, with the imported slots that they may still claim. */
  private readonly claims = new Map<KnownNode, SlotSet>();

  constructor(private readonly view: ClusterView) {}

  /** The nodes that may still claim imported slots, with these slots. */
  get claimants(): ReadonlyMap<KnownNode, SlotSet> {
    return this.claims;
  }

  /** Whether a completed import was reopened, or an import is about to complete. */
  get hasReopened(): boolean {
    return this.claimedAmong(SlotSet.of(this.view.importingFrom.keys())).size > 0;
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

  /** The given slots that some node may still claim. */
  claimedAmong(slots: SlotSet): SlotSet {
    const claimed = new SlotSet();
    for (const each of this.claims.values()) claimed.addAll(each);
    return claimed.intersection(slots);
  }

  /** Stops tracking slots that get another state or owner. */
  forget(slots: SlotSet): void {
    if (this.claims.size === 0) return;
    const ended = this.claimedAmong(slots);
    for (const node of this.claims.keys()) this.release(node, ended);
    for (const slot of this.view.importingFrom.keys())
      if (ended.has(slot)) this.view.importingFrom.delete(slot);
    this.view.changedMoves.addAll(ended);
  }

  /** Called when this node is no longer a master. */
  clear(): void {
    this.claims.clear();
  }

  /** Reopens the imports whose slots these claims would take back. Returns the number of slots. */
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
   * Forgets the claims that the sender has dropped, and reacquires the slots whose imports were reopened. Returns the number of slots for
   * which this node needs a new epoch.
   * @param bitmap the slots in the sender's own message; those of its master if it is a replica
   */
  reclaimReleased(sender: KnownNode, bitmap: Uint8Array): number {
    const { view } = this;
    const claims = this.claims.get(sender);
    if (claims === undefined) return 0;
    const released = sender.master === view.myself ? claims.copy() : claims.difference(new SlotSet(bitmap));
    // Two nodes have two connections, so an earlier message with the claim and the same epoch may still arrive.
    const isOutranked = sender.isMaster && sender.configEpoch > view.myself.configEpoch;
    // A new epoch could take a migrating slot back from its target. The claims stay known until the migrations have ended.
    if (isOutranked && view.migratingTo.size > 0) released.deleteAll(view.myself.slots);
    this.release(sender, released);
    view.changedMoves.addAll(released.difference(this.claimedAmong(released)));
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
