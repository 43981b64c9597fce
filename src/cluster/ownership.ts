/**
 * Claims to slots, roles and configuration epochs, as other nodes send them in headers and UPDATEs, and their effect
 * on this node. The rules are in rules/slot-claims.ts and rules/demotion.ts.
 *
 * With shard elections a message changes neither this node's role nor its own slots (shard-elections/).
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
  /** Slots were granted to another node, and this one still claims them. A greater epoch would take them back. */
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
    // A replica tells the epoch of its master. That must not strengthen the claims that it had as a master itself.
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
    // A master that imports its first slot loses no slot to its successor, so no claim shows that it has been replaced.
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
    // A new epoch comes after the sender's claims, because it would outrank them.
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
    // The new epoch must take no slots back, neither from a successor nor from the target of a grant.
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

  /** Returns the number of slots that this node has given back. */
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

  /** If another master has the same configuration epoch, one of the two takes a new one. */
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

  /** An UPDATE: this node has sent an outdated claim for the slots of `update.owner`. */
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
    // The claimant tells it again after a crash. A new epoch of the claimant, which it tells first, is binding.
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

  /** With shard elections a claim only tells where to redirect clients. */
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
   * The node to follow when the master of this node's shard has lost its last slots to a claimant; null: none.
   * @param lostCount the number of these slots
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

  /** Another master has these slots with their keys, although this one claims them with a greater epoch. */
  giveUp(slots: SlotSet, owner: KnownNode): void {
    const { view, store } = this.parts.context;
    const lost = slots.intersection(view.myself.slots);
    view.setOwnerOfAll(lost, owner);
    store.saveBinding();
    this.parts.messenger.broadcastPong();
    this.dropLost([...lost]);
  }

  /** The replicas learn of the loss before the deletions, so that none of them claims a slot with a part of its keys. */
  private dropLost(slots: readonly Slot[]): void {
    const { context, openSlots, slotDeletion } = this.parts;
    const lost = SlotSet.of(slots);
    this.endedImports.forget(lost);
    context.view.changedMoves.addAll(lost);
    openSlots.record();
    slotDeletion.begin(slots);
  }

  /**
   * Takes a greater configuration epoch than any other node, without an election. Null: this node's is the greatest
   * already, there is no greater one, or slots are granted.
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
