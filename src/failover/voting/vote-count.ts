/**
 * Counting votes: pure functions over the known votes of one epoch.
 */
import type { NodeId } from '../node-ids.js';

/** The state of one voter: it has voted, can still vote, or will not vote in this epoch. */
export type Ballot = { readonly cast: NodeId } | 'open' | 'spent';

export type CountOutcome = 'won' | 'open' | 'lost' | 'split';

export interface Count {
  /**
   * `won`: this candidate has enough votes. `open`: it can still get them. `lost`: it cannot, but another candidate has
   * won or can win. `split`: no candidate can win.
   */
  readonly outcome: CountOutcome;
  readonly votes: number;
  /** The strongest other candidate; null without one. */
  readonly rival: NodeId | null;
}

export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

/** A leader needs the majority of all known voters, dead ones included, and at least the quorum. */
export function votesNeeded(electorate: number, quorum: number): number {
  return Math.max(majorityOf(electorate), quorum);
}

/** `ballots` has one entry per voter, including the candidate `self`. */
export function countVotes(self: NodeId, ballots: readonly Ballot[], needed: number): Count {
  const votesOf = new Map<NodeId, number>();
  let open = 0;
  for (const ballot of ballots) {
    if (ballot === 'open') open++;
    else if (ballot !== 'spent') votesOf.set(ballot.cast, (votesOf.get(ballot.cast) ?? 0) + 1);
  }
  const votes = votesOf.get(self) ?? 0;
  votesOf.delete(self);
  let rival: NodeId | null = null;
  let rivalVotes = 0;
  for (const [candidate, count] of votesOf) {
    if (count > rivalVotes || (count === rivalVotes && rival !== null && candidate < rival)) {
      rival = candidate;
      rivalVotes = count;
    }
  }
  let outcome: CountOutcome;
  if (votes >= needed) outcome = 'won';
  else if (votes + open >= needed) outcome = 'open';
  else if (rival !== null && rivalVotes + open >= needed) outcome = 'lost';
  else outcome = 'split';
  return { outcome, votes, rival };
}
