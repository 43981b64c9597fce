/** The members whose reports a member subscribes to. Pure. */
import { hostsIn, shardedLayoutOf } from '../model/layout.js';
import type { MemberName } from '../model/member-list.js';
import type { GroupView } from './group-view.js';

/** While the list changes, a member must also hear those that only others list. @param visitors the members that ask this one */
export function namesToAsk({ own, group, others }: GroupView, visitors: readonly MemberName[]): MemberName[] {
  const listed = others.filter(({ name }) => own.list.names.includes(name));
  const names = [
    ...[own, ...listed].flatMap(({ list }) => list.names),
    ...hostsIn(group.layout),
    // A new member replaces a lost machine before the others list it.
    ...(shardedLayoutOf(group)?.machines.concat(visitors) ?? []),
    ...(own.sentinel === null ? [] : [own.sentinel.master]),
    // A member that leaves stays known until it has retired.
    ...others.map(({ name }) => name),
  ];
  return names.filter((name) => name !== own.name);
}
