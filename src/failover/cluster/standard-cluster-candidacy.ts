/**
 * A cluster replica's election with the delays of Redis. The replica waits 500 ms plus 0 to 499 ms at random, plus 1 s for each replica
 * with more data. This gives the failure report time to spread and the best replica the first attempt; voters do not check the delay. An
 * attempt without a majority ends after the vote timeout. The next one starts after a second timeout, so that it does not disturb the other
 * replicas' attempts.
 */
import { Ballot, type Candidacy, type CandidateFacts, type CandidateStep } from './cluster-candidacy.js';
import type { Epoch } from '../epoch.js';
import type { NodeId } from '../node-ids.js';

const FIXED_DELAY_MS = 500;
const RANDOM_DELAY_MS = 500;
const RANK_DELAY_MS = 1000;
/** The vote timeout is twice the node timeout, and at least this long. */
const MIN_AUTH_TIMEOUT_MS = 2000;

interface Attempt {
  dueMs: number;
  rank: number;
}

export class StandardClusterCandidacy implements Candidacy {
  #attempt: Attempt | null = null;
  readonly #ballot = new Ballot();
  readonly #randomInteger: (bound: number) => number;

  /** @param randomInteger returns a uniformly distributed integer in [0, bound) */
  constructor(randomInteger: (bound: number) => number) {
    this.#randomInteger = randomInteger;
  }

  get voters(): ReadonlySet<NodeId> {
    return this.#ballot.voters;
  }

  get epoch(): Epoch | null {
    return this.#ballot.epoch;
  }

  step(nowMs: number, facts: CandidateFacts): CandidateStep {
    const authTimeoutMs = Math.max(2 * facts.nodeTimeoutMs, MIN_AUTH_TIMEOUT_MS);
    const attempt = this.#attempt;
    if (attempt === null || nowMs > attempt.dueMs + 2 * authTimeoutMs) return this.#schedule(nowMs, facts);
    const { epoch, voters } = this.#ballot;
    const retryMs = attempt.dueMs + 2 * authTimeoutMs + 1;
    if (epoch === null && !facts.isManual && facts.rank > attempt.rank) {
      const addedMs = (facts.rank - attempt.rank) * RANK_DELAY_MS;
      attempt.rank = facts.rank;
      attempt.dueMs += addedMs;
      return { kind: 'postponed', rank: facts.rank, addedMs };
    }
    if (nowMs < attempt.dueMs) return { kind: 'wait', untilMs: attempt.dueMs, why: 'delay' };
    if (nowMs > attempt.dueMs + authTimeoutMs) return { kind: 'wait', untilMs: retryMs, why: 'expired' };
    if (epoch === null) return { kind: 'ask' };
    if (voters.size >= facts.votesNeeded) return { kind: 'won', epoch, votes: voters.size };
    return { kind: 'wait', untilMs: attempt.dueMs + authTimeoutMs + 1, why: 'votes' };
  }

  onVotesRequested(epoch: Epoch): void {
    if (this.#attempt !== null) this.#ballot.open(epoch);
  }

  deferUntil(untilMs: number): void {
    if (this.#attempt !== null) this.#attempt.dueMs = untilMs;
  }

  onVote(voter: NodeId, voterEpoch: Epoch): boolean {
    return this.#ballot.add(voter, voterEpoch);
  }

  reset(): void {
    this.#attempt = null;
    this.#ballot.clear();
  }

  #schedule(nowMs: number, { isManual, rank }: CandidateFacts): CandidateStep {
    const delayMs = isManual
      ? 0
      : FIXED_DELAY_MS + this.#randomInteger(RANDOM_DELAY_MS) + rank * RANK_DELAY_MS;
    const effectiveRank = isManual ? 0 : rank;
    this.#attempt = { dueMs: nowMs + delayMs, rank: effectiveRank };
    this.#ballot.clear();
    return { kind: 'scheduled', delayMs, rank: effectiveRank };
  }
}
