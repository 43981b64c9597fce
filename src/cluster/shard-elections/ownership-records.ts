/**
 * The slots of a shard as part of its replicated data. Pure. The records:
 *
 * - `owned epoch reserved ranges`: the shard has these slots. None of its masters has announced an epoch above the reserved one.
 * - `unowned`: the shard follows Redis's rules, so the bus decides about its slots.
 * - `took shard name`: the last atomic migration that this shard has received from the named shard. A source has at most one open grant.
 */
import { parseEpoch, type Epoch } from '../../failover/epoch.js';
import type { RecordedState } from '../slots/slot-move-records.js';
import { formatRanges, parseRanges } from '../view/slot-ranges.js';
import { SlotSet } from '../view/slots.js';

/**
 * Limits the remembered migrations, because each removed shard leaves an entry, also in every snapshot. No cluster has this many shards, so
 * the oldest entry belongs to a removed one.
 */
const MAX_SOURCE_SHARDS = 2048;

export interface OwnershipRecord {
  readonly epoch: Epoch;
  readonly reservedEpoch: Epoch;
  readonly slots: SlotSet;
}

export const UNOWNED = 'unowned';

export class OwnershipRecords implements RecordedState {
  readonly isPermanent = true;
  owned: OwnershipRecord | null = null;
  private readonly lastMoves = new Map<string, string>();

  /** @param onLive called when this replica's master records whether the shard uses shard elections */
  constructor(private readonly onLive: (usesShardElections: boolean) => void) {}

  apply(record: string, isLive: boolean): void {
    const [kind, first = '', second = '', ...ranges] = record.split(' ');
    if (kind === 'took') this.recordMove(first, second);
    if (kind !== 'owned' && kind !== UNOWNED) return;
    const [epoch, reservedEpoch] = [parseEpoch(first), parseEpoch(second)];
    const slots = ranges.length === 0 ? new SlotSet() : parseRanges(ranges.join(' '));
    this.owned =
      epoch === null || reservedEpoch === null || slots === null ? null : { epoch, reservedEpoch, slots };
    if (isLive) this.onLive(this.owned !== null);
  }

  hasAcquired(name: string): boolean {
    return [...this.lastMoves.values()].includes(name);
  }

  get records(): readonly string[] {
    const moves = [...this.lastMoves].map(([shardId, name]) => tookRecord(shardId, name));
    return this.owned === null ? moves : [ownedRecord(this.owned), ...moves];
  }

  clear(): void {
    this.owned = null;
    this.lastMoves.clear();
  }

  private recordMove(shardId: string, name: string): void {
    const { lastMoves } = this;
    lastMoves.delete(shardId);
    lastMoves.set(shardId, name);
    for (const oldest of lastMoves.keys()) if (lastMoves.size > MAX_SOURCE_SHARDS) lastMoves.delete(oldest);
  }
}

export function ownedRecord({ epoch, reservedEpoch, slots }: OwnershipRecord): string {
  return `owned ${epoch} ${reservedEpoch} ${formatRanges(slots)}`.trimEnd();
}

export function tookRecord(shardId: string, name: string): string {
  return `took ${shardId} ${name}`;
}
