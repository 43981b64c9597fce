/**
 * The agreement on the next version of a sharded layout: single-decree Paxos, in which a member's stored vote is also its message.
 * With "the greatest version wins", one of two concurrent changes could drop a shard that has received slots. Pure.
 */
import { majorityOf } from '../../failover/vote-count.js';
import { hostsIn, type Ballot, type LayoutVote, type ShardedLayout } from '../model/layout.js';
import type { MemberName } from '../model/member-list.js';
import type { Report } from '../model/report.js';

export type ConsensusStep =
  | { readonly kind: 'wait' }
  /** The vote must be on disk before a report has it. */
  | { readonly kind: 'vote'; readonly vote: LayoutVote }
  | { readonly kind: 'commit'; readonly layout: ShardedLayout };

export interface ConsensusFacts {
  readonly self: MemberName;
  readonly committed: ShardedLayout;
  /** With this member's own. The others may be outdated. */
  readonly reports: readonly Pick<Report, 'name' | 'layoutVote'>[];
  /** The next version, if this member wants one. */
  readonly proposal: ShardedLayout | null;
  /** Another member's ballot has had enough time. */
  readonly mayOutbid: boolean;
}

/** The members that vote on the next version. */
export function acceptorsOf(layout: ShardedLayout): MemberName[] {
  return [...new Set([...layout.machines, ...hostsIn(layout)])].sort();
}

export function isLayoutMajority(
  layout: ShardedLayout,
  members: readonly { readonly name: MemberName }[],
): boolean {
  const acceptors = acceptorsOf(layout);
  return members.filter(({ name }) => acceptors.includes(name)).length >= majorityOf(acceptors.length);
}

export function decideConsensus({
  self,
  committed,
  reports,
  proposal,
  mayOutbid,
}: ConsensusFacts): ConsensusStep {
  const version = committed.version + 1;
  const votes = reports.flatMap(({ name, layoutVote }) =>
    layoutVote?.version === version ? { name, ...layoutVote } : [],
  );
  const own = votes.find(({ name }) => name === self);
  const vote = (promised: Ballot, accepted = own?.accepted): ConsensusStep => ({
    kind: 'vote',
    vote: { version, promised, accepted },
  });
  const acceptances = votes
    .flatMap(({ accepted }) => accepted ?? [])
    .sort((a, b) => compare(b.ballot, a.ballot));
  const chosen = acceptances.find(({ ballot }) =>
    isLayoutMajority(
      committed,
      votes.filter(({ accepted }) => isSame(accepted?.ballot, ballot)),
    ),
  );
  if (chosen !== undefined) return { kind: 'commit', layout: chosen.layout };

  const highest = votes
    .map(({ promised }) => promised)
    .sort(compare)
    .at(-1);
  if (highest === undefined) return proposal === null ? { kind: 'wait' } : vote({ round: 1, proposer: self });
  const latest = acceptances.at(0);
  const hasAccepted = isSame(own?.accepted?.ballot, highest);
  if (!hasAccepted && isSame(latest?.ballot, highest)) return vote(highest, latest);
  if (!isSame(own?.promised, highest)) return vote(highest);

  // An accepted layout may have been chosen, so it replaces this member's proposal.
  const layout = latest?.layout ?? proposal;
  if (layout === null) return { kind: 'wait' };
  if (highest.proposer !== self)
    return mayOutbid ? vote({ round: highest.round + 1, proposer: self }) : { kind: 'wait' };
  const promises = votes.filter(({ promised }) => isSame(promised, highest));
  return !hasAccepted && isLayoutMajority(committed, promises)
    ? vote(highest, { ballot: highest, layout })
    : { kind: 'wait' };
}

function compare(a: Ballot, b: Ballot): number {
  return a.round - b.round || Number(a.proposer > b.proposer) - Number(a.proposer < b.proposer);
}

function isSame(a: Ballot | undefined, b: Ballot): boolean {
  return a !== undefined && compare(a, b) === 0;
}
