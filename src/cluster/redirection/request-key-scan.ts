/**
 * Collects facts about the keys of a command or a transaction: whether they are in one slot, the slot's owner,
 * whether the slot is migrating, and how many of the keys are on this node.
 *
 * redirections.ts decides by these facts. A server has one such object for all requests, to avoid an allocation for
 * each.
 */
import { keySlot } from '../../base/resp/key-slot.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';
import type { Slot } from '../view/slots.js';

export class RequestKeyScan {
  /** The slot of the first key; null: no key yet. */
  slot: Slot | null = null;
  owner: KnownNode | null = null;
  /** The slot's target if this node, or its master, is migrating the slot. */
  target: KnownNode | null = null;
  isImporting = false;
  isCrossSlot = false;
  hasSeveralKeys = false;
  missingKeys = 0;
  existingKeys = 0;
  private firstKey = '';

  constructor(
    private readonly view: ClusterView,
    /** Whether this node has a key. The call must not delete an expired key. */
    private readonly isStored: (key: string) => boolean,
    private readonly targetOfMaster: (slot: Slot) => KnownNode | null,
  ) {}

  begin(): void {
    this.slot = null;
    this.owner = null;
    this.target = null;
    this.isImporting = false;
    this.isCrossSlot = false;
    this.hasSeveralKeys = false;
    this.missingKeys = 0;
    this.existingKeys = 0;
  }

  /** Returns false if further keys cannot change the verdict. */
  readonly addKey = (key: string): boolean => {
    if (!this.addChannel(key)) return false;
    if (this.target !== null || this.isImporting) {
      if (this.isStored(key)) this.existingKeys++;
      else this.missingKeys++;
    }
    return true;
  };

  /** Adds a shard channel, or a key that need not exist on this node. Returns false if further keys cannot change the verdict. */
  readonly addChannel = (name: string): boolean => {
    const slot = keySlot(name) as Slot;
    if (this.slot === null) return this.addFirstKey(name, slot);
    if (slot !== this.slot) {
      this.isCrossSlot = true;
      return false;
    }
    if (name !== this.firstKey) this.hasSeveralKeys = true;
    return true;
  };

  private addFirstKey(name: string, slot: Slot): boolean {
    const { view } = this;
    this.firstKey = name;
    this.slot = slot;
    this.owner = view.ownerOf(slot);
    if (this.owner === null) return false;
    if (this.owner === view.myself) this.target = view.migratingTo.get(slot) ?? null;
    else if (this.owner === view.myMaster) this.target = this.targetOfMaster(slot);
    this.isImporting = this.target === null && view.importingFrom.has(slot);
    return true;
  }
}
