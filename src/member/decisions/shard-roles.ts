/** Decides which node the members of a shard replicate from, and when the shard fails back to its preferred master. Pure. */
import type { NodeView } from '../../client/cluster-nodes.js';
import type { MemberName } from '../model/member-list.js';
import { hasSlots, type ServerReport } from '../model/status-report.js';
import { isFaulty } from './master-fitness.js';
import type { GroupView } from './group-view.js';
import { zonesIn } from './cluster-shard-layout.js';
import type { LocalGroupView } from './local-group-view.js';
import { areAllSlotsServed } from './slot-recovery-plan.js';
import type { ShardView } from './shard-view.js';

/**
 * The server from which the local node should replicate, or the local server itself if it should become a master. Null: the node stays as
 * it is.
 *
 * Reports can be older than an election. So a node that has slots, or replicates from the owner of its shard's slots, is left to the
 * cluster. Any other node joins an owner only if the local CLUSTER NODES and that owner's report agree.
 * @param nodes the local node's CLUSTER NODES
 */
export function masterToFollow(
  { groupView, localServer, shard }: LocalGroupView,
  nodes: readonly NodeView[],
): ServerReport | null {
  const servers = shard.serversOf(shard.members);
  const nodeOf = ({ view }: ServerReport): NodeView | undefined =>
    nodes.find(({ id }) => id === view?.node?.id);
  const masterOf = (server: ServerReport): NodeView | undefined =>
    nodes.find(({ id }) => id === nodeOf(server)?.masterId);
  const serverOf = ({ id }: NodeView): ServerReport | undefined =>
    groupView.servers.find(({ view }) => view?.node?.id === id);
  // The owner of the shard's slots may also be dead, or no longer in the layout.
  const isOfOtherShard = (server: ServerReport | undefined): boolean =>
    server !== undefined && (groupView.shardOf(server) ?? shard) !== shard;
  const ownerAt = (server: ServerReport): NodeView | undefined =>
    [nodeOf(server), masterOf(server)].find(
      (node) => node !== undefined && node.slots.length > 0 && !isOfOtherShard(serverOf(node)),
    );

  if (ownerAt(localServer) !== undefined) return null;
  // The machine that the shard is leaving may have the only copy.
  const owners = shard.servers.flatMap((server) => ownerAt(server) ?? []).map(serverOf);
  if (owners.length > 0 || shard.servers.some(hasSlots))
    return (
      owners.find((owner) => owner !== undefined && hasSlots(owner) && groupView.isLeader(owner)) ?? null
    );
  if (servers.length < shard.members.length || servers.some((server) => nodeOf(server) === undefined))
    return null;
  // Slots without a master may belong to this shard. In that case only an operator may restart it empty (slot-recovery-plan.ts).
  if (!areAllSlotsServed(groupView)) return null;
  const followed = servers.find((server) => servers.some((other) => masterOf(other) === nodeOf(server)));
  return followed ?? servers.find((server) => nodeOf(server)?.masterId === null) ?? servers[0];
}

/** Whether this member's node follows a node of its shard, or is followed by one. With shard elections the nodes then settle their own roles. */
export function hasJoinedShard(shard: ShardView, nodes: readonly NodeView[]): boolean {
  const ids = shard.members.map((name) => shard.viewOf(name)?.node?.id);
  const own = nodes.find(({ flags }) => flags.has('myself'));
  return nodes.some(({ id, masterId }) => ids.includes(id) && (id === own?.masterId || masterId === own?.id));
}

/**
 * With `--cluster`: whether this member is the preferred master of its shard, all servers are ready, and the masters are spread unevenly.
 */
export function shouldFailBack(local: LocalGroupView): boolean {
  const { groupView, localServer, shard } = local;
  if (shard.members[0] !== localServer.name || localServer.view?.isLeading !== false || isFaulty(local))
    return false;
  return groupView.isSteady && isUneven(groupView, ownersIn(groupView));
}

/** Whether a switchover from this server to the successor would cause no failback. */
export function isSpreadEvenlyWith(
  { groupView, localServer }: LocalGroupView,
  successor: MemberName,
): boolean {
  if (groupView.group.layout === null) return true;
  // With `--shards` no shard fails back to a member that has given up the master role because of a weakness (master-balancing.ts).
  if (localServer.shard !== undefined) return hasSlots(localServer);
  const masters = ownersIn(groupView).map((name) => (name === localServer.name ? successor : name));
  return hasSlots(localServer) && !isUneven(groupView, masters);
}

function ownersIn({ shards }: GroupView): MemberName[] {
  return shards.flatMap(({ master, slotCount }) => (master !== null && slotCount > 0 ? master.name : []));
}

function isUneven({ all, shards }: GroupView, masters: readonly MemberName[]): boolean {
  const zoneOf = zonesIn(all);
  const masterZones = masters.map(zoneOf);
  const zones = new Set(shards.flatMap(({ members }) => members.map(zoneOf)));
  const counts = [...zones]
    .map((zone) => masterZones.filter((other) => other === zone).length)
    .sort((a, b) => a - b);
  return counts[counts.length - 1] - counts[0] > 1;
}
