/**
 * The shard of each slot. Slots mostly lie in long ranges, so a short table answers for whole blocks. It stays in the processor's
 * cache, and the table of all slots does not.
 */
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';

const BLOCK_BITS = 6;
const BLOCK_SLOTS = 1 << BLOCK_BITS;

export class SlotOwners<Owner> {
  private readonly bySlot = new Array<Owner | null>(SLOT_COUNT).fill(null);
  /** The owner of each block of slots; null unless one owner has the entire block. */
  private readonly byBlock = new Array<Owner | null>(SLOT_COUNT / BLOCK_SLOTS).fill(null);

  of(slot: number): Owner | null {
    return this.byBlock[slot >> BLOCK_BITS] ?? this.bySlot[slot];
  }

  /** The owner of the lowest slot among the owners for which `fits` is true. */
  find(fits: (owner: Owner) => boolean): Owner | null {
    return this.bySlot.find((owner) => owner !== null && fits(owner)) ?? null;
  }

  /** @param onReassigned called with the former owner of each slot that gets a new one */
  assign(first: number, last: number, owner: Owner, onReassigned: (former: Owner | null) => void): void {
    const { bySlot, byBlock } = this;
    for (let block = first >> BLOCK_BITS; block <= last >> BLOCK_BITS; block++) {
      if (byBlock[block] === owner) continue;
      let isUniform = true;
      for (let slot = block * BLOCK_SLOTS; slot < (block + 1) * BLOCK_SLOTS; slot++) {
        if (bySlot[slot] === owner) continue;
        if (slot < first || slot > last) {
          isUniform = false;
        } else {
          onReassigned(bySlot[slot]);
          bySlot[slot] = owner;
        }
      }
      byBlock[block] = isUniform ? owner : null;
    }
  }
}
