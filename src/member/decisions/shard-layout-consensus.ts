/**
 * The agreement on the next version of the layout, with `--shards` and with `--cluster`. Pure.
 *
 * **Problem.** Two members can propose different changes at the same time, or on two sides of a partition. If the greater version
 * simply won, one change could drop a shard to which the other has just given slots. A member can also return with an empty disk,
 * and then it has forgotten its votes.
 *
 * **Invariant.** At most one layout is committed for each version, as long as most acceptors keep their disks. Only `accept-loss`
 * goes beyond that (forced-shard-layout.ts).
 *
 * **Algorithm.** Each version is one instance of single-decree Paxos among the acceptors of the previous version. A member's stored
 * vote is also its message, because it is part of its report.
 *
 * 1. A proposer promises a ballot above all that it sees, and the others copy the highest promise.
 * 2. With a quorum of promises it accepts the layout of the highest accepted ballot, or else its own. The others copy that too.
 * 3. Any member that sees a quorum accept one ballot commits its layout. The others adopt it from that member's report.
 *
 * A quorum is a majority of the acceptors that still have the directory which the layout records, or else all acceptors. So any two
 * quorums share a member that remembers its vote. The next version records the new directory, which cannot have voted before.
 */
import { majorityOf } from '../../failover/voting/vote-count.js';
import {
  hostsIn,
  isShardedLayout,
  nextVersion,
  type Ballot,
  type Layout,
  type LayoutVote,
} from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import type { Report } from '../model/status-report.js';

/** A `--cluster` always has this many shards. The Helm chart stops all further ones together, so their members cannot be acceptors. */
const VOTING_SHARDS = 3;
/** A round modulo this number is the beginning of its proposer's id, so a member with a new disk repeats no earlier ballot. */
const ROUND_TAGS = 0x1000000;

type Voter = Pick<Report, 'name' | 'id'>;

export type ConsensusStep =
  | { readonly kind: 'wait' }
  /** The vote must be on disk before it appears in a report. */
  | { readonly kind: 'vote'; readonly vote: LayoutVote }
  | { readonly kind: 'commit'; readonly layout: Layout };

export interface ConsensusFacts {
  readonly self: Voter;
  readonly committed: Layout;
  /** Includes this member's report. The others may be outdated. */
  readonly reports: readonly Pick<Report, 'name' | 'id' | 'layoutVote'>[];
  /** The next version, if this member wants one. */
  readonly proposal: Layout | null;
  /** Another member's ballot has had enough time. */
  readonly mayOutbid: boolean;
}

/** The members that vote on the next version. */
export function acceptorsOf(layout: Layout): MemberName[] {
  const names = isShardedLayout(layout)
    ? [...layout.machines, ...hostsIn(layout)]
    : layout.shards.slice(0, VOTING_SHARDS).flatMap(({ members }) => members);
  return [...new Set(names)].sort();
}

export function isLayoutQuorum(layout: Layout, members: readonly Voter[]): boolean {
  const acceptors = acceptorsOf(layout);
  const present = members.filter(({ name }) => acceptors.includes(name));
  const intact = present.filter(({ name, id }) => (recordedIdOf(layout, name) ?? id) === id);
  return intact.length >= majorityOf(acceptors.length) || present.length === acceptors.length;
}

/** The layout with the directories that its acceptors report now. Its version stays. */
export function withVoters<Kind extends Layout>(layout: Kind, reports: readonly Report[]): Kind {
  const voters = acceptorsOf(layout).flatMap((name) => {
    const id = reports.find((report) => report.name === name)?.id ?? recordedIdOf(layout, name);
    return id === undefined ? [] : { name, id };
  });
  return { ...layout, voters };
}

/** The next version if a directory has changed, and otherwise the same object. The first record needs all acceptors. */
export function withNewVoters(layout: Layout, reports: readonly Report[]): Layout {
  const { voters } = withVoters(layout, reports);
  const isComplete = layout.voters !== undefined || voters?.length === acceptorsOf(layout).length;
  return isComplete ? nextVersion(layout, { voters }) : layout;
}

export function decideConsensus({
  self,
  committed,
  reports,
  proposal,
  mayOutbid,
}: ConsensusFacts): ConsensusStep {
  const version = committed.version + 1;
  const votes = reports.flatMap(({ name, id, layoutVote }) =>
    layoutVote?.version === version ? { name, id, ...layoutVote } : [],
  );
  const localVote = votes.find(({ name }) => name === self.name);
  const vote = (promised: Ballot, accepted = localVote?.accepted): ConsensusStep => ({
    kind: 'vote',
    vote: { version, promised, accepted },
  });
  const acceptances = votes
    .flatMap(({ accepted }) => accepted ?? [])
    .sort((a, b) => compare(b.ballot, a.ballot));
  const chosen = acceptances.find(({ ballot }) =>
    isLayoutQuorum(
      committed,
      votes.filter(({ accepted }) => isSame(accepted?.ballot, ballot)),
    ),
  );
  if (chosen !== undefined) return { kind: 'commit', layout: chosen.layout };

  const highest = votes
    .map(({ promised }) => promised)
    .sort(compare)
    .at(-1);
  if (highest === undefined) return proposal === null ? { kind: 'wait' } : vote(ballotAfter(0, self));
  const latest = acceptances.at(0);
  const hasAccepted = isSame(localVote?.accepted?.ballot, highest);
  if (!hasAccepted && isSame(latest?.ballot, highest)) return vote(highest, latest);
  if (!isSame(localVote?.promised, highest)) return vote(highest);

  // An accepted layout may have been chosen, so it replaces this member's proposal.
  const layout = latest?.layout ?? proposal;
  if (layout === null) return { kind: 'wait' };
  if (highest.proposer !== self.name || highest.round % ROUND_TAGS !== tagOf(self))
    return mayOutbid ? vote(ballotAfter(highest.round, self)) : { kind: 'wait' };
  const promises = votes.filter(({ promised }) => isSame(promised, highest));
  return !hasAccepted && isLayoutQuorum(committed, promises)
    ? vote(highest, { ballot: highest, layout })
    : { kind: 'wait' };
}

function recordedIdOf({ voters }: Layout, name: MemberName): string | undefined {
  return voters?.find((voter) => voter.name === name)?.id;
}

function ballotAfter(round: number, proposer: Voter): Ballot {
  return {
    round: (Math.floor(round / ROUND_TAGS) + 1) * ROUND_TAGS + tagOf(proposer),
    proposer: proposer.name,
  };
}

function tagOf({ id }: Voter): number {
  return Number.parseInt(id.slice(0, 6), 16);
}

function compare(a: Ballot, b: Ballot): number {
  return a.round - b.round || Number(a.proposer > b.proposer) - Number(a.proposer < b.proposer);
}

function isSame(a: Ballot | undefined, b: Ballot): boolean {
  return a !== undefined && compare(a, b) === 0;
}
