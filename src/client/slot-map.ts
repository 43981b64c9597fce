/**
 * The owner of each slot, merged from the answers of several nodes. If two nodes claim a slot, the claim with the
 * greater configuration epoch wins, as on the cluster bus, so an outdated answer changes nothing. Pure.
 *
 * If the owner itself no longer claims a slot, any claim is accepted, because an operator may have reassigned the
 * slot.
 */
import { SLOT_COUNT } from '../base/resp/key-slot.js';
import type { HostAndPort } from './address.js';
import { rangesOf, rangeText, type NodeView, type SlotRange } from './cluster-nodes.js';

/** A master and its slots, as announced by the nodes. */
export interface SlotOwner {
  readonly id: string;
  readonly address: HostAndPort;
  readonly configEpoch: number;
  /** In ascending order. */
  readonly slots: readonly SlotRange[];
  /** The last node that reported this owner. */
  readonly source: HostAndPort;
}

interface KnownMaster {
  readonly address: HostAndPort;
  readonly configEpoch: number;
  readonly source: HostAndPort;
}

const NO_EPOCH = -1;

export class SlotMap {
  private readonly ownerIds = new Array<string | null>(SLOT_COUNT).fill(null);
  private readonly epochs = new Float64Array(SLOT_COUNT).fill(NO_EPOCH);
  private readonly known = new Map<string, KnownMaster>();

  /** @param source the node that was queried */
  merge(views: readonly NodeView[], source: HostAndPort): void {
    for (const view of views) {
      if (view.flags.has('myself')) this.release(view);
    }
    for (const view of views) {
      if (view.masterId === null && view.slots.length > 0) this.claim(view, source);
    }
    // Forget unlisted masters, because otherwise each one that has ever left the cluster would stay.
    const listed = new Set(views.map(({ id }) => id));
    for (const id of this.known.keys())
      if (!listed.has(id) && !this.ownerIds.includes(id)) this.known.delete(id);
  }

  /** Null when no node has claimed the slot. */
  ownerOf(slot: number): string | null {
    return this.ownerIds[slot] ?? null;
  }

  /** The owners by node id, ordered by their first slots. */
  owners(): Map<string, SlotOwner> {
    const ranges = new Map<string, { first: number; last: number }[]>();
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const id = this.ownerIds[slot]!;
      if (id === null) continue;
      const ownedSlots = ranges.get(id) ?? [];
      const last = ownedSlots.at(-1);
      if (last?.last === slot - 1) last.last = slot;
      else ownedSlots.push({ first: slot, last: slot });
      ranges.set(id, ownedSlots);
    }
    return new Map([...ranges].map(([id, slots]) => [id, { id, ...this.known.get(id)!, slots }]));
  }

  private claim(view: NodeView, source: HostAndPort): void {
    const { id, configEpoch, address, flags } = view;
    const before = this.known.get(id);
    const isOutdated = before !== undefined && before.configEpoch > configEpoch;
    const announced = address ?? (flags.has('myself') ? source : before?.address);
    if (isOutdated || announced === undefined) return;
    this.known.set(id, { address: announced, configEpoch, source });
    for (const { first, last } of rangesOf(view)) {
      for (let slot = first; slot <= Math.min(last, SLOT_COUNT - 1); slot++) {
        if (this.ownerIds[slot] !== id && configEpoch <= this.epochs[slot]!) continue;
        this.ownerIds[slot] = id;
        this.epochs[slot] = configEpoch;
      }
    }
  }

  /** Removes the slots that a node no longer claims in its own response. */
  private release(view: NodeView): void {
    const ownedSlots = new Uint8Array(SLOT_COUNT);
    if (view.masterId === null)
      for (const { first, last } of rangesOf(view)) ownedSlots.fill(1, first, last + 1);
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      if (this.ownerIds[slot] !== view.id || ownedSlots[slot] === 1) continue;
      this.ownerIds[slot] = null;
      this.epochs[slot] = NO_EPOCH;
    }
  }
}

/** Formats slots as CLUSTER NODES does: `0-5460 7000`. */
export function slotsText(slots: readonly SlotRange[]): string {
  return slots.map(rangeText).join(' ');
}
