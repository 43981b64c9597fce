/**
 * Switches durable mode on when a group grows beyond one data member, and off when it shrinks to one. Pure.
 *
 * While durable mode is on, the membership record determines the number of acknowledgements, and `min-replicas-to-acknowledge` only mirrors
 * it.
 */
import type { GroupRecord } from '../../failover/durable/membership-record.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import { dataMembers, votingWitness, type MemberList } from '../model/member-list.js';
import { waiting, type MemberCondition } from '../model/status-conditions.js';
import type { Group, GroupSize, ServerReport } from '../model/status-report.js';
import type { GroupView } from './group-view.js';
import type { ShardView } from './shard-view.js';

export function sizeOf(list: MemberList): GroupSize {
  const dataMemberCount = dataMembers(list).length;
  const quorum = majorityOf(list.names.length);
  if (list.isCluster || dataMemberCount === 2) return { acknowledgements: 1, quorum };
  return { acknowledgements: Math.floor((dataMemberCount - 1) / 2), quorum };
}

const NOT_YET_DURABLE = 'Durable mode is not enabled yet, so there is no automatic failover.';

function isNotYetDurable(list: MemberList, group: Group | null): boolean {
  return group?.size.acknowledgements === 0 && sizeOf(list).acknowledgements > 0;
}

export function nonDurableConditions({ list, group }: GroupView): MemberCondition[] {
  const detail = 'It is enabled once all members are running with this member list and this release.';
  return isNotYetDurable(list, group) ? [waiting(NOT_YET_DURABLE, detail)] : [];
}

export function describeGuarantees(list: MemberList, group: Group | null): string {
  if (isNotYetDurable(list, group)) return NOT_YET_DURABLE;
  const dataMemberCount = dataMembers(list).length;
  const { acknowledgements } = sizeOf(list);
  if (list.isCluster) return 'In each shard one member may fail, and no acknowledged write is lost.';
  if (dataMemberCount === 1) return 'This group has one copy of the data, and no failover.';
  if (votingWitness(list) !== null)
    return 'With two data members and a witness any one member may fail, and no acknowledged write is lost.';
  if (dataMemberCount === 2)
    return 'With two members no acknowledged write is lost, but clients need both. A third member allows a failover.';
  return `${acknowledgements} of the ${dataMemberCount} data members may fail, and no acknowledged write is lost.`;
}

export function nextSize(groupView: GroupView, record: GroupRecord | null): GroupSize {
  const wanted = sizeOf(groupView.list);
  const { size } = groupView.group;
  if (wanted.acknowledgements === 0 || size.acknowledgements === 0)
    return maySwitchMode(groupView) ? wanted : size;
  return {
    ...wanted,
    acknowledgements: Math.min(wanted.acknowledgements, (record ?? size).acknowledgements),
  };
}

/**
 * Whether the members are about to require more acknowledgements for each write. Until they do, the group lacks the guarantees of its
 * member list.
 */
export function isRaisingAcknowledgements(groupView: GroupView): boolean {
  const wanted = sizeOf(groupView.list).acknowledgements;
  const [shard] = groupView.shards;
  const servers = agreedServers(groupView) ?? [];
  return (
    canRaiseTo(wanted, shard, servers) && servers.some(({ view }) => (view?.acknowledgements ?? 0) < wanted)
  );
}

function maySwitchMode(groupView: GroupView): boolean {
  const { localMember, list } = groupView;
  const [shard] = groupView.shards;
  const wanted = sizeOf(list).acknowledgements;
  const servers = agreedServers(groupView);
  if (servers === null) return false;
  const isMaster = shard.viewOf(localMember.name)?.isLeading === true;
  // The master disables durable mode first and enables it last, so that it refuses no write. Without durable mode the announced master
  // restarts as the master, so this master must be announced before it writes alone.
  if (wanted === 0)
    return (
      (isMaster && localMember.sentinel?.master === localMember.name) ||
      servers.some(({ name, view }) => shard.isLeader(name) && view?.acknowledgements === 0)
    );
  return (
    canRaiseTo(wanted, shard, servers) &&
    (!isMaster ||
      servers.every(({ name, view }) => name === localMember.name || view?.acknowledgements === wanted))
  );
}

/** The servers with data; null unless all members run with this list. */
function agreedServers({ list, expectedServers }: GroupView): ServerReport[] | null {
  return expectedServers?.filter(({ name }) => !list.witnesses.includes(name)) ?? null;
}

function canRaiseTo(wanted: number, shard: ShardView, servers: readonly ServerReport[]): boolean {
  const followsNonDurableMaster = ({ view }: ServerReport): boolean =>
    servers.some((other) => other.name === view?.master && other.view?.acknowledgements === 0);
  // A replica that is durable already cannot be in sync before its master is durable.
  return servers.every(
    (server) =>
      shard.isInSync(server.name) ||
      (server.view?.acknowledgements === wanted && followsNonDurableMaster(server)),
  );
}
