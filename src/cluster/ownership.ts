/**
 * Decides who owns each slot, from the claims, roles and config epochs that other nodes send in headers and UPDATEs. Messages can be late
 * or reordered, and either end of a slot move can fail over at any step. A wrong decision is expensive, because a master deletes the keys
 * of a slot that it loses.
 *
 * The invariant depends on the election mode. Under Redis's rules a slot belongs to the claimant with the highest config epoch, and a new
 * epoch is on disk before it is announced. With `cluster-shard-elections` at most one shard acknowledges writes for a slot: a shard's slots
 * are replicated data, and epochs only route clients.
 *
 * Under Redis's rules this class adopts the sender's epoch, then its role (rules/demotion.ts), then its claims (rules/slot-claims.ts), and
 * corrects an outdated claim with an UPDATE. If this shard loses its last slot, the node usually becomes a replica of the claimant;
 * otherwise it deletes the keys of the lost slots. With shard elections a claim changes neither this node's role nor its own slots. A
 * conflicting claim starts a dispute, in which this master concedes only the slots that the claimant confirms by a commit
 * (shard-elections/).
 *
 * Two protocols move slots, in either mode: key by key with CLUSTER SETSLOT and MIGRATE (open-slots/), and atomically (slot-migration/).
 * Both end with the target claiming the slots under a higher epoch. A node claims all its slots with one epoch, which requires two more
 * rules. A source does not raise its epoch while it has granted slots to a target, because that would take them back. And a target that its
 * source outbids returns to the importing state instead of deleting the keys (rules/ended-imports.ts).
 */
import { nextEpoch, type Epoch } from '../failover/epoch.js';
import type { SlotDeletion } from '../engine/server/memory/slot-deletion.js';
import type { MessageBody, MessageHeader } from './bus/message.js';
import { describeNode, type FailoverEventPublisher } from './events.js';
import type { LeftOverSlots } from './left-over-slots.js';
import type { Messenger } from './messenger.js';
import type { NodeContext } from './node-context.js';
import type { OpenSlots } from './open-slots/open-slots.js';
import type { OwnRole } from './own-role.js';
import type { RecalledSlots } from './recalled-slots.js';
import { applyDemotion } from './rules/demotion.js';
import type { EndedImports } from './rules/ended-imports.js';
import { shardMasterOf } from './rules/shard-master.js';
import {
  applyClaims,
  betterOwner,
  greatestEpoch,
  mustYieldEpoch,
  needsGreaterEpoch,
} from './rules/slot-claims.js';
import type { StateMonitor } from './state-monitor.js';
import type { KnownNode } from './view/node.js';
import { SlotSet, type Slot } from './view/slots.js';
import type { ShardEpoch } from './shard-elections/shard-epoch.js';
import type { SlotDisputes } from './shard-elections/slot-disputes.js';

export interface SlotOwnershipParts {
  readonly context: NodeContext;
  readonly messenger: Messenger;
  readonly events: FailoverEventPublisher;
  readonly role: OwnRole;
  readonly recalledSlots: RecalledSlots;
  readonly leftOverSlots: LeftOverSlots;
  readonly slotDeletion: SlotDeletion;
  readonly state: StateMonitor;
  readonly endedImports: EndedImports;
  readonly openSlots: OpenSlots;
  readonly disputes: SlotDisputes;
  readonly shardEpoch: ShardEpoch;
}

export class SlotOwnership {
  /** Whether this node has granted slots to another node and still claims them. A higher epoch would take them back. */
  hasGranted: () => boolean = () => false;
  readonly endedImports: EndedImports;

  constructor(private readonly parts: SlotOwnershipParts) {
    this.endedImports = parts.endedImports;
  }

  /** Adopts greater epochs. An epoch never decreases. */
  handleEpochs(sender: KnownNode, header: MessageHeader): void {
    const { view, store } = this.parts.context;
    view.ledger.observe(header.currentEpoch);
    if (header.configEpoch <= sender.configEpoch) return;
    // A replica's header carries its master's epoch, which must not strengthen the claims that the sender had as a master.
    if (header.masterId !== null && sender.slots.size > 0) return;
    sender.configEpoch = header.configEpoch;
    store.saveBinding();
  }

  /**
   * Updates the sender's role and its master.
   * @returns false if the message is from before a promotion of the sender, so that its claims to slots are outdated,
   * too
   */
  handleRole(sender: KnownNode, { masterId, configEpoch, slots }: MessageHeader): boolean {
    const { context, events, role } = this.parts;
    const { view, store } = context;
    if (masterId === null) {
      this.makeMaster(sender, slots);
      return true;
    }
    if (view.electsInShard && sender === view.myself.master) return false;
    const master = view.find(masterId) ?? null;
    if (sender.isMaster) {
      const demotion = applyDemotion(view, sender, master, configEpoch, slots);
      if (demotion === 'stale') return false;
      sender.role = 'replica';
      store.save();
      if (demotion === 'succeeded' && master !== null) {
        store.saveBinding();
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
    const { context, role, openSlots, events } = this.parts;
    const { view, store, log } = context;
    if (node.isMaster) return;
    const former = node.master;
    view.setMaster(node, null);
    node.role = 'master';
    if (node !== view.myself) node.acceptsMigration = true;
    store.save();
    // A master that is importing its first slot loses no slot to its successor, so no slot claim reveals that it has been replaced.
    if (view.electsInShard || former === null || former !== view.myMaster || former.slots.size > 0) return;
    // A replica that was reset calls itself a master, too.
    const isSuccessor = openSlots.isImporting || new SlotSet(slots).size > 0;
    if (!isSuccessor || node.configEpoch <= former.configEpoch) return;
    log.notice(`Configuration change detected. Reconfiguring myself as a replica of ${describeNode(node)}`);
    events.publishSwitch(former, node);
    role.follow(node);
    store.saveBinding();
  }

  /** Applies the claims of a master, and corrects outdated claims with an UPDATE. */
  handleClaims(sender: KnownNode, header: MessageHeader): void {
    sender.lastClaims.set(header.slots);
    this.applyHeaderClaims(sender, header);
    if (!this.parts.context.view.electsInShard) this.parts.leftOverSlots.handle(sender, header);
    // Apply the sender's claims before raising the epoch, because the new epoch would outrank them.
    this.endReopenedImports(sender, header);
  }

  private applyHeaderClaims(sender: KnownNode, header: MessageHeader): void {
    const { context, messenger } = this.parts;
    const { view, log } = context;
    const claimant = sender.isMaster ? sender : sender.master;
    if (claimant === null) return;
    const differs = !claimant.slots.equals(header.slots) || view.unclaimed.size > 0;
    if (!differs) return;
    if (sender.isMaster) {
      this.applyClaims(sender, header.configEpoch, header.slots);
      this.parts.recalledSlots.remind(sender, header);
    }
    const owner = betterOwner(view, sender, header.configEpoch, header.slots);
    if (owner === null) return;
    log.verbose(
      `Node ${describeNode(sender)} has old slots configuration, sending an UPDATE message about ${describeNode(owner)}`,
    );
    messenger.update(sender, owner);
  }

  private endReopenedImports(sender: KnownNode, header: MessageHeader): void {
    const { context, messenger, state } = this.parts;
    // A new epoch must not take slots back from a successor or from the target of a grant.
    if (state.mayBeReplaced || this.hasGranted()) return;
    const count = this.endedImports.takeReleased(sender, header.slots);
    if (count === 0) return;
    context.log.notice(
      `Node ${describeNode(sender)} has given up ${count} imported slots. Taking them again.`,
    );
    this.raiseEpoch();
    context.store.saveBinding();
    messenger.broadcastPong();
  }

  /** Returns imported slots to the importing state if their source still claims them with a higher epoch. Returns their number. */
  private reopenImports(claimant: KnownNode, epoch: Epoch, bitmap: Uint8Array): number {
    const { store, log } = this.parts.context;
    const count = this.endedImports.reopenOutbid(claimant, epoch, bitmap);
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
    const { view, store, log } = this.parts.context;
    if (!mustYieldEpoch(view, sender, header.configEpoch) || this.hasGranted()) return;
    if (view.electsInShard) return this.parts.shardEpoch.raise();
    if (!this.takeNextEpoch()) return;
    log.verbose(
      `WARNING: configEpoch collision with node ${describeNode(sender)}. ` +
        `Updating my configEpoch to ${view.myself.configEpoch}`,
    );
    store.saveBinding();
  }

  /** Handles an UPDATE, which means that this node has sent an outdated claim for the slots of `update.owner`. */
  handleUpdate(update: MessageBody & { type: 'update' }): void {
    const { view, store, log } = this.parts.context;
    const owner = view.find(update.owner);
    if (owner === undefined) return;
    if (owner === view.myself) {
      if (view.electsInShard || !this.parts.recalledSlots.accept(update))
        log.notice('Discarding UPDATE message about myself.');
      return;
    }
    if (view.electsInShard) this.parts.disputes.noteClaim(owner, update.configEpoch, update.slots);
    if (owner.configEpoch >= update.configEpoch) return;
    owner.configEpoch = update.configEpoch;
    this.makeMaster(owner, update.slots);
    store.saveBinding();
    this.applyClaims(owner, update.configEpoch, update.slots);
  }

  private applyClaims(claimant: KnownNode, epoch: Epoch, bitmap: Uint8Array): void {
    const { context, events, role } = this.parts;
    const { view, store, log } = context;
    if (view.electsInShard) return this.applyAnnouncement(claimant, epoch, bitmap);
    const former = view.myMaster;
    const reopenedCount = this.reopenImports(claimant, epoch, bitmap);
    const outcome = applyClaims(view, claimant, epoch, bitmap);
    // The save can wait, because the claimant announces its slots again after a crash. A new epoch of the claimant is handled earlier, and
    // saved before the next message.
    if (outcome.rebound > 0) store.save('later');
    for (const displaced of outcome.displaced) events.publishSwitch(displaced, claimant);
    const lostCount = outcome.lostByShard + reopenedCount;
    const hasLostAll = lostCount > 0 && former !== null && former.slots.size === 0;
    const master = hasLostAll ? this.masterAfter(former, claimant, lostCount, bitmap) : null;
    if (master !== null) {
      log.notice(
        `Configuration change detected. Reconfiguring myself as a replica of ${describeNode(master)}`,
      );
      role.follow(master);
      store.saveBinding();
      return;
    }
    if (!role.leaveDemotedMaster() && outcome.lost.length > 0) this.dropLost(outcome.lost);
  }

  /** With shard elections a claim only determines where clients are redirected. */
  private applyAnnouncement(claimant: KnownNode, epoch: Epoch, bitmap: Uint8Array): void {
    const { context, events, disputes } = this.parts;
    const { view, store } = context;
    const { myself } = view;
    disputes.noteClaim(claimant, epoch, bitmap);
    if (claimant.shardId === myself.shardId && claimant !== myself.master) return;
    const outcome = applyClaims(view, claimant, epoch, new SlotSet(bitmap).difference(myself.slots).bitmap);
    if (outcome.rebound > 0) store.save('later');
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
    const { context, openSlots } = this.parts;
    if (claimant.shardId === former.shardId) return claimant;
    // The successor has given these slots away while the former master was absent.
    const successor = shardMasterOf(context.view, former);
    if (successor !== former && successor.slots.size > 0) return successor;
    // A shard that is importing has keys that no other shard has.
    if (openSlots.isImporting) return null;
    const takesAll = new SlotSet(bitmap).size === lostCount;
    if (!context.values['cluster-allow-replica-migration'] && !takesAll) return null;
    if (claimant.lastReplicaReport?.masterId === former.id || !this.parts.role.mayHaveLastCopy)
      return claimant;
    context.log.warning(
      `Node ${describeNode(claimant)} has the last slots of this replica's master, and nothing shows that it has their keys. ` +
        `This replica keeps them. To discard them, send it CLUSTER REPLICATE ${claimant.id}`,
    );
    return null;
  }

  /** Yields slots to a master that has their keys, although this node claims them with a higher epoch. */
  giveUp(slots: SlotSet, owner: KnownNode): void {
    const { view, store } = this.parts.context;
    const lost = slots.intersection(view.myself.slots);
    view.setOwnerOfAll(lost, owner);
    store.saveBinding();
    this.parts.messenger.broadcastPong();
    this.dropLost([...lost]);
  }

  /**
   * Deletes the keys of lost slots. The loss is replicated before the deletions, so that no replica claims a slot with only some of its
   * keys.
   */
  private dropLost(slots: readonly Slot[]): void {
    const { context, openSlots, slotDeletion } = this.parts;
    const lost = SlotSet.of(slots);
    this.endedImports.forget(lost);
    context.view.changedMoves.addAll(lost);
    openSlots.record();
    slotDeletion.begin(slots);
  }

  /**
   * Raises this node's config epoch above all others, without an election. Returns null if it is already the highest, if the epochs are
   * exhausted, or while slots are granted.
   */
  bumpEpoch(): Epoch | null {
    const { view, store, log } = this.parts.context;
    if (!needsGreaterEpoch(view)) return null;
    view.ledger.observe(greatestEpoch(view));
    if (!this.takeNextEpoch()) return null;
    store.saveBinding();
    log.notice(`New configEpoch set to ${view.myself.configEpoch}`);
    return view.myself.configEpoch;
  }

  /** As {@link bumpEpoch}. With shard elections the epoch is committed first. */
  raiseEpoch(): void {
    if (this.parts.context.view.electsInShard) this.parts.shardEpoch.raise();
    else this.bumpEpoch();
  }

  private takeNextEpoch(): boolean {
    const { view, log } = this.parts.context;
    if (this.hasGranted()) return false;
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
