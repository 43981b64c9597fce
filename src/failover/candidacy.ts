/**
 * The election of a Redis Cluster replica: when it asks for votes, how long it waits for them, when it tries again.
 *
 * Pure: the time and facts go in, the next step comes out; the caller persists and sends. There are two ways, see
 * `cluster-election-delay`: StandardCandidacy and FastCandidacy.
 */
import type { Epoch } from './epoch.js';
import type { NodeId } from './identity.js';

/** The input for one decision. */
export interface CandidateFacts {
  readonly nodeTimeoutMs: number;
  readonly votesNeeded: number;
  /** The number of replicas of the same master that have more data. */
  readonly rank: number;
  /** An operator ordered the failover, so there is no delay. */
  readonly isManual: boolean;
  /** All other working replicas have told how much data they have since the master stopped answering. */
  readonly isRankCertain: boolean;
  /** The number of other candidates, for this master or for others that have failed, that ask for votes first. */
  readonly queue: number;
  readonly currentEpoch: Epoch;
  /** The last epoch in which another candidate asked for votes. */
  readonly rivalEpoch: Epoch;
  /** The same for a replica of the same master that goes before this one. */
  readonly betterRivalEpoch: Epoch;
  /** The greatest configuration epoch of any master: the last epoch that a candidate is known to have won. */
  readonly wonEpoch: Epoch;
}

export type CandidateStep =
  /** There is nothing to do before `untilMs` unless something happens. */
  | { readonly kind: 'wait'; readonly untilMs: number; readonly why: WaitReason }
  /** The time of the vote request is set. The other replicas need this replica's offset now. */
  | { readonly kind: 'scheduled'; readonly delayMs: number; readonly rank: number }
  /** Another replica has more data, so the request is delayed further. */
  | { readonly kind: 'postponed'; readonly rank: number; readonly addedMs: number }
  /** Open a new epoch, persist it, ask for votes in it, then call {@link Candidacy.asked}. */
  | { readonly kind: 'ask' }
  /** Ask the masters that have not voted once more, in the same epoch, then call {@link Candidacy.asked}. */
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
  /** The caller has asked for votes in this epoch. */
  asked(epoch: Epoch, nowMs: number): void;
  /** The caller may not ask for votes yet. The next `ask` comes at `untilMs`. */
  holdBack(untilMs: number): void;
  /** Counts a vote. False if the vote does not belong to this attempt. */
  voted(voter: NodeId, voterEpoch: Epoch): boolean;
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

  /** Counts a vote. False if it is from before the epoch. */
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
