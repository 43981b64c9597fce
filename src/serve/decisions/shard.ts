/** Which node the members of a shard follow, and when its preferred member takes it back. Pure. */
import type { NodeView } from '../../client/cluster-nodes.js';
import type { Layout, Report, Shard } from '../report.js';
import { zonesIn } from './layout.js';
import type { Outlook } from './outlook.js';

export function isOwner({ server }: Report): boolean {
  return (server?.node?.slots ?? 0) > 0;
}

/**
 * The member whose node is the shard's master, or is to become it; null while that is unclear. The cluster's own elections
 * choose among nodes with slots, so this only makes a choice in a shard without any.
 * @param nodes this member's view of the cluster
 * @param knowsAllOwners false at a new node while a master with slots is dead
 */
export function headOf(
  outlook: Outlook,
  shard: Shard,
  nodes: readonly NodeView[],
  knowsAllOwners: boolean,
): Report | null {
  const mates = shard.members.flatMap((name) => outlook.reportOf(name) ?? []);
  const nodeOf = ({ server }: Report): NodeView | undefined =>
    nodes.find(({ id }) => id === server?.node?.id);
  const owners = mates.filter(isOwner);
  if (owners.length > 0)
    return owners.length === 1 && owners[0].server?.isLeading === true ? owners[0] : null;
  if (mates.length < shard.members.length || mates.some((mate) => nodeOf(mate) === undefined)) return null;

  const memberOf = (id: string | null | undefined): Report | undefined =>
    outlook.all.find(({ server }) => server !== null && server.node?.id === id);
  const masters = mates.map((mate) => nodes.find(({ id }) => id === nodeOf(mate)?.masterId));
  for (const master of masters) {
    if (master === undefined || master.slots.length === 0) continue;
    // The shard's master is dead, or has won since its last report, or has lost its place in the layout and has not handed over yet.
    const member = memberOf(master.id);
    const isElsewhere =
      member !== undefined &&
      !shard.members.includes(member.name) &&
      outlook.group.layout?.shards.some(({ members }) => members.includes(member.name));
    if (isElsewhere !== true) return member ?? null;
  }
  // The slots without a known owner may be those of this shard. Empty members must not begin it anew beside the one with its data.
  if (!knowsAllOwners && mates.some(({ hasData, server }) => hasData && server?.counts !== true)) return null;
  const followed = mates.find((mate) =>
    masters.some((master) => master !== undefined && master.id === nodeOf(mate)?.id),
  );
  return followed ?? mates.find((mate) => nodeOf(mate)?.masterId === null) ?? mates[0];
}

/** Whether this member is the preferred master of its shard, and the masters of a whole cluster are spread unevenly. */
export function shouldTakeBack(outlook: Outlook, layout: Layout, shard: Shard): boolean {
  const { own } = outlook;
  if (shard.members[0] !== own.name || own.server?.isLeading !== false) return false;
  const stays = ({ isReady, isLeaving }: Report): boolean => isReady && isLeaving !== true;
  if (outlook.agreementOn(outlook.list)?.every(stays) !== true) return false;
  const zoneOf = zonesIn(outlook.all);
  const masterZones = outlook.all.filter(isOwner).map(({ name }) => zoneOf(name));
  const zones = new Set(layout.shards.flatMap(({ members }) => members.map(zoneOf)));
  const counts = [...zones]
    .map((zone) => masterZones.filter((other) => other === zone).length)
    .sort((a, b) => a - b);
  return counts[counts.length - 1] - counts[0] > 1;
}
