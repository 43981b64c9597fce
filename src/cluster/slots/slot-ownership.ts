/**
 * Decides who owns each slot, from the claims, roles and config epochs that other nodes send in headers and UPDATEs. Messages can be late
 * or reordered, and either end of a slot move can fail over at any step. A wrong decision is expensive, because a master stops serving the keys
 * of a slot that it loses.
 *
 * The invariant depends on the election mode. Under Redis's rules a slot belongs to the claimant with the highest config epoch, and a new
 * epoch is on disk before it is announced. With `cluster-shard-elections` at most one shard acknowledges writes for a slot: a shard's slots
 * are replicated data, and epochs only route clients.
 *
 * Under Redis's rules this class adopts the sender's epoch, then its role (rules/demotion.ts), then its claims (rules/slot-claims.ts), and
 * corrects an outdated claim with an UPDATE. If this shard loses its last slot, the node usually becomes a replica of the claimant;
 * otherwise it deletes the lost slots' keys if they were moved. With shard elections a claim changes neither this node's role nor its own slots. A
 * conflicting claim starts a dispute, in which this master concedes only the slots that the claimant confirms by a commit
 * (shard-elections/).
 *
 * Two protocols move slots, in either mode: key by key with CLUSTER SETSLOT and MIGRATE (open-slots/), and atomically (slot-migration/).
 * Both end with the target claiming the slots under a higher epoch. A node claims all its slots with one epoch, which requires two more
 * rules. A source does not raise its epoch while it has granted slots to a target, because that would take them back. And a target that its
 * source outbids returns to the importing state instead of deleting the keys (rules/completed-slot-imports.ts).
 */
import { nextEpoch, type Epoch } from '../../failover/epoch.js';
import type { SlotDeletion } from '../../engine/server/memory/slot-deletion.js';
import type { MessageBody, MessageHeader } from '../bus/message.js';
import { describeNode, type FailoverEventPublisher } from '../events/failover-event-publisher.js';
import type { ReplacedMasterSlots } from './replaced-master-slots.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { OpenSlots } from '../open-slots/open-slots.js';
import type { LocalRole } from '../membership/local-role.js';
import type { SlotRecovery } from './slot-recovery.js';
import { applyDemotion } from '../rules/demotion.js';
import type { CompletedSlotImports } from '../rules/completed-slot-imports.js';
import { shardMasterOf } from '../rules/shard-master.js';
import {
  applyClaims,
  newerOwner,
  maxEpoch,
  mustYieldEpoch,
  needsGreaterEpoch,
} from '../rules/slot-claims.js';
import type { StateMonitor } from '../failure-detection/state-monitor.js';
import type { KnownNode } from '../view/node.js';
import { SlotSet } from '../view/slots.js';
import type { ShardEpoch } from '../shard-elections/shard-epoch.js';
import type { SlotClaimConflicts } from '../shard-elections/slot-claim-conflicts.js';

export interface SlotOwnershipDependencies {
  /** Whether this node has granted slots to another node and still claims them. A higher epoch would take them back. */
  readonly hasGranted: () => boolean;
  /** The slots whose keys an atomic move has copied to their next owner. */
  readonly grantedSlots: () => SlotSet;
  readonly context: NodeContext;
  readonly messenger: BusMessageSender;
  readonly events: FailoverEventPublisher;
  readonly role: LocalRole;
  readonly recalledSlots: SlotRecovery;
  readonly leftOverSlots: ReplacedMasterSlots;
  readonly slotDeletion: SlotDeletion;
  readonly state: StateMonitor;
  readonly completedImports: CompletedSlotImports;
  readonly openSlots: OpenSlots;
  readonly claimConflicts: SlotClaimConflicts;
  readonly shardEpoch: ShardEpoch;
}

export class SlotOwnership {
  readonly completedImports: CompletedSlotImports;

  constructor(private readonly dependencies: SlotOwnershipDependencies) {
    this.completedImports = dependencies.completedImports;
  }

  /** Adopts greater epochs. An epoch never decreases. */
  handleEpochs(sender: KnownNode, header: MessageHeader): void {
    const { view, store } = this.dependencies.context;
    view.ledger.observe(header.currentEpoch);
    if (header.configEpoch <= sender.configEpoch) return;
    // A replica's header carries its master's epoch, which must not strengthen the claims that the sender had as a master.
    if (header.masterId !== null && sender.slots.size > 0) return;
    sender.configEpoch = header.configEpoch;
    store.saveBeforeSending();
  }

  /** Returns false if the message is from before a promotion of the sender, so that its slot claims are outdated too. */
  handleRole(sender: KnownNode, { masterId, configEpoch, slots }: MessageHeader): boolean {
    const { context, events, role } = this.dependencies;
    const { view, store } = context;
    if (masterId === null) {
      this.makeMaster(sender, slots);
      return true;
    }
    if (view.usesShardElections && sender === view.myself.master) return false;
    const master = view.find(masterId) ?? null;
    if (sender.isMaster) {
      const demotion = applyDemotion(view, sender, master, configEpoch, slots);
      if (demotion === 'stale') return false;
      sender.role = 'replica';
      store.save();
      if (demotion === 'succeeded' && master !== null) {
        store.saveBeforeSending();
        events.publishSwitch(sender, master);
      }
    }
    if (master === null || master === sender || sender.master === master) return true;
    view.setMaster(sender, master);
    sender.shardId = master.shardId;
    store.save();
    role.leaveDemotedMaster();
    return true;
  }

  /** @param slots the node's claims as a master */
  private makeMaster(node: KnownNode, slots: Uint8Array): void {
    const { context, role, openSlots, events } = this.dependencies;
    const { view, store, log } = context;
    if (node.isMaster) return;
    const former = node.master;
    view.setMaster(node, null);
    node.role = 'master';
    if (node !== view.myself) node.acceptsMigration = true;
    store.save();
    // A master that is importing its first slot loses no slot to its successor, so no slot claim reveals that it has been replaced.
    if (view.usesShardElections || former === null || former !== view.myMaster || former.slots.size > 0)
      return;
    // A replica that was reset calls itself a master, too.
    const isSuccessor = openSlots.isImporting || new SlotSet(slots).size > 0;
    if (!isSuccessor || node.configEpoch <= former.configEpoch) return;
    log.notice(`Configuration change detected. Reconfiguring myself as a replica of ${describeNode(node)}`);
    events.publishSwitch(former, node);
    role.follow(node);
    store.saveBeforeSending();
  }

  /** Applies the claims of a master, and corrects outdated claims with an UPDATE. */
  handleClaims(sender: KnownNode, header: MessageHeader): void {
    sender.lastClaims.set(header.slots);
    this.applyHeaderClaims(sender, header);
    if (!this.dependencies.context.view.usesShardElections)
      this.dependencies.leftOverSlots.handle(sender, header);
    // Apply the sender's claims before raising the epoch, because the new epoch would outrank them.
    this.endReopenedImports(sender, header);
  }

  private applyHeaderClaims(sender: KnownNode, header: MessageHeader): void {
    const { context, messenger } = this.dependencies;
    const { view, log } = context;
    const claimant = sender.isMaster ? sender : sender.master;
    if (claimant === null) return;
    const differs = !claimant.slots.equals(header.slots) || view.unclaimed.size > 0;
    if (!differs) return;
    if (sender.isMaster) {
      this.applyClaims(sender, header.configEpoch, header.slots);
      this.dependencies.recalledSlots.remind(sender, header);
    }
    const owner = newerOwner(view, sender, header.configEpoch, header.slots);
    if (owner === null) return;
    log.verbose(
      `Node ${describeNode(sender)} has old slots configuration, sending an UPDATE message about ${describeNode(owner)}`,
    );
    messenger.sendUpdate(sender, owner);
  }

  private endReopenedImports(sender: KnownNode, header: MessageHeader): void {
    const { context, messenger, state } = this.dependencies;
    // A new epoch must not take slots back from a successor or from the target of a grant.
    if (state.mayBeReplaced || this.dependencies.hasGranted()) return;
    const count = this.completedImports.reclaimReleased(sender, header.slots);
    if (count === 0) return;
    context.log.notice(
      `Node ${describeNode(sender)} has given up ${count} imported slots. Taking them again.`,
    );
    this.raiseEpoch();
    context.store.saveBeforeSending();
    messenger.broadcastPong();
  }

  /** Returns imported slots to the importing state if their source still claims them with a higher epoch. Returns their number. */
  private reopenImports(claimant: KnownNode, epoch: Epoch, bitmap: Uint8Array): number {
    const { store, log } = this.dependencies.context;
    const count = this.completedImports.reopenOutbid(claimant, epoch, bitmap);
    if (count === 0) return 0;
    log.warning(
      `Node ${describeNode(claimant)} still claims ${count} imported slots, with a greater epoch. ` +
        'Keeping their keys, in importing state.',
    );
    store.save();
    return count;
  }

  /** If another master has the same config epoch, one of the two gets a new one. */
  resolveCollision(sender: KnownNode, header: MessageHeader): void {
    const { view, store, log } = this.dependencies.context;
    if (!mustYieldEpoch(view, sender, header.configEpoch) || this.dependencies.hasGranted()) return;
    if (view.usesShardElections) return this.dependencies.shardEpoch.raise();
    if (!this.advanceEpoch()) return;
    log.verbose(
      `WARNING: configEpoch collision with node ${describeNode(sender)}. ` +
        `Updating my configEpoch to ${view.myself.configEpoch}`,
    );
    store.saveBeforeSending();
  }

  /** Handles an UPDATE, which means that this node has sent an outdated claim for the slots of `update.owner`. */
  handleUpdate(update: MessageBody & { type: 'update' }): void {
    const { view, store, log } = this.dependencies.context;
    const owner = view.find(update.owner);
    if (owner === undefined) return;
    if (owner === view.myself) {
      if (view.usesShardElections || !this.dependencies.recalledSlots.accept(update))
        log.notice('Discarding UPDATE message about myself.');
      return;
    }
    if (view.usesShardElections)
      this.dependencies.claimConflicts.onClaim(owner, update.configEpoch, update.slots);
    if (owner.configEpoch >= update.configEpoch) return;
    owner.configEpoch = update.configEpoch;
    this.makeMaster(owner, update.slots);
    store.saveBeforeSending();
    this.applyClaims(owner, update.configEpoch, update.slots);
  }

  private applyClaims(claimant: KnownNode, epoch: Epoch, bitmap: Uint8Array): void {
    const { context, events, role } = this.dependencies;
    const { view, store, log } = context;
    if (view.usesShardElections) return this.applyAnnouncement(claimant, epoch, bitmap);
    const former = view.myMaster;
    const reopenedCount = this.reopenImports(claimant, epoch, bitmap);
    const outcome = applyClaims(view, claimant, epoch, bitmap);
    // The save can wait, because the claimant announces its slots again after a crash. A new epoch of the claimant is handled earlier, and
    // saved before the next message.
    if (outcome.reassignedCount > 0) store.save('later');
    for (const displaced of outcome.displaced) events.publishSwitch(displaced, claimant);
    const lostCount = outcome.lostByShard + reopenedCount;
    const hasLostAll = lostCount > 0 && former !== null && former.slots.size === 0;
    const master = hasLostAll ? this.masterAfter(former, claimant, lostCount, bitmap) : null;
    if (master !== null) {
      log.notice(
        `Configuration change detected. Reconfiguring myself as a replica of ${describeNode(master)}`,
      );
      role.follow(master);
      store.saveBeforeSending();
      return;
    }
    if (!role.leaveDemotedMaster() && outcome.lost.length > 0)
      this.release(SlotSet.of(outcome.lost), claimant);
  }

  /** With shard elections a claim only determines where clients are redirected. */
  private applyAnnouncement(claimant: KnownNode, epoch: Epoch, bitmap: Uint8Array): void {
    const { context, events, claimConflicts } = this.dependencies;
    const { view, store } = context;
    const { myself } = view;
    claimConflicts.onClaim(claimant, epoch, bitmap);
    if (claimant.shardId === myself.shardId && claimant !== myself.master) return;
    const outcome = applyClaims(view, claimant, epoch, new SlotSet(bitmap).difference(myself.slots).bitmap);
    if (outcome.reassignedCount > 0) store.save('later');
    for (const displaced of outcome.displaced) events.publishSwitch(displaced, claimant);
  }

  /**
   * The node to follow when the master of this node's shard has lost its last slots to a claimant; null if there is none.
   * @param lostCount the number of lost slots
   */
  private masterAfter(
    former: KnownNode,
    claimant: KnownNode,
    lostCount: number,
    bitmap: Uint8Array,
  ): KnownNode | null {
    const { context, openSlots } = this.dependencies;
    if (claimant.shardId === former.shardId) return claimant;
    // The successor has given these slots away while the former master was absent.
    const successor = shardMasterOf(context.view, former);
    if (successor !== former && successor.slots.size > 0) return successor;
    // A shard that is importing has keys that no other shard has.
    if (openSlots.isImporting) return null;
    const takesAll = new SlotSet(bitmap).size === lostCount;
    if (!context.values['cluster-allow-replica-migration'] && !takesAll) return null;
    if (claimant.lastReplicaReport?.masterId === former.id || !this.dependencies.role.mayHaveLastCopy)
      return claimant;
    context.log.warning(
      `Node ${describeNode(claimant)} has the last slots of this replica's master, and nothing shows that it has their keys. ` +
        `This replica keeps them. To discard them, send it CLUSTER REPLICATE ${claimant.id}`,
    );
    return null;
  }

  /** Yields slots to a master that has their keys, although this node claims them with a higher epoch. */
  concede(slots: SlotSet, owner: KnownNode): void {
    const { view, store } = this.dependencies.context;
    const lost = slots.intersection(view.myself.slots);
    view.setOwnerOfAll(lost, owner);
    store.saveBeforeSending();
    this.dependencies.messenger.broadcastPong();
    this.release(lost, owner);
  }

  /**
   * Deletes the keys of lost slots if an atomic move has copied them, or without the guards. The loss is replicated before the deletions,
   * so that no replica claims a slot with only some of its keys.
   */
  private release(lost: SlotSet, owner: KnownNode): void {
    const { context, openSlots, slotDeletion, grantedSlots } = this.dependencies;
    const { view, values } = context;
    this.completedImports.forget(lost);
    view.changedMoves.addAll(lost);
    if (values['data-loss-guards']) openSlots.keepUnmovedKeys(lost.difference(grantedSlots()), owner);
    openSlots.record();
    slotDeletion.begin([...lost].filter((slot) => !view.importingFrom.has(slot)));
  }

  /**
   * Raises this node's config epoch above all others, without an election. Returns null if it is already the highest, if the epochs are
   * exhausted, or while slots are granted.
   */
  bumpEpoch(): Epoch | null {
    const { view, store, log } = this.dependencies.context;
    if (!needsGreaterEpoch(view)) return null;
    view.ledger.observe(maxEpoch(view));
    if (!this.advanceEpoch()) return null;
    store.saveBeforeSending();
    log.notice(`New configEpoch set to ${view.myself.configEpoch}`);
    return view.myself.configEpoch;
  }

  /** As {@link bumpEpoch}. With shard elections the epoch is committed first. */
  raiseEpoch(): void {
    if (this.dependencies.context.view.usesShardElections) this.dependencies.shardEpoch.raise();
    else this.bumpEpoch();
  }

  private advanceEpoch(): boolean {
    const { view, log } = this.dependencies.context;
    if (this.dependencies.hasGranted()) return false;
    const epoch = nextEpoch(view.currentEpoch);
    if (epoch === null) {
      log.warning('No epoch is left after 9223372036854775807.');
      return false;
    }
    view.ledger.observe(epoch);
    view.myself.configEpoch = epoch;
    return true;
  }
}
