/** The members whose reports a member subscribes to. Pure. */
import { hostsIn, shardedLayoutOf } from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import type { GroupView } from './group-view.js';

/**
 * While the member list changes, a member must also watch the members that only its peers list.
 * @param unlistedMembers members that send requests to this one, but are in no peer's list
 */
export function membersToWatch(
  { localMember, group, others }: GroupView,
  unlistedMembers: readonly MemberName[],
): MemberName[] {
  const listed = others.filter(({ name }) => localMember.list.names.includes(name));
  const names = [
    ...[localMember, ...listed].flatMap(({ list }) => list.names),
    ...hostsIn(group.layout),
    ...(shardedLayoutOf(group)?.machines ?? []),
    // A new member replaces a lost machine before the others list it, and a replaced one may still be its shard's master.
    ...(group.layout === null ? [] : unlistedMembers),
    ...(localMember.sentinel === null ? [] : [localMember.sentinel.master]),
    // A departing member stays watched until it has retired.
    ...others.map(({ name }) => name),
  ];
  return names.filter((name) => name !== localMember.name);
}
