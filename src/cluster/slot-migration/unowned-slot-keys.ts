/**
 * Keys on this node whose slots belong to another node: partial imports, and the remains of slots that were moved away. This class marks
 * them for the replicas and the AOF, and deletes them unless this node acquires their slots.
 */
import { toNodeId } from '../../failover/node-ids.js';
import type { KnownNode } from '../view/node.js';
import { formatRanges } from '../view/slot-ranges.js';
import { SlotSet, type Slot } from '../view/slots.js';
import { UnownedSlotMarks, type ImportMark, type MarkKind, type RecordKind } from './unowned-slot-marks.js';
import type { MigrationDependencies } from './migration-types.js';
import { laterEpoch, type Epoch } from '../../failover/epoch.js';

export class UnownedSlotKeys {
  readonly marks: UnownedSlotMarks;
  /** Names of marks whose keys are being deleted. */
  private readonly dropping = new Set<string>();

  constructor(private readonly dependencies: MigrationDependencies) {
    const { server, context, records } = dependencies;
    const { view, store } = context;
    this.marks = new UnownedSlotMarks(server.keyspace, (mark, epoch) => {
      const { master } = view.myself;
      if (master === null) return;
      // The bus delivers the same claim, but this replica may be promoted before that.
      if (epoch > master.configEpoch) master.configEpoch = epoch;
      view.ledger.observe(epoch);
      for (const share of this.sharesOfSource(mark).values()) view.setOwnerOfAll(share, master);
      store.save();
    });
    records.add(this.marks);
  }

  /** On promotion: claims the slots that the former master was about to acquire. */
  claimGranted(): void {
    const { context, ownership } = this.dependencies;
    const { view } = context;
    for (const mark of this.marks.all) {
      if (mark.epoch === null) continue;
      if (view.usesShardElections) {
        this.completeAcquisition(mark, mark.epoch);
        continue;
      }
      for (const [source, share] of this.sharesOfSource(mark)) {
        // The source has stopped waiting and has kept the slots.
        if (source.id === mark.owner && source.configEpoch > mark.epoch) continue;
        view.setOwnerOfAll(share, view.myself);
        ownership.completedImports.add(share, source);
      }
    }
  }

  /**
   * With shard elections the `taking` record alone decides, because the source keeps the slots only after this shard has revoked that
   * record.
   */
  private completeAcquisition({ name, owner, slots }: ImportMark, epoch: Epoch): void {
    const {
      context: { view },
      committedSlots,
    } = this.dependencies;
    if (committedSlots.hasAcquired(name)) return;
    view.ledger.observe(epoch);
    view.myself.configEpoch = laterEpoch(view.myself.configEpoch, epoch);
    view.setOwnerOfAll(slots, view.myself);
    committedSlots.recordAcquired(name, owner);
  }

  /** The slots of an import that still belong to the source's shard, by their owners. */
  private sharesOfSource({ slots, owner }: ImportMark): Map<KnownNode, SlotSet> {
    const { view } = this.dependencies.context;
    const shardId = view.find(toNodeId(owner))?.shardId;
    const shares = new Map<KnownNode, SlotSet>();
    for (const [node, share] of view.byOwner(slots))
      if (node !== null && node.shardId === shardId && node !== view.myMaster) shares.set(node, share);
    return shares;
  }

  /**
   * Called when this node becomes a master with the dataset of another process. Deletes the keys of incomplete imports, and of slots that
   * its shard has given away.
   * @param isOfOtherShard the dataset is an old copy of another shard, whose keys would reappear if one of its slots moved here
   */
  dropInherited(isOfOtherShard = false): void {
    const { server, context, slotIndex } = this.dependencies;
    const { view, log } = context;
    const left = new SlotSet();
    const isForeignSlot = (slot: Slot): boolean => ![null, view.myself].includes(view.ownerOf(slot));
    const copied = isOfOtherShard ? (slotIndex.occupiedSlots() as Slot[]).filter(isForeignSlot) : [];
    for (const slot of [...view.givenAway, ...copied]) {
      if (slotIndex.countIn(slot) > 0 && server.keyspace.hiddenSlots?.has(slot) !== true) left.add(slot);
    }
    for (const [owner, slots] of view.byOwner(left)) {
      log.notice(
        `Deleting the keys of slots ${formatRanges(slots)}, which this shard ${isOfOtherShard ? 'does not own' : 'has given away'}.`,
      );
      this.mark('left', server.platform.random.hex(40), (owner ?? view.myself).id, slots);
    }
    for (const mark of this.marks.all) this.drop(mark);
  }

  /**
   * Keeps keys of foreign slots that no record or mark explains, such as those inherited from a Redis master. They may be the only copies,
   * so the slot is set to importing, or claimed if it has no owner.
   */
  keepUntrackedKeys(): void {
    const { server, context, slotIndex } = this.dependencies;
    const { view, log, store } = context;
    for (const slot of slotIndex.occupiedSlots() as Slot[]) {
      const owner = view.ownerOf(slot);
      if (owner === view.myself || view.importingFrom.has(slot) || view.givenAway.has(slot)) continue;
      if (server.keyspace.hiddenSlots?.has(slot) === true) continue;
      // With shard elections, keys alone do not entitle a shard to a slot that its ownership record lacks.
      if (owner === null && view.usesShardElections) continue;
      if (owner === null) {
        log.warning(`I have keys for unassigned slot ${slot}. Taking responsibility for it.`);
        view.setOwner(slot, view.myself);
      } else {
        log.warning(
          `I have keys for slot ${slot}, but the slot is assigned to another node. Setting it to importing state.`,
        );
        view.importingFrom.set(slot, owner);
      }
      store.save();
    }
  }

  /**
   * On a replica: forgets that a slot was given away once its keys are gone. A master that writes no records may import the slot again, and
   * those keys must not be deleted.
   */
  forgetEmptied(): void {
    const { context, slotIndex, server } = this.dependencies;
    const { view, store } = context;
    if (view.myself.isMaster || server.persistenceStatus.loading !== null) return;
    for (const slot of view.givenAway) {
      if (slotIndex.countIn(slot) === 0 && view.givenAway.delete(slot)) store.save('later');
    }
  }

  /** Hides the keys of slots that are about to be imported or were moved away, and records that. */
  mark(kind: MarkKind, name: string, ownerId: string, slots: SlotSet): ImportMark {
    const mark = this.marks.begin(name, ownerId, slots, kind);
    this.record(kind, name, `${ownerId} ${formatRanges(slots)}`);
    return mark;
  }

  /** Removes a mark once this node owns its slots and has saved that. */
  unmark({ name }: ImportMark): void {
    this.marks.remove(name);
    this.record('taken', name);
    this.dependencies.records.send();
  }

  /** Writes a record for the replicas and the AOF. */
  record(kind: RecordKind, name: string, details = ''): void {
    this.dependencies.records.write(details === '' ? `${kind} ${name}` : `${kind} ${name} ${details}`);
  }

  /** Deletes the keys of a mark, except for slots that are this node's. They stay hidden until then. */
  drop(mark: ImportMark): void {
    const { context, server } = this.dependencies;
    const { view } = context;
    // A successor must not claim slots whose keys are partly deleted.
    if (mark.epoch !== null) this.record('taking', mark.name, 'none');
    mark.epoch = null;
    this.dropping.add(mark.name);
    const isForeign = [...mark.slots].filter(
      (slot) => view.ownerOf(slot) !== view.myself && !view.importingFrom.has(slot),
    );
    server.slotDeletion.begin(isForeign);
    this.finishDropped();
  }

  finishDropped(): void {
    const { server } = this.dependencies;
    if (this.dropping.size === 0) return;
    for (const name of [...this.dropping]) {
      // After a change of role the marks belong to the new master.
      if (server.role === 'master' && this.hasKeysToDelete(name)) continue;
      this.dropping.delete(name);
      if (server.role !== 'master') continue;
      this.marks.remove(name);
      this.record('dropped', name);
    }
    server.dispatcher.endUnit(true);
  }

  private hasKeysToDelete(name: string): boolean {
    const { slotDeletion } = this.dependencies.server;
    for (const slot of this.marks.find(name)?.slots ?? []) if (slotDeletion.isPending(slot)) return true;
    return false;
  }
}
