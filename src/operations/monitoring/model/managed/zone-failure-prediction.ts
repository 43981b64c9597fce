/** Predicts the loss of a zone for the shards of a group. Pure. */
import { shardName } from '../../../../member/model/shard-layout.js';
import type { MemberName } from '../../../../member/model/member-list.js';
import type { ShardView } from '../../../../member/decisions/shard-view.js';
import { majorityOf } from '../../../../failover/vote-count.js';
import { sanitized } from './admin-command-advice.js';
import type { ReportedGroup } from './reported-group.js';

export interface CriticalZone {
  readonly zone: string;
  /** The shards that would lose their majority with this zone. */
  readonly shards: readonly string[];
}

/** The zones of these members: one for each that responds and has `--zone`. */
export function zonesOf(group: ReportedGroup, names: readonly MemberName[]): string[] {
  return names.map((name) => sanitized(group.reportOf(name)?.zone ?? '')).filter((zone) => zone !== '');
}

function shardsOf({ view, list }: ReportedGroup): readonly ShardView[] {
  return list.isCluster ? (view?.shards ?? []) : [];
}

function usedZones(group: ReportedGroup): string[] {
  return [...new Set(shardsOf(group).flatMap(({ members }) => zonesOf(group, members)))].sort();
}

/**
 * The zones whose loss would cost a shard its majority. Empty with a single zone, because nobody expects such a deployment to survive its
 * loss.
 */
export function criticalZones(group: ReportedGroup): CriticalZone[] {
  const zones = usedZones(group);
  return (zones.length < 2 ? [] : zones).flatMap((zone) => {
    const shards = shardsOf(group)
      .filter(({ members }) => {
        const lost = zonesOf(group, members).filter((each) => each === zone);
        return members.length - lost.length < majorityOf(members.length);
      })
      .map(({ layoutEntry, members }) =>
        layoutEntry ? shardName(layoutEntry) : `the shard of ${group.nameOf(members[0])}`,
      );
    return shards.length === 0 ? [] : { zone, shards };
  });
}

/** Whether the zones of all servers are known, and each shard keeps its majority without any one of them. */
export function survivesAnyZone(group: ReportedGroup): boolean {
  const isKnown = shardsOf(group).every(({ members }) => zonesOf(group, members).length === members.length);
  return isKnown && usedZones(group).length > 1 && criticalZones(group).length === 0;
}
