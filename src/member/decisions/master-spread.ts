/** Decides when a member with `--shards` makes its replica the master of a shard. Pure. */
import { isPlaced, shardedLayoutOf, type ShardedLayout } from '../model/layout.js';
import type { MemberName } from '../model/member-list.js';
import type { ServerReport } from '../model/report.js';
import { isFaulty, weaknessesOf } from './fitness.js';
import type { GroupView } from './group-view.js';
import { zonesIn } from './layout.js';
import type { LocalView } from './local-view.js';

/**
 * `drain`: the shard is moving off the master's machine. `spread`: the masters are spread unevenly, and this server is the shard's
 * preferred master.
 */
export type SwitchoverReason = 'drain' | 'spread';

export function switchoverReason(local: LocalView): SwitchoverReason | null {
  const { groupView, own, shard } = local;
  const { master, named } = shard;
  const layout = shardedLayoutOf(groupView.group);
  if (layout === null || named === undefined || master === null || master === own || shard.slotCount === 0)
    return null;
  const mayLead = (name: MemberName): boolean =>
    named.members.includes(name) &&
    shard.isInSync(name) &&
    groupView.reportOf(name)?.phase === 'running' &&
    shard.serverOf(name)?.fitness?.priority !== 0;
  if (master.name === named.leaving)
    return [...named.target, ...named.members].find(mayLead) === own.name ? 'drain' : null;
  // A switchover would abort a slot move.
  if (layout.isChanging || !isPlaced(named) || named.members[0] !== own.name || !mayLead(own.name))
    return null;
  return groupView.isSteady && isAsFit(local, master) && isUneven(groupView, layout) ? 'spread' : null;
}

function isAsFit(local: LocalView, { fitness: master }: ServerReport): boolean {
  const { fitness: own } = local.own;
  if (own === undefined || master === undefined || isFaulty(local)) return false;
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
  const machineOf = (name: MemberName): string => name;
  return [machineOf, zonesIn(groupView.all)].some(
    (placeOf) => crowding(present.map(placeOf)) > crowding(preferred.map(placeOf)),
  );
}

/** The sum of the squared counts, which is lowest for an even spread. */
function crowding(places: readonly string[]): number {
  return places.reduce((sum, place) => sum + places.filter((other) => other === place).length, 0);
}
