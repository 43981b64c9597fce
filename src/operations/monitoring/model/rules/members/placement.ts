/** Rules about the machines and zones of the members, and the prediction of the loss of a zone. */
import { enumerated, listed } from '../../../../../base/text/format.js';
import { majorityOf } from '../../../../../failover/voting/vote-count.js';
import type { ShardView } from '../../../../../member/decisions/shard-view.js';
import { SHARD_SIZE, type MemberName } from '../../../../../member/model/member-list.js';
import { shardName } from '../../../../../member/model/shard-layout.js';
import { sanitized } from '../../managed/admin-command-advice.js';
import type { GroupContext } from '../../managed/members.js';
import type { ReportedGroup } from '../../managed/reported-group.js';
import type { Explanations } from '../rule.js';

/** The rule for shared machines that hold a majority, or for the others. Containers may share one, which their addresses do not show. */
export function sharedMachines(kind: 'majority' | 'minority') {
  return function* ({ group }: GroupContext): Explanations {
    const { list, view, reports } = group;
    const shards = list.isCluster ? (view?.shards.map(({ members }) => members) ?? []) : [list.names];
    for (const members of reports.length === 0 ? [] : shards) {
      const responding = members.flatMap((name) => group.reportOf(name) ?? []);
      for (const machine of new Set(responding.flatMap((report) => report.machine ?? []))) {
        const names = responding
          .filter((report) => report.machine === machine)
          .map(({ name }) => group.nameOf(name));
        if (names.length < 2) continue;
        const size = members.length;
        const holdsMajority = 2 * (names.length + size - responding.length) >= size;
        if (holdsMajority !== (kind === 'majority')) continue;
        const step =
          2 * names.length < size
            ? 'Bring back the members that do not answer.'
            : 'Move members to other machines.';
        yield {
          // All members on one machine count as a test setup, as for `one-host`.
          severity: holdsMajority && names.length < size ? 'at-risk' : 'advice',
          title: `${names.length} of ${size} members share the machine ${machine}`,
          reason: `If it fails, ${listed(names, names.length)} fail together, and ${
            holdsMajority ? `no writes are possible. ${step}` : 'the others keep the majority.'
          }`,
        };
      }
    }
  };
}

export function* sharedZone({ group }: GroupContext): Explanations {
  const canSpread = group.layout !== null && new Set(zonesOf(group, group.list.names)).size >= SHARD_SIZE;
  for (const { zone, shards } of criticalZones(group)) {
    yield {
      // With only two zones no command can spread the members safely, so this is merely advice.
      severity: canSpread ? 'at-risk' : 'advice',
      title: `The zone ${zone} has the majority of ${enumerated(shards)}`,
      reason: `If it fails, their keys are unavailable. ${canSpread ? 'To spread the servers:' : 'Each shard needs members in three zones.'}`,
      commands: canSpread ? [group.step(`vedette group rebalance ${group.reports[0].name}`)] : [],
    };
  }
}

export interface CriticalZone {
  readonly zone: string;
  /** The shards that would lose their majority with this zone. */
  readonly shards: readonly string[];
}

/** The zones of these members: one for each that responds and has `--zone`. */
function zonesOf(group: ReportedGroup, names: readonly MemberName[]): string[] {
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
