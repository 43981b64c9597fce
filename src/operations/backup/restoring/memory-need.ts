/** Estimates the memory that keys need in a server. Pure. */
import type { InfoFields } from '../../../client/info.js';
import type { RawEntry } from '../../../engine/persistence/rdb/entry-scanner.js';
import { ValueTypeCode } from '../../../data/rdb/format.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';

/** The quantities that are counted for each slot. */
const enum Counted {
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
const MOST_PACKED_ITEMS = 128;
const LONGEST_PACKED_BYTES = 64;

export class MemoryNeed {
  private readonly counts = new Float64Array(SLOT_COUNT * Counted.Length);

  add(slot: number, entry: RawEntry): void {
    const { counts } = this;
    const { type, itemCount, longestStringBytes } = entry;
    const at = slot * Counted.Length;
    const valueBytes = Math.max(entry.stringBytes, entry.end - entry.valueStart);
    counts[at + Counted.Bytes] += entry.key.length + valueBytes;
    counts[at + Counted.Keys]++;
    if (entry.expiresAtMs !== -1) counts[at + Counted.ExpireTimes]++;
    const itemBytes = Math.ceil(valueBytes / Math.max(1, itemCount));
    const elements = elementsOf(type);
    if (elements === null) counts[at + Counted.Rounding] += Math.max(1, itemCount) * roundingOf(itemBytes);
    else if (itemCount > MOST_PACKED_ITEMS || longestStringBytes > LONGEST_PACKED_BYTES) {
      counts[at + elements] += itemCount;
      if (itemBytes > LONGEST_PACKED_BYTES) counts[at + Counted.Rounding] += valueBytes / 10;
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

function elementsOf(type: ValueTypeCode): Counted | null {
  if (type === ValueTypeCode.Set) return Counted.Members;
  if (type === ValueTypeCode.SortedSet2) return Counted.Scores;
  const isHash =
    type === ValueTypeCode.Hash ||
    type === ValueTypeCode.HashMetadata ||
    type === ValueTypeCode.ValkeyHashWithExpiry;
  return isHash ? Counted.Fields : null;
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
