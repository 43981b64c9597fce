/** The members of `vedette serve` notice a silent machine before the timeout of their servers. Pure. */
import type { ServedMembers } from './served-members.js';
import { majorityOf, type Group, type Peer } from './topology.js';

/** Each member has a limit of its own. The one that completes the majority is in force. */
export function withSilenceLimit(group: Group, served: ServedMembers | null): Group {
  const limitOf = ({ address }: Peer): number =>
    served?.all.find(({ name }) => name === served.nameOf(address))?.silenceLimitMs ?? Infinity;
  const limitsMs = [...group.replicas, ...(group.witnesses ?? [])].map(limitOf).sort((a, b) => a - b);
  const silenceLimitMs = limitsMs.at(majorityOf(limitsMs.length + 1) - 1) ?? Infinity;
  const takesMs = silenceLimitMs + group.takesAfterExitMs;
  if (limitOf(group.master) === Infinity || takesMs >= group.takesMs) return group;
  return { takesIfBusyMs: group.takesMs, ...group, takesMs };
}
