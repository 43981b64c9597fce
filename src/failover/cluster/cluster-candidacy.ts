/**
 * The election of a Redis Cluster replica: when it requests votes, how long it waits for them, and when it retries.
 *
 * Pure: the time and facts go in, the next step comes out; the caller persists and sends. `cluster-election-delay` selects one of two
 * implementations: StandardClusterCandidacy and FastClusterCandidacy.
 */
import type { Epoch } from '../epoch.js';
import type { NodeId } from '../node-ids.js';

export interface CandidateFacts {
  readonly nodeTimeoutMs: number;
  readonly votesNeeded: number;
  /** The number of replicas of the same master that have more data. */
  readonly rank: number;
  /** An operator requested the failover, so the election starts without a delay. */
  readonly isManual: boolean;
  /** All other healthy replicas have reported their offsets since the master stopped responding. */
  readonly isRankCertain: boolean;
  /** The number of other candidates, for this master or for others that have failed, that ask for votes first. */
  readonly queuePosition: number;
  readonly currentEpoch: Epoch;
  /** The last epoch in which another candidate asked for votes. */
  readonly rivalEpoch: Epoch;
  /** The last epoch in which a better-ranked replica of the same master requested votes. */
  readonly betterRivalEpoch: Epoch;
  /** The greatest configuration epoch of any master: the last epoch that a candidate is known to have won. */
  readonly wonEpoch: Epoch;
}

export type CandidateStep =
  /** There is nothing to do before `untilMs` unless something happens. */
  | { readonly kind: 'wait'; readonly untilMs: number; readonly why: WaitReason }
  /** The time of the vote request is set. The other replicas need this replica's offset now. */
  | { readonly kind: 'scheduled'; readonly delayMs: number; readonly rank: number }
  /** Another replica has more data, so the vote request is delayed further. */
  | { readonly kind: 'postponed'; readonly rank: number; readonly addedMs: number }
  /** Start a new epoch, persist it, request votes in it, then call {@link Candidacy.onVotesRequested}. */
  | { readonly kind: 'ask' }
  /** Repeat the vote request, in the same epoch, to the masters that have not voted. Then call {@link Candidacy.onVotesRequested}. */
  | { readonly kind: 'repeat'; readonly epoch: Epoch }
  | { readonly kind: 'won'; readonly epoch: Epoch; readonly votes: number };

export type WaitReason = 'delay' | 'votes' | 'expired';

export interface Candidacy {
  /** The masters that voted for this replica in the epoch of its request. */
  readonly voters: ReadonlySet<NodeId>;
  /** The epoch of the vote request; null before the request. */
  readonly epoch: Epoch | null;
  /** Returns the next step. The caller calls again after each step except `wait`. */
  step(nowMs: number, facts: CandidateFacts): CandidateStep;
  onVotesRequested(epoch: Epoch, nowMs: number): void;
  /** The caller may not request votes yet, so the next `ask` step is deferred until `untilMs`. */
  deferUntil(untilMs: number): void;
  /** Counts a vote. False if the vote does not belong to this attempt. */
  onVote(voter: NodeId, voterEpoch: Epoch): boolean;
  /** Ends the attempt. Its votes do not count in a later one. */
  reset(): void;
}

/** The votes for a replica. They count only in the epoch in which it asked for them. */
export class Ballot {
  #epoch: Epoch | null = null;
  readonly #voters = new Set<NodeId>();

  get epoch(): Epoch | null {
    return this.#epoch;
  }

  get voters(): ReadonlySet<NodeId> {
    return this.#voters;
  }

  /** Votes of an earlier epoch do not count: their voters may have voted for another candidate since. */
  open(epoch: Epoch): void {
    if (epoch !== this.#epoch) this.#voters.clear();
    this.#epoch = epoch;
  }

  /** Counts a vote. False if the vote is from an epoch before the ballot's. */
  add(voter: NodeId, voterEpoch: Epoch): boolean {
    if (this.#epoch === null || voterEpoch < this.#epoch) return false;
    this.#voters.add(voter);
    return true;
  }

  clear(): void {
    this.#epoch = null;
    this.#voters.clear();
  }
}
