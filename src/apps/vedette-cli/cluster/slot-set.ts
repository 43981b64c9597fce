/** A set of hash slots. Pure. */
import type { SlotRange } from '../../../client/cluster-nodes.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';

export class SlotSet {
  private readonly members = new Uint8Array(SLOT_COUNT);
  private size = 0;

  static of(slots: Iterable<number>): SlotSet {
    const set = new SlotSet();
    for (const slot of slots) set.add(slot);
    return set;
  }

  static ofRanges(ranges: readonly SlotRange[]): SlotSet {
    const set = new SlotSet();
    for (const range of ranges) set.addRange(range);
    return set;
  }

  get count(): number {
    return this.size;
  }

  has(slot: number): boolean {
    return this.members[slot] === 1;
  }

  /** Ignores a slot above the last one, which an unknown server version might report. */
  add(slot: number): void {
    if (this.members[slot] !== 0) return;
    this.members[slot] = 1;
    this.size++;
  }

  private addRange({ first, last }: SlotRange): void {
    for (let slot = first; slot <= Math.min(last, SLOT_COUNT - 1); slot++) this.add(slot);
  }

  delete(slot: number): void {
    if (this.members[slot] !== 1) return;
    this.members[slot] = 0;
    this.size--;
  }

  /** In ascending order. */
  *[Symbol.iterator](): Generator<number> {
    for (let slot = 0; slot < SLOT_COUNT; slot++) if (this.members[slot] === 1) yield slot;
  }

  /** The longest possible ranges, in ascending order. */
  ranges(): SlotRange[] {
    const ranges: { first: number; last: number }[] = [];
    for (const slot of this) {
      const current = ranges.at(-1);
      if (current !== undefined && current.last === slot - 1) current.last = slot;
      else ranges.push({ first: slot, last: slot });
    }
    return ranges;
  }
}

/** Formats slots as the cluster manager prints them: `[0-5460],[7000]`. */
export function formatSlots(slots: SlotSet): string {
  return slots
    .ranges()
    .map(({ first, last }) => (first === last ? `[${first}]` : `[${first}-${last}]`))
    .join(',');
}
