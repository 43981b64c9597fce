/**
 * Decides which members must store a change of users or settings, and which members must be queried to find all changes. Pure.
 *
 * A change is stored by a majority of each shard (a group is one shard). So a majority of any shard has all changes between them.
 */
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { GroupView } from '../decisions/group-view.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import type { MemberName } from '../model/member-list.js';
import type { Report, ServerReport } from '../model/status-report.js';

export type Quorum = readonly MemberName[];

/** The members to query for changes: those of the local shard. A spare of a cluster has no shard, and queries the first one. */
export function localQuorum({ shard, groupView }: LocalGroupView): Quorum {
  return shard.members.length > 0 ? shard.members : groupView.shards[0].members;
}

/** The reports of this member, and of the members that have responded in this round of requests or a later one. */
export function respondersIn({ localMember, others, contacts }: GroupView, round: number): Report[] {
  return [localMember, ...others.filter(({ name }) => (contacts.get(name)?.round ?? 0) >= round)];
}

/** Whether the request of this round to each of these members has either got a response or failed. */
export function hasTried({ localMember, contacts }: GroupView, names: Quorum, round: number): boolean {
  return names.every((name) => name === localMember.name || (contacts.get(name)?.round ?? 0) >= round);
}

/** Whether the ledgers of these members together have all acknowledged changes. */
export function hasAllChanges(quorum: Quorum, responders: readonly Report[]): boolean {
  const reports = responders.filter(({ name }) => quorum.includes(name));
  const informed = reports.filter(({ access }) => access?.isInformed !== false);
  return reports.length === quorum.length || informed.length >= majorityOf(quorum.length);
}

/** The writable masters whose access gates are open, so that they have all acknowledged changes. */
export function mastersWithOpenGate({ shards }: GroupView): ServerReport[] {
  return shards.flatMap(({ master, isWritable }) =>
    isWritable && master?.isInDoubt === false ? master : [],
  );
}

/**
 * Whether a majority of the members is unreachable although the server of one of them replicates from this master. Those members are then
 * not lost, and may have acknowledged a change without this member.
 */
export function hasSilentReplica(
  quorum: Quorum,
  responders: readonly Report[],
  replicas: readonly MemberName[],
): boolean {
  const silent = quorum.filter((name) => !responders.some((report) => report.name === name));
  return silent.length >= majorityOf(quorum.length) && silent.some((name) => replicas.includes(name));
}
