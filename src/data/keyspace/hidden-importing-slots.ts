/**
 * Slots whose keys are being imported from another node. They do not belong to this node's clients yet, so KEYS, SCAN,
 * RANDOMKEY and DBSIZE leave them out, and they expire only when the other node says so.
 */
import { keySlot, SLOT_COUNT } from '../../base/resp/key-slot.js';
import type { SlotIndex } from './slot-index.js';

export class HiddenImportingSlots {
  private readonly marks = new Uint8Array(SLOT_COUNT);

  constructor(private readonly slots: readonly number[]) {
    for (const slot of slots) this.marks[slot] = 1;
  }

  has(slot: number): boolean {
    return this.marks[slot] === 1;
  }

  hasKey(key: string): boolean {
    return this.has(keySlot(key));
  }

  countKeys(index: SlotIndex): number {
    let count = 0;
    for (const slot of this.slots) count += index.countIn(slot);
    return count;
  }
}
