/** When a member with `--shards` makes its replica the master of a shard. Pure. */
import { isPlaced, shardedLayoutOf, type ShardedLayout } from '../model/layout.js';
import type { MemberName } from '../model/member-list.js';
import type { Report } from '../model/report.js';
import { isFaulty, weaknessesOf } from './fitness.js';
import type { GroupView } from './group-view.js';
import { zonesIn } from './layout.js';
import { isOwner, isSteady } from './shard.js';

/** `drain`: the master's machine gives the shard up. `spread`: the masters are uneven, and this is the preferred one. */
export type SwitchoverReason = 'drain' | 'spread';

/** @param groupView that of the server (server-views.ts) */
export function switchoverReason(groupView: GroupView): SwitchoverReason | null {
  const {
    own,
    shard: { master },
  } = groupView;
  const layout = shardedLayoutOf(groupView.group);
  const shard = layout?.shards.find(({ members }) => members.includes(own.name));
  if (layout === null || shard === undefined || master === null || master === own || !isOwner(master))
    return null;
  const mayLead = (name: MemberName): boolean => {
    const report = groupView.reportOf(name);
    return (
      shard.members.includes(name) &&
      report?.server?.counts === true &&
      report.phase === 'running' &&
      report.fitness?.priority !== 0
    );
  };
  if (master.name === shard.leaving)
    return [...shard.target, ...shard.members].find(mayLead) === own.name ? 'drain' : null;
  // A switchover would abort a slot move.
  if (layout.isChanging || !isPlaced(shard) || shard.members[0] !== own.name || !mayLead(own.name))
    return null;
  return isSteady(groupView) && isAsFit(groupView, master) && isUneven(groupView, layout) ? 'spread' : null;
}

function isAsFit(groupView: GroupView, { fitness: master }: Report): boolean {
  const { fitness: own } = groupView.own;
  if (own === undefined || master === undefined || isFaulty(groupView)) return false;
  const tolerated = weaknessesOf(master, [own, master]);
  return (
    own.yieldedFor === undefined &&
    (own.isInPreferredZone || !master.isInPreferredZone) &&
    weaknessesOf(own, [own, master]).every((weakness) => tolerated.includes(weakness))
  );
}

/** Whether the preferred masters are spread better than the present ones, over the machines or over the zones. */
function isUneven(groupView: GroupView, layout: ShardedLayout): boolean {
  const preferred = layout.shards.map(({ members }) => members[0]);
  const present = groupView.shards.map(({ master }, index) => master?.name ?? preferred[index]);
  // The servers of a machine have the run id of their member.
  const machineOf = (name: MemberName): string => groupView.reportOf(name)?.runId ?? name;
  return [machineOf, zonesIn(groupView.all)].some(
    (placeOf) => crowding(present.map(placeOf)) > crowding(preferred.map(placeOf)),
  );
}

/** The sum of the squared counts, which is least for an even spread. */
function crowding(places: readonly string[]): number {
  return places.reduce((sum, place) => sum + places.filter((other) => other === place).length, 0);
}
