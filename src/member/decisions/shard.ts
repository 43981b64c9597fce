/** Which node the members of a shard follow, and when its preferred member takes it back. Pure. */
import type { NodeView } from '../../client/cluster-nodes.js';
import { shardedLayoutOf } from '../model/layout.js';
import type { MemberName } from '../model/member-list.js';
import type { Layout, Report, Shard } from '../model/report.js';
import { isFaulty } from './fitness.js';
import { shardOf, zonesIn } from './layout.js';
import type { GroupView } from './group-view.js';

export function isOwner({ server }: Report): boolean {
  return (server?.node?.slots ?? 0) > 0;
}

/**
 * The member whose node this one should follow, or this member if its node should become a master. Null: the node stays as it is.
 *
 * Reports can be older than an election. So a node that has slots or follows the owner of its shard's slots is left to the cluster,
 * and any other one joins an owner only if this member's view and that owner's report agree.
 * @param nodes this member's view of the cluster
 * @param knowsAllOwners false at a new node while a master with slots is dead
 */
export function headOf(
  groupView: GroupView,
  shard: Shard,
  nodes: readonly NodeView[],
  knowsAllOwners: boolean,
): Report | null {
  const mates = shard.members.flatMap((name) => groupView.reportOf(name) ?? []);
  const nodeOf = ({ server }: Report): NodeView | undefined =>
    nodes.find(({ id }) => id === server?.node?.id);
  const masterOf = (mate: Report): NodeView | undefined =>
    nodes.find(({ id }) => id === nodeOf(mate)?.masterId);
  const memberOf = ({ id }: NodeView): Report | undefined =>
    groupView.all.find(({ server }) => server?.node?.id === id);
  // The owner may also be dead, or have lost its place in the layout.
  const isOfOtherShard = (member: Report | undefined): boolean =>
    member !== undefined &&
    !shard.members.includes(member.name) &&
    shardOf(groupView.group.layout, member.name) !== undefined;
  const ownerAt = (mate: Report): NodeView | undefined =>
    [nodeOf(mate), masterOf(mate)].find(
      (node) => node !== undefined && node.slots.length > 0 && !isOfOtherShard(memberOf(node)),
    );

  if (ownerAt(groupView.own) !== undefined) return null;
  const owners = mates.flatMap((mate) => ownerAt(mate) ?? []).map(memberOf);
  if (owners.length > 0 || mates.some(isOwner))
    return (
      owners.find((owner) => owner !== undefined && isOwner(owner) && owner.server?.isLeading === true) ??
      null
    );
  if (mates.length < shard.members.length || mates.some((mate) => nodeOf(mate) === undefined)) return null;
  // The slots without a known owner may be those of this shard. Empty members must not begin it anew beside the one with its data.
  if (!knowsAllOwners && mates.some(({ hasData, server }) => hasData && server?.counts !== true)) return null;
  const followed = mates.find((mate) => mates.some((other) => masterOf(other) === nodeOf(mate)));
  return followed ?? mates.find((mate) => nodeOf(mate)?.masterId === null) ?? mates[0];
}

/** Whether this member's node follows a node of its shard, or is followed by one. With shard elections the nodes then settle their own roles. */
export function hasJoinedShard(groupView: GroupView, shard: Shard, nodes: readonly NodeView[]): boolean {
  const ids = shard.members.map((name) => groupView.reportOf(name)?.server?.node?.id);
  const own = nodes.find(({ flags }) => flags.has('myself'));
  return nodes.some(({ id, masterId }) => ids.includes(id) && (id === own?.masterId || masterId === own?.id));
}

/** Whether this member is the preferred master of its shard, and the masters of a whole cluster are spread unevenly. */
export function shouldTakeBack(groupView: GroupView, layout: Layout, shard: Shard): boolean {
  const { own } = groupView;
  if (shard.members[0] !== own.name || own.server?.isLeading !== false) return false;
  if (isFaulty(groupView)) return false;
  return isSteady(groupView) && isUneven(groupView, layout, ownersIn(groupView));
}

/** Whether all listed members are ready and stay, so that a change of the master disturbs no other procedure. */
export function isSteady(groupView: GroupView): boolean {
  const stays = ({ isReady, isLeaving }: Report): boolean => isReady && isLeaving !== true;
  return groupView.agreementOn(groupView.list)?.every(stays) === true;
}

/** Whether no shard is taken back after this member has handed over to the successor. */
export function isSpreadEvenlyWith(groupView: GroupView, successor: MemberName): boolean {
  const { own, group } = groupView;
  if (group.layout === null) return true;
  // With `--shards` a member that has yielded takes no shard back (master-spread.ts).
  if (shardedLayoutOf(group) !== null) return isOwner(own);
  const masters = ownersIn(groupView).map((name) => (name === own.name ? successor : name));
  return isOwner(own) && !isUneven(groupView, group.layout, masters);
}

function ownersIn({ all }: GroupView): MemberName[] {
  return all.filter(isOwner).map(({ name }) => name);
}

function isUneven(groupView: GroupView, layout: Layout, masters: readonly MemberName[]): boolean {
  const zoneOf = zonesIn(groupView.all);
  const masterZones = masters.map(zoneOf);
  const zones = new Set(layout.shards.flatMap(({ members }) => members.map(zoneOf)));
  const counts = [...zones]
    .map((zone) => masterZones.filter((other) => other === zone).length)
    .sort((a, b) => a - b);
  return counts[counts.length - 1] - counts[0] > 1;
}
