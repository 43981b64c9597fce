/** The members whose reports a member subscribes to. Pure. */
import { hostsIn, shardedLayoutOf } from '../model/layout.js';
import type { MemberName } from '../model/member-list.js';
import type { GroupView } from './group-view.js';

/**
 * While the member list changes, a member must also watch the members that only its peers list.
 * @param unlistedMembers members that send requests to this one, but are in no peer's list
 */
export function namesToAsk({ own, group, others }: GroupView, visitors: readonly MemberName[]): MemberName[] {
  const listed = others.filter(({ name }) => own.list.names.includes(name));
  const names = [
    ...[own, ...listed].flatMap(({ list }) => list.names),
    ...hostsIn(group.layout),
    // A new member replaces a lost machine before the others list it.
    ...(shardedLayoutOf(group)?.machines.concat(visitors) ?? []),
    ...(own.sentinel === null ? [] : [own.sentinel.master]),
    // A departing member stays watched until it has retired.
    ...others.map(({ name }) => name),
  ];
  return names.filter((name) => name !== own.name);
}
