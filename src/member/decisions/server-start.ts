/**
 * Decides whether, and in which role, the server of a group that is not a cluster starts. Pure.
 *
 * The servers' elections decide who leads. These rules only ensure that a server without the group's data never becomes a master, and that
 * not too many empty servers take the place of the members that they replace.
 */
import { dataMembers, type MemberName } from '../model/member-list.js';
import { waiting, type MemberCondition } from '../model/status-conditions.js';
import { hasData } from '../model/status-report.js';
import { ELECTION_MS, PROPAGATION_MS } from '../timeouts.js';
import type { GroupView } from './group-view.js';

export type ServerStart =
  | { readonly kind: 'start'; readonly master: MemberName | null }
  | { readonly kind: 'wait'; readonly condition: MemberCondition | null };

export interface StartFacts {
  readonly isFounding: boolean;
  /** The data directory has files with the group's data. If they are corrupt, the member reports that it has no data. */
  readonly hasFiles: boolean;
  /**
   * The master in the server's saved configuration: null if it was the master itself, and undefined if no server has run with this
   * directory's AOF.
   */
  readonly savedMaster: MemberName | null | undefined;
  /** The server has exited unexpectedly while this member was running. */
  readonly hasCrashed: boolean;
  readonly waitedMs: number;
  readonly downAfterMs: number;
}

export function decideServerStart(groupView: GroupView, facts: StartFacts): ServerStart {
  const { localMember, group, list } = groupView;
  const leader = groupView.shards[0].master;
  if (leader !== null && leader.name !== localMember.name) return { kind: 'start', master: leader.name };
  if (facts.isFounding || (dataMembers(list).length === 1 && group.size.acknowledgements === 0))
    return { kind: 'start', master: null };
  // A crashed master waits briefly, because it would only delay the election of its successor. It then starts anyway, because the other
  // servers may need its vote.
  const isSuccessorLikely = facts.hasCrashed && facts.savedMaster === null;
  if (isSuccessorLikely && facts.waitedMs < Math.min(ELECTION_MS, facts.downAfterMs / 2))
    return { kind: 'wait', condition: null };
  const isDurable = group.size.acknowledgements > 0;
  // A server with data finds its master by itself.
  if (isDurable && facts.hasFiles && facts.savedMaster !== undefined)
    return { kind: 'start', master: facts.savedMaster };
  if (!groupView.hasProbedAll) return { kind: 'wait', condition: null };
  return isDurable ? emptyStart(groupView, facts) : nonDurableStart(groupView, facts);
}

function emptyStart(groupView: GroupView, { hasFiles, waitedMs }: StartFacts): ServerStart {
  const { localMember, group, list } = groupView;
  const membersWithData = groupView.others.filter(hasData);
  const unknownCount = dataMembers(list).length - membersWithData.length - Number(hasFiles);
  // An empty server eventually starts even without a master, because the election may need a response from its address.
  if (!hasFiles && waitedMs < PROPAGATION_MS) return { kind: 'wait', condition: null };
  if (hasFiles || (membersWithData.length > 0 && unknownCount <= group.size.acknowledgements))
    return {
      kind: 'start',
      master:
        membersWithData.at(0)?.name ?? dataMembers(list).find((name) => name !== localMember.name) ?? null,
    };
  return { kind: 'wait', condition: waiting(`${localMember.name} has no data, and waits for a master.`) };
}

/**
 * Without durable mode there is no election: the announced master stays the master until an operator accepts its loss. It accepts writes as
 * soon as it starts, so a majority must first confirm that it has not been replaced.
 */
function nonDurableStart(groupView: GroupView, { hasFiles }: StartFacts): ServerStart {
  const { localMember } = groupView;
  const announced = groupView.announcedMaster;
  if (announced !== localMember.name && hasFiles) return { kind: 'start', master: announced };
  if (!hasFiles)
    return { kind: 'wait', condition: waiting(`${localMember.name} has no data, and waits for a master.`) };
  const isConfirmed = groupView.hasMajority && groupView.others.every(({ sentinel }) => sentinel !== null);
  if (isConfirmed) return { kind: 'start', master: null };
  return {
    kind: 'wait',
    condition: waiting(`${localMember.name} was the master, and waits for most members to confirm that.`),
  };
}
