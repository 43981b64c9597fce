/**
 * Decides whether and in which role the server of a Sentinel group starts. Pure.
 *
 * The elections of the servers decide who leads. These rules only keep a server without the group's data from
 * ever being a master, and keep too many such servers from standing in for the members that they replace.
 */
import { dataMembers, type MemberName } from '../model/member-list.js';
import { waiting, type Note } from '../model/note-kinds.js';
import { hasData } from '../model/report.js';
import { ELECTION_MS, PROPAGATION_MS } from '../times.js';
import type { GroupView } from './group-view.js';

export type ServerStart =
  | { readonly kind: 'start'; readonly master: MemberName | null }
  | { readonly kind: 'wait'; readonly note: Note | null };

export interface StartFacts {
  readonly isFounding: boolean;
  /** The folder has the files of the group's data. They may be damaged; then the member reports that it has no data. */
  readonly hasFiles: boolean;
  /** The role in the server's file: null for a master, and undefined if no server has run with this folder's log. */
  readonly savedMaster: MemberName | null | undefined;
  /** The server has ended by itself, while this member ran. */
  readonly hasCrashed: boolean;
  readonly waitedMs: number;
  readonly downAfterMs: number;
}

export function decideServerStart(groupView: GroupView, facts: StartFacts): ServerStart {
  const { own, group, list } = groupView;
  const leader = groupView.shards[0].master;
  if (leader !== null && leader.name !== own.name) return { kind: 'start', master: leader.name };
  if (facts.isFounding || (dataMembers(list).length === 1 && group.size.acknowledgements === 0))
    return { kind: 'start', master: null };
  // A former master would only delay the election of its successor. But the others may need its vote after all.
  const isSuccessorLikely = facts.hasCrashed && facts.savedMaster === null;
  if (isSuccessorLikely && facts.waitedMs < Math.min(ELECTION_MS, facts.downAfterMs / 2))
    return { kind: 'wait', note: null };
  const isDurable = group.size.acknowledgements > 0;
  // A server with data finds its master by itself.
  if (isDurable && facts.hasFiles && facts.savedMaster !== undefined)
    return { kind: 'start', master: facts.savedMaster };
  if (!groupView.hasAskedAll) return { kind: 'wait', note: null };
  return isDurable ? emptyStart(groupView, facts) : plainStart(groupView, facts);
}

function emptyStart(groupView: GroupView, { hasFiles, waitedMs }: StartFacts): ServerStart {
  const { own, group, list } = groupView;
  const holders = groupView.others.filter(hasData);
  const unknownCount = dataMembers(list).length - holders.length - Number(hasFiles);
  // An empty server starts without a master too, because the election may need an answer from its address.
  if (!hasFiles && waitedMs < PROPAGATION_MS) return { kind: 'wait', note: null };
  if (hasFiles || (holders.length > 0 && unknownCount <= group.size.acknowledgements))
    return {
      kind: 'start',
      master: holders.at(0)?.name ?? dataMembers(list).find((name) => name !== own.name) ?? null,
    };
  return { kind: 'wait', note: waiting(`${own.name} has no data, and waits for a master.`) };
}

/**
 * Without durable mode there is no election: the named master stays the master until an operator accepts its loss. It takes writes
 * at once, so it first hears from most members that this has not happened.
 */
function plainStart(groupView: GroupView, { hasFiles }: StartFacts): ServerStart {
  const { own } = groupView;
  const named = groupView.announcedMaster;
  if (named !== own.name && hasFiles) return { kind: 'start', master: named };
  if (!hasFiles) return { kind: 'wait', note: waiting(`${own.name} has no data, and waits for a master.`) };
  const isConfirmed = groupView.hasMajority && groupView.others.every(({ sentinel }) => sentinel !== null);
  if (isConfirmed) return { kind: 'start', master: null };
  return {
    kind: 'wait',
    note: waiting(`${own.name} was the master, and waits for most members to confirm that.`),
  };
}
