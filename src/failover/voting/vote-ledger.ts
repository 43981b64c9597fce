/**
 * The current epoch and the votes of this node: the state of a voter that must survive a restart.
 *
 * Rules: the current epoch never decreases. There is one vote per subject and epoch, for the first candidate that asks.
 * There is no vote in a past epoch, unless the caller knows that only other subjects have used the later ones. The
 * caller writes the state to disk before it sends any of it, and calls {@link VoteLedger.withhold} if the write fails.
 *
 * The subject of a vote is a monitored master in Sentinel, and the whole cluster in Cluster.
 */
import { NO_EPOCH, nextEpoch, type Epoch } from '../epoch.js';
import type { NodeId } from '../node-ids.js';

/** The last vote about a subject. The candidate is null before the first vote, after a restart, and if it is withheld. */
export interface Vote {
  readonly epoch: Epoch;
  readonly candidate: NodeId | null;
}

export interface VoteResponse {
  /** The request raised the current epoch. */
  readonly raised: boolean;
  /** This request got the vote. */
  readonly granted: boolean;
  /** The vote for the reply, which must wait until it is on disk. */
  readonly vote: Vote;
}

const NO_VOTE: Vote = { epoch: NO_EPOCH, candidate: null };

export class VoteLedger {
  #currentEpoch: Epoch = NO_EPOCH;
  readonly #votes = new Map<string, Vote>();
  /** This node's votes for itself that no reply has disclosed yet. */
  readonly #undisclosed = new WeakSet<Vote>();
  /** Votes that were retracted, and can be given to another candidate of their epoch. */
  readonly #retracted = new WeakSet<Vote>();

  get currentEpoch(): Epoch {
    return this.#currentEpoch;
  }

  voteOn(subject: string): Vote {
    return this.#votes.get(subject) ?? NO_VOTE;
  }

  /** Adopts an epoch seen at another node. True if it is greater than the current one. */
  observe(epoch: Epoch): boolean {
    if (epoch <= this.#currentEpoch) return false;
    this.#currentEpoch = epoch;
    return true;
  }

  /** Restores the epoch of the last vote from disk. The file does not name the candidate. */
  restore(subject: string, votedEpoch: Epoch): void {
    this.#votes.set(subject, { epoch: votedEpoch, candidate: null });
  }

  /**
   * A candidate asks for the vote about `subject` in `epoch`.
   * @param earliestEpoch requests in earlier epochs are refused
   */
  request(
    subject: string,
    epoch: Epoch,
    candidate: NodeId,
    earliestEpoch: bigint = this.#currentEpoch,
  ): VoteResponse {
    const raised = this.observe(epoch);
    const last = this.voteOn(subject);
    const isFree = last.epoch < epoch || (last.epoch === epoch && this.#retracted.has(last));
    if (!isFree || earliestEpoch > epoch) return { ...this.refuse(subject, epoch), raised };
    const vote: Vote = { epoch, candidate };
    this.#votes.set(subject, vote);
    return { raised, granted: true, vote };
  }

  /** Rejects a vote request, whatever its epoch is. */
  refuse(subject: string, epoch: Epoch): VoteResponse {
    const vote = this.voteOn(subject);
    this.#undisclosed.delete(vote);
    return { raised: this.observe(epoch), granted: false, vote };
  }

  /**
   * Opens a new epoch and votes for this node in it. Null after the last possible epoch.
   * @param sharedEpoch is used instead of a new one if it is the current epoch and has no vote about `subject`
   */
  startCandidacy(subject: string, self: NodeId, sharedEpoch: Epoch | null = null): Epoch | null {
    if (sharedEpoch === this.#currentEpoch && this.voteOn(subject).epoch < sharedEpoch) {
      this.#voteForSelf(subject, { epoch: sharedEpoch, candidate: self });
      return sharedEpoch;
    }
    const later =
      this.voteOn(subject).epoch > this.#currentEpoch ? this.voteOn(subject).epoch : this.#currentEpoch;
    const epoch = nextEpoch(later);
    if (epoch === null) return null;
    this.#currentEpoch = epoch;
    this.#voteForSelf(subject, { epoch, candidate: self });
    return epoch;
  }

  #voteForSelf(subject: string, vote: Vote): void {
    this.#votes.set(subject, vote);
    this.#undisclosed.add(vote);
  }

  /** Retracts a vote for this node that it has not counted and never will. Has no effect if a reply has disclosed the vote. */
  retract(subject: string, epoch: Epoch): void {
    const selfVote = this.voteOn(subject);
    if (selfVote.epoch !== epoch || !this.#undisclosed.has(selfVote)) return;
    const vote: Vote = { epoch, candidate: null };
    this.#votes.set(subject, vote);
    this.#retracted.add(vote);
  }

  /** Withholds a vote that could not be written to disk: its epoch stays used, but the candidate is never disclosed. */
  withhold(subject: string, epoch: Epoch): void {
    if (this.voteOn(subject).epoch === epoch) this.#votes.set(subject, { epoch, candidate: null });
  }

  /** Stops naming the candidate of the last vote, after a switch of the master. The epoch stays used. */
  forgetCandidate(subject: string): void {
    this.withhold(subject, this.voteOn(subject).epoch);
  }

  drop(subject: string): void {
    this.#votes.delete(subject);
  }
}
