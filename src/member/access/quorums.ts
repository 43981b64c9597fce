/**
 * Which members must store a change, and which must be asked for the changes. Pure.
 *
 * A change is stored by most members of each shard; a group is one shard. So most members of any shard have all changes among them.
 */
import { majorityOf } from '../../failover/vote-count.js';
import type { GroupView } from '../decisions/group-view.js';
import type { LocalView } from '../decisions/local-view.js';
import type { MemberName } from '../model/member-list.js';
import type { Report, ServerReport } from '../model/report.js';

export type Quorum = readonly MemberName[];

/** A spare of a cluster has no shard, and asks the first one. */
export function ownQuorum({ shard, groupView }: LocalView): Quorum {
  return shard.members.length > 0 ? shard.members : groupView.shards[0].members;
}

/** The members that have answered in this round or a later one, and this member. */
export function heardIn({ own, others, contacts }: GroupView, round: number): Report[] {
  return [own, ...others.filter(({ name }) => (contacts.get(name)?.round ?? 0) >= round)];
}

/** Whether each of these members has answered in this round, or has failed to. */
export function hasTried({ own, contacts }: GroupView, names: Quorum, round: number): boolean {
  return names.every((name) => name === own.name || (contacts.get(name)?.round ?? 0) >= round);
}

/** Whether the ledgers of these members together have all acknowledged changes. */
export function hasAllChanges(quorum: Quorum, heard: readonly Report[]): boolean {
  const reports = heard.filter(({ name }) => quorum.includes(name));
  const informed = reports.filter(({ access }) => access?.isInformed !== false);
  return reports.length === quorum.length || informed.length >= majorityOf(quorum.length);
}

/** The writable masters whose gates are open. */
export function openMasters({ shards }: GroupView): ServerReport[] {
  return shards.flatMap(({ master, isWritable }) =>
    isWritable && master?.isInDoubt === false ? master : [],
  );
}

/**
 * Whether most members are silent, although the server of one follows this master. Then they are not lost, and may have acknowledged a
 * change without this member.
 */
export function hasSilentReplica(
  quorum: Quorum,
  heard: readonly Report[],
  replicas: readonly MemberName[],
): boolean {
  const silent = quorum.filter((name) => !heard.some((report) => report.name === name));
  return silent.length >= majorityOf(quorum.length) && silent.some((name) => replicas.includes(name));
}
