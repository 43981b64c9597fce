/**
 * Tracks keys that exist at both ends of a key-by-key move. That happens when the target has stored a key and the source has not deleted
 * it: MIGRATE got no reply, the key changed in flight, or the source was replaced or restarted in between. The slot is *unsettled* until
 * this node has removed the target's copies (engine/key-transfer/migration.ts), or has lost the slot.
 *
 * Clients use the source's key, so MIGRATE overwrites the copy. But if a client deleted the key, ASK would lead to the stale copy. So a key
 * that changes in an unsettled slot is *pinned*: this node serves it, whether or not it exists, until MIGRATE has sent its value or its
 * deletion. When an unsettled slot is closed, all its current keys are pinned. Later keys are not, because the target can have them only
 * after a real move.
 */
import { toNodeId } from '../../failover/node-ids.js';
import { keySlot } from '../../base/resp/key-slot.js';
import type { Database } from '../../data/keyspace/database.js';
import type { SlotIndex } from '../../data/keyspace/slot-index.js';
import type { CopyRemoval, TargetCopies } from '../../engine/server/keys/migration-duplicate-keys.js';
import type { Server } from '../../engine/server/server.js';
import type { SlotMoveRecords } from '../slots/slot-move-records.js';
import type { NodeContext } from '../node-context.js';
import { shardMasterOf } from '../rules/shard-master.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';
import type { Slot } from '../view/slots.js';
import { pinRecord, unsettledRecord, type OpenSlotRecords } from './open-slot-records.js';
import { senderNameOf, senderOf } from './stale-migrate-detection.js';
import { RETRY_MS, SLOW_RETRY_MS } from './importing-state-restorer.js';

interface TargetCopiesDependencies {
  readonly server: Pick<Server, 'keyspace' | 'steadyNowMs'>;
  readonly context: NodeContext;
  readonly records: SlotMoveRecords;
  readonly slotIndex: SlotIndex;
}

/**
 * A slot whose keys may have stale copies at a target. Each new copy replaces this object, so that a removal that started earlier does not
 * settle the slot.
 */
interface UnsettledSlot {
  targetIds: readonly string[];
  /** Only the pinned keys can have copies. */
  areAllPinned: boolean;
  removalDueMs: number;
  hasWarned: boolean;
}

export class DuplicateKeyTracker implements TargetCopies {
  /**
   * The slots with possible stale copies. Empty on a replica and while the AOF loads, where the deletion of a moved key must not pin it.
   */
  private readonly unsettled = new Map<Slot, UnsettledSlot>();
  private readonly view: ClusterView;
  private readonly database: Database;
  /** The key that MIGRATE is about to delete. That deletion must not pin it. */
  private movedKey: string | null = null;

  /** @param onChange arranges a call of {@link recordChanges} as soon as records may be written */
  constructor(
    private readonly dependencies: TargetCopiesDependencies,
    private readonly recorded: OpenSlotRecords,
    private readonly onChange: () => void,
  ) {
    this.view = dependencies.context.view;
    this.database = dependencies.server.keyspace.databases[0];
  }

  get senderName(): string {
    return senderNameOf(this.view.myself);
  }

  get arePossible(): boolean {
    return this.unsettled.size > 0;
  }

  mayExist(key: string): boolean {
    const state = this.arePossible ? this.unsettled.get(keySlot(key) as Slot) : undefined;
    return state !== undefined && (!state.areAllPinned || this.isPinned(key));
  }

  isPinned(key: string): boolean {
    const { pinned } = this.recorded;
    return pinned.size > 0 && pinned.get(keySlot(key) as Slot)?.has(key) === true;
  }

  /** The pinned keys of a migrating slot that do not exist. A cluster manager must pass them to MIGRATE like the others. */
  deletedKeysIn(slot: Slot): string[] {
    if (!this.view.migratingTo.has(slot)) return [];
    return this.pinnedIn(slot).filter((key) => this.database.get(key) === undefined);
  }

  targetIdOf(key: string): string | null {
    return this.view.migratingTo.get(keySlot(key) as Slot)?.id ?? null;
  }

  isReturnedCopy(key: string, clientName: string): boolean {
    if (!this.isPinned(key)) return false;
    const sender = senderOf(this.view, clientName);
    return (
      this.unsettled.get(keySlot(key) as Slot)?.targetIds.some((id) => this.masterOf(id) === sender) === true
    );
  }

  markUnsettled(key: string, targetId: string | null): void {
    if (targetId !== null && this.view.myself.isMaster)
      this.unsettle(keySlot(key) as Slot, [targetId], false);
  }

  /**
   * Marks all migrating slots as unsettled when this master inherits the dataset of another process, which may have sent any of their keys.
   */
  adopt(): void {
    const { unsettled, groups } = this.recorded;
    for (const [slot, ids] of unsettled)
      this.unsettle(slot, ids, !groups.some(({ slots }) => slots.has(slot)));
    for (const [slot, { id }] of this.view.migratingTo) this.unsettle(slot, [id], false);
  }

  /** Forgets the unsettled slots, because this node is a replica. */
  forget(): void {
    if (this.arePossible) this.unsettled.clear();
  }

  get hasChanges(): boolean {
    for (const [slot, state] of this.unsettled)
      if (this.isOver(slot, state) || this.lacksRecord(slot, state) || this.lacksPins(slot, state))
        return true;
    return false;
  }

  /**
   * Writes the records for unsettled slots and pinned keys. Must precede the record that closes a slot, which drops the pins of a settled
   * slot.
   */
  recordChanges(): void {
    for (const [slot, state] of this.unsettled) {
      if (this.isOver(slot, state)) {
        for (const key of this.pinnedIn(slot)) this.write(pinRecord('unpinned', key));
        this.write(unsettledRecord(slot, []));
        this.unsettled.delete(slot);
        continue;
      }
      if (this.lacksRecord(slot, state)) this.write(unsettledRecord(slot, state.targetIds));
      if (!this.lacksPins(slot, state)) continue;
      for (const key of this.unpinnedIn(slot)) this.write(pinRecord('pinned', key));
      state.areAllPinned = true;
    }
  }

  nextRemoval(): CopyRemoval | null {
    if (!this.arePossible) return null;
    this.onChange();
    const { view } = this;
    for (const [slot, state] of this.unsettled) {
      if (view.ownerOf(slot) !== view.myself || this.dependencies.server.steadyNowMs < state.removalDueMs)
        continue;
      for (const id of state.targetIds) {
        const target = this.masterOf(id);
        const isEmpty = this.dependencies.slotIndex.countIn(slot) === 0 && !this.recorded.pinned.has(slot);
        if (target === null || target === view.myself || isEmpty) this.dropTarget(state, id);
        else if (target.isMaster && target.isUsable) return this.removalAt(target, id, slot, state);
      }
    }
    return null;
  }

  onKeyChanged(key: string, isHeld: boolean): void {
    if (key === this.movedKey) {
      this.movedKey = null;
      return;
    }
    if (isHeld) this.markUnsettled(key, this.targetIdOf(key));
    if (this.mayExist(key) && !this.isPinned(key)) this.write(pinRecord('pinned', key));
  }

  /** The unpin record precedes the DEL, because a successor that had only the DEL would delete the key at the target too. */
  onKeyMoved(key: string): void {
    if (this.isPinned(key)) this.write(pinRecord('unpinned', key));
    this.movedKey = this.database.get(key) === undefined ? null : key;
  }

  private removalAt({ host, port }: KnownNode, id: string, slot: Slot, state: UnsettledSlot): CopyRemoval {
    const { server, context } = this.dependencies;
    return {
      host,
      port,
      keys: this.pinnedIn(slot).concat(state.areAllPinned ? [] : this.unpinnedIn(slot)),
      onRemoved: () => this.dropTarget(state, id),
      onFailed: (errorText, wasReached) => {
        // An attempt that reaches the target blocks writers, so it is retried only rarely.
        state.removalDueMs = server.steadyNowMs + (wasReached ? SLOW_RETRY_MS : RETRY_MS);
        // Move the slot to the end, so that the others are tried first.
        if (this.unsettled.get(slot) === state && this.unsettled.delete(slot))
          this.unsettled.set(slot, state);
        if (!wasReached || state.hasWarned) return;
        state.hasWarned = true;
        context.log.warning(
          `Node ${id} may still have copies of keys of slot ${slot}: ${errorText}. Trying again.`,
        );
      },
    };
  }

  private dropTarget(state: UnsettledSlot, id: string): void {
    state.targetIds = state.targetIds.filter((other) => other !== id);
  }

  private unsettle(slot: Slot, ids: readonly string[], areAllPinned: boolean): void {
    const targetIds = [...new Set([...(this.unsettled.get(slot)?.targetIds ?? []), ...ids])];
    // The delay lets the target hear of a failover first.
    const removalDueMs = this.dependencies.server.steadyNowMs + RETRY_MS;
    this.unsettled.set(slot, { targetIds, areAllPinned, removalDueMs, hasWarned: false });
  }

  /** Whether a slot no longer needs tracking. A slot without an owner still does, because a repair deletes it and adds it again. */
  private isOver(slot: Slot, { targetIds }: UnsettledSlot): boolean {
    const owner = this.view.ownerOf(slot);
    return targetIds.length === 0 || (owner !== null && owner !== this.view.myself);
  }

  private lacksRecord(slot: Slot, { targetIds }: UnsettledSlot): boolean {
    return this.recorded.unsettled.get(slot)?.join() !== targetIds.join();
  }

  private lacksPins(slot: Slot, { areAllPinned }: UnsettledSlot): boolean {
    return !areAllPinned && !this.view.migratingTo.has(slot);
  }

  private pinnedIn(slot: Slot): string[] {
    return [...(this.recorded.pinned.get(slot) ?? [])];
  }

  private unpinnedIn(slot: Slot): string[] {
    return this.dependencies.slotIndex.keysIn(slot).filter((key) => !this.isPinned(key));
  }

  private masterOf(id: string): KnownNode | null {
    const node = this.view.find(toNodeId(id));
    return node === undefined ? null : shardMasterOf(this.view, node);
  }

  private write(record: string): void {
    this.recorded.apply(record, false);
    this.dependencies.records.write(record);
  }
}
