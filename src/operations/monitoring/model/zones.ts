/** Predicts the loss of a zone for the shards of `vedette serve`. Pure. */
import type { Placement } from '../reading/reading.js';
import { majorityOf } from './topology.js';

export interface CriticalZone {
  readonly zone: string;
  /** The shards that would lose their majority with it. */
  readonly shards: readonly string[];
}

export function zonesOf(placements: readonly Placement[]): string[] {
  return [...new Set(placements.flatMap(({ shard }) => shard?.zones ?? []))].sort();
}

/** Empty with a single zone, because nobody expects such a deployment to survive its loss. */
export function criticalZones(placements: readonly Placement[]): CriticalZone[] {
  const zones = zonesOf(placements);
  if (zones.length < 2) return [];
  return zones.flatMap((zone) => {
    const shards = placements.flatMap(({ size, shard }) =>
      shard !== undefined && size - shard.zones.filter((each) => each === zone).length < majorityOf(size)
        ? shard.name
        : [],
    );
    return shards.length === 0 ? [] : { zone, shards };
  });
}

/** Whether the zones of all servers are known, and each shard keeps its majority without any one of them. */
export function survivesAnyZone(placements: readonly Placement[]): boolean {
  const isKnown = placements.every(({ size, shard }) => shard?.zones.length === size);
  return isKnown && zonesOf(placements).length > 1 && criticalZones(placements).length === 0;
}
