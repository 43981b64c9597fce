/** The members whose reports a member subscribes to. Pure. */
import { hostsIn, shardedLayoutOf } from '../model/layout.js';
import type { MemberName } from '../model/member-list.js';
import type { GroupView } from './group-view.js';

/** While the list changes, a member must also hear those that only others list. */
export function namesToAsk({ own, group, others }: GroupView): MemberName[] {
  const listed = others.filter(({ name }) => own.list.names.includes(name));
  const names = [
    ...[own, ...listed].flatMap(({ list }) => list.names),
    ...hostsIn(group.layout),
    ...(shardedLayoutOf(group)?.machines ?? []),
    ...(own.sentinel === null ? [] : [own.sentinel.master]),
    // A member that leaves stays known until it has retired.
    ...others.map(({ name }) => name),
  ];
  return names.filter((name) => name !== own.name);
}
