/** Estimates the memory that keys need in a server. Pure. */
import type { InfoFields } from '../../../client/info.js';
import type { RawEntry } from '../../../engine/persistence/rdb/entry-scanner.js';
import { ValueTypeCode } from '../../../data/rdb/format.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';

/** The quantities that are counted for each slot. */
const enum CostItem {
  Bytes,
  Rounding,
  Keys,
  ExpireTimes,
  Members,
  Fields,
  Scores,
  Length,
}

/** The bytes for each cost item, by the growth of `used_memory` in Vedette, Redis 7.0, Redis 8.8 and Valkey 9.1. */
const COSTS = {
  vedette: [1.03, 0, 30, 13, 29, 32, 55],
  classic: [1, 1, 64, 40, 52, 52, 100],
  redis: [1, 1, 40, 18, 27, 33, 64],
  valkey: [1, 1, 30, 18, 20, 24, 57],
} as const;

/** By default, servers use a compact encoding for a collection of up to this many short elements. */
const MAX_LISTPACK_ENTRIES = 128;
const MAX_LISTPACK_VALUE_BYTES = 64;

export class MemoryEstimate {
  private readonly counts = new Float64Array(SLOT_COUNT * CostItem.Length);

  add(slot: number, entry: RawEntry): void {
    const { counts } = this;
    const { type, itemCount, maxStringBytes } = entry;
    const at = slot * CostItem.Length;
    const valueBytes = Math.max(entry.stringBytes, entry.end - entry.valueStart);
    counts[at + CostItem.Bytes] += entry.key.length + valueBytes;
    counts[at + CostItem.Keys]++;
    if (entry.expiresAtMs !== -1) counts[at + CostItem.ExpireTimes]++;
    const itemBytes = Math.ceil(valueBytes / Math.max(1, itemCount));
    const elements = elementsOf(type);
    if (elements === null) counts[at + CostItem.Rounding] += Math.max(1, itemCount) * roundingOf(itemBytes);
    else if (itemCount > MAX_LISTPACK_ENTRIES || maxStringBytes > MAX_LISTPACK_VALUE_BYTES) {
      counts[at + elements] += itemCount;
      if (itemBytes > MAX_LISTPACK_VALUE_BYTES) counts[at + CostItem.Rounding] += valueBytes / 10;
    }
  }

  bytesAt(info: InfoFields, hasSlot: (slot: number) => boolean): number {
    const costs = COSTS[makerOf(info)];
    return this.counts.reduce(
      (sum, count, at) =>
        count > 0 && hasSlot(Math.floor(at / costs.length)) ? sum + count * costs[at % costs.length] : sum,
      0,
    );
  }
}

function elementsOf(type: ValueTypeCode): CostItem | null {
  if (type === ValueTypeCode.Set) return CostItem.Members;
  if (type === ValueTypeCode.SortedSet2) return CostItem.Scores;
  const isHash =
    type === ValueTypeCode.Hash ||
    type === ValueTypeCode.HashMetadata ||
    type === ValueTypeCode.ValkeyHashWithExpiry;
  return isHash ? CostItem.Fields : null;
}

/** The bytes that an allocation is rounded up by. jemalloc has four size classes for each doubling. */
function roundingOf(bytes: number): number {
  const step = Math.max(8, 2 ** (29 - Math.clz32(bytes + 3)));
  return Math.ceil((bytes + 4) / step) * step - bytes;
}

function makerOf(info: InfoFields): keyof typeof COSTS {
  if (info.has('vedette_version')) return 'vedette';
  if (Number.parseFloat(info.get('valkey_version') ?? '') >= 8.1) return 'valkey';
  return Number.parseFloat(info.get('redis_version') ?? '') >= 8.2 ? 'redis' : 'classic';
}
