/**
 * Conflicting claims to slots: the greater configuration epoch wins.
 *
 * The functions apply claims to the view and return the changes. The caller changes roles, deletes keys and saves.
 */
import { NO_EPOCH, type Epoch } from '../../failover/epoch.js';
import type { KnownNode } from '../view/node.js';
import type { ClusterView } from '../view/cluster-view.js';
import { SlotSet, type Slot } from '../view/slots.js';

export interface ClaimOutcome {
  /** How many slots the claimant has received. */
  readonly reassignedCount: number;
  /** The slots that this node has lost. */
  readonly lost: readonly Slot[];
  /** How many slots this node, or its master if it is a replica, has lost. */
  readonly lostByShard: number;
  /** Masters that have lost their last slot. */
  readonly displaced: readonly KnownNode[];
}

const NOTHING: ClaimOutcome = { reassignedCount: 0, lost: [], lostByShard: 0, displaced: [] };

export function applyClaims(
  view: ClusterView,
  claimant: KnownNode,
  epoch: Epoch,
  bitmap: Uint8Array,
): ClaimOutcome {
  if (claimant === view.myself) return NOTHING;
  const { myMaster, unclaimed } = view;
  const claimed = new SlotSet(bitmap);
  // A slot that its owner no longer claims stays with the owner until another master claims it.
  unclaimed.deleteAll(claimant.slots);
  unclaimed.addAll(claimant.slots.difference(claimed));
  const wanted = claimed.difference(claimant.slots);
  // Only CLUSTER SETSLOT ends the import of a slot. But the source may be replaced meanwhile, or be unknown.
  for (const slot of view.importingFrom.keys()) {
    const owner = view.ownerOf(slot);
    if (owner !== null && owner.shardId !== claimant.shardId) wanted.delete(slot);
  }
  const displaced: KnownNode[] = [];
  let lost: Slot[] = [];
  let reassignedCount = 0;
  let lostByShard = 0;
  for (const [owner, share] of view.byOwner(wanted)) {
    const won = owner === null || owner.configEpoch < epoch ? share : share.intersection(unclaimed);
    view.setOwnerOfAll(won, claimant);
    for (const slot of view.migratingTo.keys()) if (won.has(slot)) view.migratingTo.delete(slot);
    reassignedCount += won.size;
    if (owner === null) continue;
    if (owner === view.myself) lost = [...won];
    if (owner === myMaster) lostByShard = won.size;
    if (owner.slots.size === 0) displaced.push(owner);
  }
  return { reassignedCount, lost, lostByShard, displaced };
}

/** The owner of the first slot for which these claims are outdated. The claimant needs an UPDATE about it. */
export function newerOwner(
  view: ClusterView,
  claimant: KnownNode,
  epoch: Epoch,
  bitmap: Uint8Array,
): KnownNode | null {
  if (claimant.slots.equals(bitmap)) return null;
  for (const owner of view.byOwner(new SlotSet(bitmap).difference(claimant.slots)).keys()) {
    if (owner !== null && owner.configEpoch > epoch) return owner;
  }
  return null;
}

/** The slots for an UPDATE about this owner: without those that it no longer claims. */
export function claimedSlots(view: ClusterView, owner: KnownNode): Uint8Array {
  return owner.slots.difference(view.unclaimed).bitmap;
}

export function maxEpoch(view: ClusterView): Epoch {
  const max = maxConfigEpoch(view);
  return max > view.currentEpoch ? max : view.currentEpoch;
}

export function maxConfigEpoch(view: ClusterView): Epoch {
  let max = NO_EPOCH;
  for (const { configEpoch } of view.nodes) if (configEpoch > max) max = configEpoch;
  return max;
}

/** Whether this node's claims need a greater configuration epoch to win. */
export function needsGreaterEpoch(view: ClusterView): boolean {
  const mine = view.myself.configEpoch;
  return mine === NO_EPOCH || mine !== maxEpoch(view);
}

/** Whether this node must get a new epoch: of two masters with the same epoch, the one with the smaller id does. */
export function mustYieldEpoch(view: ClusterView, other: KnownNode, otherEpoch: Epoch): boolean {
  const { myself } = view;
  return myself.isMaster && other.isMaster && otherEpoch === myself.configEpoch && myself.id < other.id;
}
