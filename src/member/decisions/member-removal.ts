/**
 * Decides when a member leaves after the other members have removed it from their lists. It keeps running until a committed membership
 * record excludes it. Pure.
 */
import { shardedLayoutOf } from '../model/shard-layout.js';
import type { MemberList, MemberName } from '../model/member-list.js';
import { hasSlots, type Report } from '../model/status-report.js';
import { sizeOf } from './durable-mode-switch.js';
import { shardOf } from './cluster-shard-layout.js';
import type { GroupView } from './group-view.js';
import { acceptorsOf } from './shard-layout-consensus.js';
import { mostCurrentServer } from './shard-view.js';

/** `switchover`: a leaving master first switches over, because a master never removes its own vote. */
export type DepartureStep = 'stay' | 'switchover' | 'leave';

/** @param successors the members of the new list without this member, all of which have that list */
export function decideDeparture(groupView: GroupView, successors: readonly Report[]): DepartureStep {
  const { localMember, group } = groupView;
  const [{ list }] = successors;
  const sharded = shardedLayoutOf(group);
  // The layout keeps a member until its shards have committed membership records without it.
  if (sharded !== null)
    return acceptorsOf(sharded).includes(localMember.name) || localMember.servers.length > 0
      ? 'stay'
      : 'leave';
  const isInLayout = (name: MemberName): boolean => shardOf(group.layout, name) !== undefined;
  const dataServers = successors.filter(({ name }) =>
    list.isCluster ? isInLayout(name) : !list.witnesses.includes(name),
  );
  const isInSync = (name: MemberName): boolean => groupView.shardOf({ name })?.isInSync(name) === true;
  if (
    localMember.list.names.length === 1 ||
    isInLayout(localMember.name) ||
    !dataServers.every(({ name }) => isInSync(name))
  )
    return 'stay';
  const [server] = localMember.servers;
  // A single remaining data member cannot elect itself, so a master whose switchover has failed restarts and tries again.
  const mayLead = server.hasData && (server.view?.master ?? null) === null && group.size.acknowledgements > 0;
  const lacksSuccessor =
    mayLead && dataServers.length === 1 && !groupView.shards[0].isLeader(dataServers[0].name);
  if (!lacksSuccessor && !mayHaveVote(groupView, list, localMember.name)) return 'leave';
  return (list.isCluster ? hasSlots(server) : server.view?.isLeading === true) ? 'switchover' : 'stay';
}

/**
 * Whether a member that has left is a voter again, in a group that has no master. Its server can win an election before it has stopped, and
 * the others may then need its vote.
 */
export function isAwaitedVoter({ localMember, group, shards }: GroupView): boolean {
  if (group.layout !== null || shards[0].master !== null) return false;
  const newest = mostCurrentServer(shards[0].servers)?.view ?? null;
  return (
    newest !== null && newest.acknowledgements > 0 && newest.recorded?.includes(localMember.name) === true
  );
}

/**
 * False if the master of this list, or of each shard, has committed a membership record without the member. Also false with a single data
 * member, which needs no votes.
 */
export function mayHaveVote(groupView: GroupView, list: MemberList, name: MemberName): boolean {
  const { layout, size } = groupView.group;
  if (size.acknowledgements === 0 || sizeOf(list).acknowledgements === 0) return false;
  return groupView.shards.some(({ master, voters }) => {
    const isOfList = layout !== null || (master !== null && list.names.includes(master.name));
    return !isOfList || voters === null || voters.includes(name);
  });
}
