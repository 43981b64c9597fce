/**
 * The slots of a shard as part of its replicated data. Pure. The records:
 *
 * - `owned epoch reserved ranges`: the shard has these slots. No master of it has announced a greater epoch than the reserved one.
 * - `unowned`: the shard follows the rules of Redis, so the bus decides about its slots.
 * - `took shard name`: the last move of whole slots that this shard has taken from that one. A source has one open grant at most.
 */
import { parseEpoch, type Epoch } from '../../failover/epoch.js';
import type { RecordedState } from '../move-records.js';
import { formatRanges, parseRanges } from '../view/slot-ranges.js';
import { SlotSet } from '../view/slots.js';

/** Each removed shard leaves an entry, also in every snapshot. This is more than a cluster has shards, so the oldest is of a removed one. */
const MAX_SOURCE_SHARDS = 2048;

export interface Owned {
  readonly epoch: Epoch;
  readonly reservedEpoch: Epoch;
  readonly slots: SlotSet;
}

export const UNOWNED = 'unowned';

export class OwnershipRecords implements RecordedState {
  readonly isPermanent = true;
  owned: Owned | null = null;
  private readonly lastMoves = new Map<string, string>();

  /** @param onLive the master of this replica has recorded whether the shard elects by itself */
  constructor(private readonly onLive: (electsInShard: boolean) => void) {}

  apply(record: string, isLive: boolean): void {
    const [kind, first = '', second = '', ...ranges] = record.split(' ');
    if (kind === 'took') this.noteMove(first, second);
    if (kind !== 'owned' && kind !== UNOWNED) return;
    const [epoch, reservedEpoch] = [parseEpoch(first), parseEpoch(second)];
    const slots = ranges.length === 0 ? new SlotSet() : parseRanges(ranges.join(' '));
    this.owned =
      epoch === null || reservedEpoch === null || slots === null ? null : { epoch, reservedEpoch, slots };
    if (isLive) this.onLive(this.owned !== null);
  }

  hasTaken(name: string): boolean {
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

  private noteMove(shardId: string, name: string): void {
    const { lastMoves } = this;
    lastMoves.delete(shardId);
    lastMoves.set(shardId, name);
    for (const oldest of lastMoves.keys()) if (lastMoves.size > MAX_SOURCE_SHARDS) lastMoves.delete(oldest);
  }
}

export function ownedRecord({ epoch, reservedEpoch, slots }: Owned): string {
  return `owned ${epoch} ${reservedEpoch} ${formatRanges(slots)}`.trimEnd();
}

export function tookRecord(shardId: string, name: string): string {
  return `took ${shardId} ${name}`;
}
