/** Decides when a member with `--shards` makes its replica the master of a shard. Pure. */
import { isPlaced, shardedLayoutOf, type ShardedLayout } from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import type { ServerReport } from '../model/status-report.js';
import { isFaulty, weaknessesOf } from './master-fitness.js';
import type { GroupView } from './group-view.js';
import { zonesIn } from './cluster-shard-layout.js';
import type { LocalGroupView } from './local-group-view.js';

/**
 * `drain`: the shard is moving off the master's machine. `spread`: the masters are spread unevenly, and this server is the shard's
 * preferred master.
 */
export type SwitchoverReason = 'drain' | 'spread';

export function switchoverReason(local: LocalGroupView): SwitchoverReason | null {
  const { groupView, localServer, shard } = local;
  const { master, layoutEntry } = shard;
  const layout = shardedLayoutOf(groupView.group);
  if (
    layout === null ||
    layoutEntry === undefined ||
    master === null ||
    master === localServer ||
    shard.slotCount === 0
  )
    return null;
  const mayLead = (name: MemberName): boolean =>
    layoutEntry.members.includes(name) &&
    shard.isInSync(name) &&
    groupView.reportOf(name)?.phase === 'running' &&
    shard.serverOf(name)?.fitness?.priority !== 0;
  if (master.name === layoutEntry.leaving)
    return [...layoutEntry.target, ...layoutEntry.members].find(mayLead) === localServer.name
      ? 'drain'
      : null;
  // A switchover would abort a slot move.
  if (
    layout.isChanging ||
    !isPlaced(layoutEntry) ||
    layoutEntry.members[0] !== localServer.name ||
    !mayLead(localServer.name)
  )
    return null;
  return groupView.isSteady && isAsFit(local, master) && isUneven(groupView, layout) ? 'spread' : null;
}

function isAsFit(local: LocalGroupView, { fitness: master }: ServerReport): boolean {
  const { fitness: localServer } = local.localServer;
  if (localServer === undefined || master === undefined || isFaulty(local)) return false;
  const tolerated = weaknessesOf(master, [localServer, master]);
  return (
    localServer.yieldedFor === undefined &&
    (localServer.isInPreferredZone || !master.isInPreferredZone) &&
    weaknessesOf(localServer, [localServer, master]).every((weakness) => tolerated.includes(weakness))
  );
}

/** Whether the preferred masters are spread better than the present ones, over the machines or over the zones. */
function isUneven(groupView: GroupView, layout: ShardedLayout): boolean {
  const preferred = layout.shards.map(({ members }) => members[0]);
  const present = groupView.shards.map(({ master }, index) => master?.name ?? preferred[index]);
  const machineOf = (name: MemberName): string => name;
  return [machineOf, zonesIn(groupView.all)].some(
    (failureDomainOf) => imbalance(present.map(failureDomainOf)) > imbalance(preferred.map(failureDomainOf)),
  );
}

/** The sum of the squared counts, which is lowest for an even spread. */
function imbalance(domains: readonly string[]): number {
  return domains.reduce((sum, domain) => sum + domains.filter((other) => other === domain).length, 0);
}
